<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="7" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <!-- <nvpair id="old" name="stonith-enabled" value="false"/> -->
        <nvpair id="fencing" name="stonith-enabled" value="true"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="alpha"/>
      <node id="2" uname="beta"/>
    </nodes>
    <resources>
      <!-- <primitive id="retired" class="stonith" type="fence_ipmilan"/> -->
      <template id="switch" class="stonith" type="fence_apc">
        <instance_attributes id="ports"><nvpair id="map" name="pcmk_host_map" value="alpha:1;beta:2"/></instance_attributes>
      </template>
      <primitive id="power" template="switch"/>
      <group id="site"><primitive id="web" class="ocf" provider="pacemaker" type="Dummy"/></group>
      <clone id="db-clone">
        <meta_attributes id="db-meta"><nvpair id="db-promotable" name="promotable" value="true"/></meta_attributes>
        <primitive id="db" class="ocf" provider="pacemaker" type="Stateful"/>
      </clone>
      <bundle id="box"><podman image="box" replicas="1"/></bundle>
    </resources>
    <constraints>
      <rsc_location id="web-place" rsc="site" node="beta" score="10"/>
      <rsc_location id="box-place" rsc="box" node="alpha" score="10"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="alpha" in_ccm="true" crmd="online" join="member" expected="member"/>
    <node_state id="2" uname="beta" in_ccm="true" crmd="online" join="member" expected="member"/>
  </status>
</cib>
