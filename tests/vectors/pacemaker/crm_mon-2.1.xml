<pacemaker-result api-version="2.25" request="crm_mon --output-as=xml --inactive">
  <summary>
    <stack type="unknown"/>
    <current_dc present="true" version="" name="alpha" id="1" with_quorum="true" mixed_version="false"/>
    <last_update time="Sun Jan  3 11:18:47 2027"/>
    <last_change time="" user="" client="" origin=""/>
    <nodes_configured number="2"/>
    <resources_configured number="5" disabled="0" blocked="0"/>
    <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="false" stop-all-resources="false" stonith-timeout-ms="60000" priority-fencing-delay-ms="0"/>
  </summary>
  <nodes>
    <node name="alpha" id="1" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="&lt;3.15.1" shutdown="false" expected_up="true" is_dc="true" resources_running="3" type="member"/>
    <node name="beta" id="2" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="&lt;3.15.1" shutdown="false" expected_up="true" is_dc="false" resources_running="2" type="member"/>
  </nodes>
  <resources>
    <resource id="power" resource_agent="stonith:fence_apc" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
      <node name="alpha" id="1" cached="true"/>
    </resource>
    <group id="site" number_resources="1" managed="true" disabled="false">
      <resource id="web" resource_agent="ocf:pacemaker:Dummy" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="beta" id="2" cached="true"/>
      </resource>
    </group>
    <clone id="db-clone" multi_state="true" unique="false" managed="true" disabled="false" failed="false" failure_ignored="false">
      <resource id="db" resource_agent="ocf:pacemaker:Stateful" role="Promoted" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="alpha" id="1" cached="true"/>
      </resource>
      <resource id="db" resource_agent="ocf:pacemaker:Stateful" role="Unpromoted" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="beta" id="2" cached="true"/>
      </resource>
    </clone>
    <bundle id="box" type="podman" image="box" unique="false" managed="true" failed="false">
      <replica id="0">
        <resource id="box-podman-0" resource_agent="ocf:heartbeat:podman" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
          <node name="alpha" id="1" cached="true"/>
        </resource>
      </replica>
    </bundle>
  </resources>
  <node_attributes>
    <node name="alpha">
      <attribute name="master-db" value="10"/>
    </node>
    <node name="beta">
      <attribute name="master-db" value="5"/>
    </node>
  </node_attributes>
  <node_history>
    <node name="alpha">
      <resource_history id="power" orphan="false" migration-threshold="1000000">
        <operation_history call="2" task="start" rc="0" rc_text="ok" last-rc-change="Sun Jan  3 11:18:46 2027" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="db" orphan="false" migration-threshold="1000000">
        <operation_history call="3" task="promote" rc="0" rc_text="ok" last-rc-change="Sun Jan  3 11:18:46 2027" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="box-podman-0" orphan="false" migration-threshold="1000000">
        <operation_history call="2" task="start" rc="0" rc_text="ok" last-rc-change="Sun Jan  3 11:18:46 2027" exec-time="0ms" queue-time="0ms"/>
        <operation_history call="3" task="monitor" rc="0" rc_text="ok" interval="60000ms" last-rc-change="Sun Jan  3 11:18:46 2027" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
    </node>
    <node name="beta">
      <resource_history id="web" orphan="false" migration-threshold="1000000">
        <operation_history call="2" task="start" rc="0" rc_text="ok" last-rc-change="Sun Jan  3 11:18:46 2027" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="db" orphan="false" migration-threshold="1000000">
        <operation_history call="2" task="start" rc="0" rc_text="ok" last-rc-change="Sun Jan  3 11:18:46 2027" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
    </node>
  </node_history>
  <status code="0" message="OK"/>
</pacemaker-result>
