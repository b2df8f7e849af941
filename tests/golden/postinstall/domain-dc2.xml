<domain type="kvm">
  <name>dc2</name>
  <uuid>c20c387b-30f1-5d29-9eb6-083c09259ee7</uuid>
  <description>Active Directory domain controller (Samba)</description>
  <metadata>
    <richtfest:guest xmlns:richtfest="urn:richtfest:guest:1" recipe="active-directory" digest="0000000000000000000000000000000000000000000000000000000000000000"/>
  </metadata>
  <memory unit="KiB">1953792</memory>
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
      <source file="/var/lib/libvirt/images/dc2.qcow2"/>
      <target dev="vda" bus="virtio"/>
      <serial>dc2</serial>
    </disk>
    <interface type="network">
      <mac address="52:54:00:25:9e:e7"/>
      <source network="guests"/>
      <target dev="rfg-c20c387b"/>
      <model type="virtio"/>
    </interface>
    <serial type="pty">
      <log file="/var/log/libvirt/qemu/dc2-console.log" append="on"/>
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
