<pacemaker-result api-version="2.25" request="/usr/sbin/stonith_admin --history * --verbose --output-as=xml">
  <list name="fencing history" count="1">
    <fence_event action="reboot" target="n1" client="pacemaker-fenced.119" origin="n3" status="success" delegate="n2" completed="2027-01-05 03:06:28Z"/>
  </list>
  <status code="0" message="OK"/>
</pacemaker-result>
