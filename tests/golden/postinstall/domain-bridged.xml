<domain type="kvm">
  <name>app</name>
  <uuid>c0b1a74b-3bb7-5d85-97fa-e0a82ded8dbe</uuid>
  <description>A plain system</description>
  <metadata>
    <richtfest:guest xmlns:richtfest="urn:richtfest:guest:1" recipe="plain" digest="0000000000000000000000000000000000000000000000000000000000000000"/>
  </metadata>
  <memory unit="KiB">500736</memory>
  <vcpu>1</vcpu>
  <cpu mode="host-passthrough" check="none" migratable="on"/>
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
      <source file="/var/lib/libvirt/images/app.qcow2"/>
      <target dev="vda" bus="virtio"/>
      <serial>app</serial>
    </disk>
    <interface type="network">
      <mac address="52:54:00:ed:8d:be"/>
      <source network="guests"/>
      <target dev="rfg-c0b1a74b"/>
      <model type="virtio"/>
    </interface>
    <interface type="bridge">
      <mac address="52:54:00:df:02:99"/>
      <source bridge="rfb-lan"/>
      <target dev="rfl-c0b1a74b"/>
      <model type="virtio"/>
      <port isolated="yes"/>
    </interface>
    <serial type="pty">
      <log file="/var/log/libvirt/qemu/app-console.log" append="on"/>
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
