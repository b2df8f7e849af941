<domain type="kvm">
  <name>v20</name>
  <uuid>d09adffa-d192-58ba-800d-f3b0381ffc99</uuid>
  <description>A plain system</description>
  <metadata>
    <richtfest:guest xmlns:richtfest="urn:richtfest:guest:1" recipe="plain" digest="0000000000000000000000000000000000000000000000000000000000000000"/>
  </metadata>
  <memory unit="KiB">500736</memory>
  <vcpu>2</vcpu>
  <cpu mode="host-passthrough" check="none" migratable="on">
    <topology sockets="1" cores="2" threads="1"/>
  </cpu>
  <os>
    <type arch="x86_64" machine="q35">hvm</type>
    <boot dev="hd"/>
  </os>
  <features>
    <acpi/>
    <apic/>
  </features>
  <clock offset="utc"/>
  <on_poweroff>destroy</on_poweroff>
  <on_reboot>restart</on_reboot>
  <on_crash>restart</on_crash>
  <devices>
    <disk type="file" device="disk" snapshot="internal">
      <driver name="qemu" type="qcow2" cache="none" discard="unmap" io="io_uring" iothread="1"/>
      <source file="/var/lib/libvirt/images/v20.qcow2"/>
      <target dev="vda" bus="virtio"/>
      <serial>v20</serial>
    </disk>
    <interface type="network">
      <mac address="52:54:00:1f:fc:99"/>
      <source network="guests"/>
      <target dev="rfg-d09adffa"/>
      <model type="virtio"/>
      <driver queues="2"/>
    </interface>
    <interface type="bridge">
      <mac address="52:54:00:79:5d:ca"/>
      <source bridge="rfb-dmz"/>
      <vlan>
        <tag id="20"/>
      </vlan>
      <target dev="rfl-d09adffa"/>
      <model type="virtio"/>
      <driver queues="2"/>
      <port isolated="yes"/>
    </interface>
    <serial type="pty">
      <log file="/var/log/libvirt/qemu/v20-console.log" append="on"/>
      <target type="isa-serial" port="0"/>
    </serial>
    <console type="pty">
      <target type="serial" port="0"/>
    </console>
    <channel type="unix">
      <target type="virtio" name="org.qemu.guest_agent.0"/>
    </channel>
    <rng model="virtio">
      <backend model="random">/dev/urandom</backend>
    </rng>
    <memballoon model="virtio" autodeflate="on" freePageReporting="on"/>
  </devices>
  <iothreads>1</iothreads>
  <pm>
    <suspend-to-mem enabled="no"/>
    <suspend-to-disk enabled="no"/>
  </pm>
</domain>
