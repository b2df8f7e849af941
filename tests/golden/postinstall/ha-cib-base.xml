<configuration>
  <crm_config>
    <cluster_property_set id="cib-bootstrap-options">
      <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="true"/>
      <nvpair id="cib-bootstrap-options-stonith-watchdog-timeout" name="stonith-watchdog-timeout" value="30"/>
      <nvpair id="cib-bootstrap-options-no-quorum-policy" name="no-quorum-policy" value="fence"/>
      <nvpair id="cib-bootstrap-options-startup-fencing" name="startup-fencing" value="false"/>
      <nvpair id="cib-bootstrap-options-load-threshold" name="load-threshold" value="0%"/>
      <nvpair id="cib-bootstrap-options-pe-input-series-max" name="pe-input-series-max" value="200"/>
      <nvpair id="cib-bootstrap-options-pe-warn-series-max" name="pe-warn-series-max" value="200"/>
      <nvpair id="cib-bootstrap-options-pe-error-series-max" name="pe-error-series-max" value="200"/>
    </cluster_property_set>
  </crm_config>
  <resources>
    <primitive id="front" class="ocf" provider="richtfest" type="front">
      <operations>
        <op id="front-start-0" name="start" interval="0" timeout="120s"/>
        <op id="front-stop-0" name="stop" interval="0" timeout="180s"/>
        <op id="front-monitor-30s" name="monitor" interval="30s" timeout="60s"/>
      </operations>
      <meta_attributes id="front-meta">
        <nvpair id="front-meta-target-role" name="target-role" value="Started"/>
      </meta_attributes>
    </primitive>
  </resources>
  <constraints>
    <rsc_location id="front-on-musterkunde-n1" rsc="front" node="musterkunde-n1" score="0"/>
    <rsc_location id="front-on-n2" rsc="front" node="n2" score="0"/>
  </constraints>
  <rsc_defaults>
    <meta_attributes id="defaults">
      <nvpair id="defaults-resource-stickiness" name="resource-stickiness" value="1000"/>
      <nvpair id="defaults-migration-threshold" name="migration-threshold" value="3"/>
      <nvpair id="defaults-failure-timeout" name="failure-timeout" value="120s"/>
    </meta_attributes>
  </rsc_defaults>
</configuration>
