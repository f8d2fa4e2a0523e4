<pacemaker-result api-version="2.25" request="crm_simulate --xml-pipe --run --show-scores --output-as=xml">
  <cluster_status>
    <nodes>
      <node name="n1" id="1" online="false" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="true" health="green" shutdown="false" expected_up="false" is_dc="false" resources_running="0" type="member"/>
      <node name="n2" id="2" online="false" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="true" health="green" shutdown="false" expected_up="false" is_dc="false" resources_running="0" type="member"/>
    </nodes>
    <resources>
      <resource id="p" resource_agent="stonith:fence_x" role="Stopped" active="false" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="0"/>
      <group id="g" number_resources="2" managed="true" disabled="true">
        <resource id="a" resource_agent="ocf:heartbeat:Dummy" role="Stopped" target_role="Stopped" active="false" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="0"/>
        <resource id="q" resource_agent="stonith:fence_x" role="Stopped" target_role="Started" active="false" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="0"/>
      </group>
      <clone id="c" multi_state="false" unique="false" managed="true" disabled="false" failed="false" failure_ignored="false">
        <group id="h:0" number_resources="1" managed="true" disabled="false">
          <resource id="r" resource_agent="stonith:fence_x" role="Stopped" active="false" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="0"/>
        </group>
        <group id="h:1" number_resources="1" managed="true" disabled="false">
          <resource id="r" resource_agent="stonith:fence_x" role="Stopped" active="false" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="0"/>
        </group>
      </clone>
    </resources>
  </cluster_status>
  <allocations>
    <node_weight function="pcmk__primitive_assign" node="n1" score="0" id="p"/>
    <node_weight function="pcmk__primitive_assign" node="n2" score="0" id="p"/>
    <node_weight function="pcmk__group_assign" node="n1" score="100" id="g"/>
    <node_weight function="pcmk__group_assign" node="n2" score="0" id="g"/>
    <node_weight function="pcmk__group_assign" node="n1" score="100" id="a"/>
    <node_weight function="pcmk__group_assign" node="n2" score="0" id="a"/>
    <node_weight function="pcmk__group_assign" node="n1" score="-50" id="q"/>
    <node_weight function="pcmk__group_assign" node="n2" score="0" id="q"/>
    <node_weight function="pcmk__primitive_assign" node="n1" score="-INFINITY" id="a"/>
    <node_weight function="pcmk__primitive_assign" node="n2" score="-INFINITY" id="a"/>
    <node_weight function="pcmk__primitive_assign" node="n1" score="-INFINITY" id="q"/>
    <node_weight function="pcmk__primitive_assign" node="n2" score="-INFINITY" id="q"/>
    <node_weight function="pcmk__clone_allocate" node="n1" score="-7" id="c"/>
    <node_weight function="pcmk__clone_allocate" node="n2" score="0" id="c"/>
    <node_weight function="pcmk__clone_allocate" node="n1" score="-7" id="h:0"/>
    <node_weight function="pcmk__clone_allocate" node="n2" score="0" id="h:0"/>
    <node_weight function="pcmk__clone_allocate" node="n1" score="-7" id="r:0"/>
    <node_weight function="pcmk__clone_allocate" node="n2" score="0" id="r:0"/>
    <node_weight function="pcmk__clone_allocate" node="n1" score="-7" id="h:1"/>
    <node_weight function="pcmk__clone_allocate" node="n2" score="0" id="h:1"/>
    <node_weight function="pcmk__clone_allocate" node="n1" score="-7" id="r:1"/>
    <node_weight function="pcmk__clone_allocate" node="n2" score="0" id="r:1"/>
    <node_weight function="pcmk__group_assign" node="n1" score="-INFINITY" id="h:0"/>
    <node_weight function="pcmk__group_assign" node="n2" score="-INFINITY" id="h:0"/>
    <node_weight function="pcmk__group_assign" node="n1" score="-INFINITY" id="r:0"/>
    <node_weight function="pcmk__group_assign" node="n2" score="-INFINITY" id="r:0"/>
    <node_weight function="pcmk__primitive_assign" node="n1" score="-INFINITY" id="r:0"/>
    <node_weight function="pcmk__primitive_assign" node="n2" score="-INFINITY" id="r:0"/>
    <node_weight function="pcmk__group_assign" node="n1" score="-INFINITY" id="h:1"/>
    <node_weight function="pcmk__group_assign" node="n2" score="-INFINITY" id="h:1"/>
    <node_weight function="pcmk__group_assign" node="n1" score="-INFINITY" id="r:1"/>
    <node_weight function="pcmk__group_assign" node="n2" score="-INFINITY" id="r:1"/>
    <node_weight function="pcmk__primitive_assign" node="n1" score="-INFINITY" id="r:1"/>
    <node_weight function="pcmk__primitive_assign" node="n2" score="-INFINITY" id="r:1"/>
  </allocations>
  <actions>
    <node_action task="Fence (reboot)" node="n2" reason="node is unclean"/>
    <node_action task="Fence (reboot)" node="n1" reason="node is unclean"/>
  </actions>
  <status code="0" message="OK"/>
</pacemaker-result>
