<domain type="kvm">
  <name>dc1</name>
  <uuid>c439a02f-67f8-503e-820c-b43ae97bcf40</uuid>
  <description>Active Directory domain controller (Samba)</description>
  <metadata>
    <richtfest:guest xmlns:richtfest="urn:richtfest:guest:1" recipe="active-directory" digest="0000000000000000000000000000000000000000000000000000000000000000"/>
  </metadata>
  <memory unit="KiB">1953792</memory>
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
      <source file="/var/lib/libvirt/images/dc1.qcow2"/>
      <target dev="vda" bus="virtio"/>
      <serial>dc1</serial>
    </disk>
    <disk type="file" device="disk">
      <driver name="qemu" type="raw"/>
      <source file="/run/richtfest-seeds/dc1.iso"/>
      <target dev="vdb" bus="virtio"/>
      <readonly/>
      <serial>seed</serial>
    </disk>
    <interface type="network">
      <mac address="52:54:00:7b:cf:40"/>
      <source network="guests"/>
      <target dev="rfg-c439a02f"/>
      <model type="virtio"/>
      <driver queues="2"/>
    </interface>
    <serial type="pty">
      <log file="/var/log/libvirt/qemu/dc1-console.log" append="on"/>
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
