<pacemaker-result api-version="2.25" request="crm_simulate --xml-file=c.xml --simulate --output-as=xml --node-down=beta --save-output=d.xml">
  <cluster_status>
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
  </cluster_status>
  <modifications>
    <modify_node action="Offline" node="beta"/>
  </modifications>
  <actions>
    <rsc_action action="start" resource="web" node="alpha"/>
  </actions>
  <transition>
    <pseudo_action task="site_start_0"/>
    <rsc_action resource="web" op="start" node="alpha"/>
    <pseudo_action task="site_running_0"/>
  </transition>
  <revised_cluster_status>
    <nodes>
      <node name="alpha" id="1" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="&lt;3.15.1" shutdown="false" expected_up="true" is_dc="true" resources_running="4" type="member"/>
      <node name="beta" id="2" online="false" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" shutdown="false" expected_up="false" is_dc="false" resources_running="0" type="member"/>
    </nodes>
    <resources>
      <resource id="power" resource_agent="stonith:fence_apc" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="alpha" id="1" cached="true"/>
      </resource>
      <group id="site" number_resources="1" managed="true" disabled="false">
        <resource id="web" resource_agent="ocf:pacemaker:Dummy" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
          <node name="alpha" id="1" cached="true"/>
        </resource>
      </group>
      <clone id="db-clone" multi_state="true" unique="false" managed="true" disabled="false" failed="false" failure_ignored="false">
        <resource id="db" resource_agent="ocf:pacemaker:Stateful" role="Promoted" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
          <node name="alpha" id="1" cached="true"/>
        </resource>
        <resource id="db" resource_agent="ocf:pacemaker:Stateful" role="Stopped" active="false" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="0"/>
      </clone>
      <bundle id="box" type="podman" image="box" unique="false" managed="true" failed="false">
        <replica id="0">
          <resource id="box-podman-0" resource_agent="ocf:heartbeat:podman" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
            <node name="alpha" id="1" cached="true"/>
          </resource>
        </replica>
      </bundle>
    </resources>
  </revised_cluster_status>
  <status code="0" message="OK"/>
</pacemaker-result>
