<configuration>
  <resources>
    <clone id="disk-crm-1a2b3c4d">
      <meta_attributes id="disk-crm-1a2b3c4d-meta">
        <nvpair id="disk-crm-1a2b3c4d-meta-promotable" name="promotable" value="true"/>
        <nvpair id="disk-crm-1a2b3c4d-meta-clone-max" name="clone-max" value="2"/>
        <nvpair id="disk-crm-1a2b3c4d-meta-clone-node-max" name="clone-node-max" value="1"/>
        <nvpair id="disk-crm-1a2b3c4d-meta-promoted-node-max" name="promoted-node-max" value="1"/>
        <nvpair id="disk-crm-1a2b3c4d-meta-notify" name="notify" value="true"/>
      </meta_attributes>
      <primitive id="drbd-crm-1a2b3c4d" class="ocf" provider="linbit" type="drbd">
        <operations>
          <op id="drbd-crm-1a2b3c4d-start-0" name="start" interval="0" timeout="240s"/>
          <op id="drbd-crm-1a2b3c4d-stop-0" name="stop" interval="0" timeout="120s"/>
          <op id="drbd-crm-1a2b3c4d-promote-0" name="promote" interval="0" timeout="120s"/>
          <op id="drbd-crm-1a2b3c4d-demote-0" name="demote" interval="0" timeout="120s"/>
          <op id="drbd-crm-1a2b3c4d-notify-0" name="notify" interval="0" timeout="90s"/>
          <op id="drbd-crm-1a2b3c4d-monitor-29s" name="monitor" interval="29s" timeout="600s" role="Promoted"/>
          <op id="drbd-crm-1a2b3c4d-monitor-31s" name="monitor" interval="31s" timeout="600s" role="Unpromoted"/>
        </operations>
        <instance_attributes id="drbd-crm-1a2b3c4d-parameters">
          <nvpair id="drbd-crm-1a2b3c4d-parameters-drbd_resource" name="drbd_resource" value="crm-1a2b3c4d"/>
          <nvpair id="drbd-crm-1a2b3c4d-parameters-adjust_master_score" name="adjust_master_score" value="0 0 1000 10000"/>
        </instance_attributes>
      </primitive>
    </clone>
    <primitive id="guest-crm-1a2b3c4d" class="ocf" provider="richtfest" type="guest">
      <operations>
        <op id="guest-crm-1a2b3c4d-start-0" name="start" interval="0" timeout="240s"/>
        <op id="guest-crm-1a2b3c4d-stop-0" name="stop" interval="0" timeout="240s"/>
        <op id="guest-crm-1a2b3c4d-monitor-10s" name="monitor" interval="10s" timeout="600s"/>
      </operations>
      <meta_attributes id="guest-crm-1a2b3c4d-meta">
        <nvpair id="guest-crm-1a2b3c4d-meta-target-role" name="target-role" value="Started"/>
      </meta_attributes>
      <instance_attributes id="guest-crm-1a2b3c4d-parameters">
        <nvpair id="guest-crm-1a2b3c4d-parameters-name" name="name" value="crm"/>
        <nvpair id="guest-crm-1a2b3c4d-parameters-minor" name="minor" value="3"/>
      </instance_attributes>
    </primitive>
  </resources>
  <constraints>
    <rsc_location id="disk-crm-1a2b3c4d-nodes" resource-discovery="never" rsc="disk-crm-1a2b3c4d">
      <rule id="disk-crm-1a2b3c4d-nodes-rule" score="-INFINITY">
        <expression id="disk-crm-1a2b3c4d-nodes-rule-first" attribute="#uname" operation="ne" value="musterkunde-n1"/>
        <expression id="disk-crm-1a2b3c4d-nodes-rule-second" attribute="#uname" operation="ne" value="n2"/>
      </rule>
    </rsc_location>
    <rsc_location id="guest-crm-1a2b3c4d-nodes" resource-discovery="never" rsc="guest-crm-1a2b3c4d">
      <rule id="guest-crm-1a2b3c4d-nodes-rule" score="-INFINITY">
        <expression id="guest-crm-1a2b3c4d-nodes-rule-first" attribute="#uname" operation="ne" value="musterkunde-n1"/>
        <expression id="guest-crm-1a2b3c4d-nodes-rule-second" attribute="#uname" operation="ne" value="n2"/>
      </rule>
    </rsc_location>
    <rsc_colocation id="guest-crm-1a2b3c4d-with-disk" rsc="guest-crm-1a2b3c4d" with-rsc="disk-crm-1a2b3c4d" with-rsc-role="Promoted" score="INFINITY"/>
    <rsc_order id="guest-crm-1a2b3c4d-after-disk" first="disk-crm-1a2b3c4d" first-action="promote" then="guest-crm-1a2b3c4d" then-action="start"/>
    <rsc_order id="guest-crm-1a2b3c4d-before-front" first="guest-crm-1a2b3c4d" then="front" kind="Optional" symmetrical="false"/>
  </constraints>
</configuration>
