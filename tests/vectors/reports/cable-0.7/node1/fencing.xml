<pacemaker-result api-version="2.25" request="/usr/sbin/stonith_admin --history * --verbose --output-as=xml">
  <list name="fencing history" count="1">
    <fence_event action="reboot" target="n2" client="pacemaker-controld.133" origin="n3" status="success" delegate="n3" completed="2027-01-05 03:12:06Z"/>
  </list>
  <status code="0" message="OK"/>
</pacemaker-result>
