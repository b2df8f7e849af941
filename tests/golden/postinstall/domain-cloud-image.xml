<domain type="kvm">
  <name>web</name>
  <uuid>bc8cc1ac-bcde-5600-bf87-5783a2417843</uuid>
  <description>cloud image</description>
  <metadata>
    <richtfest:guest xmlns:richtfest="urn:richtfest:guest:1" recipe="image" digest="0000000000000000000000000000000000000000000000000000000000000000"/>
  </metadata>
  <memory unit="KiB">1953792</memory>
  <vcpu>4</vcpu>
  <cpu mode="host-passthrough" check="none" migratable="on">
    <topology sockets="1" cores="4" threads="1"/>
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
      <source file="/var/lib/libvirt/images/web.qcow2"/>
      <target dev="vda" bus="virtio"/>
      <serial>web</serial>
    </disk>
    <interface type="network">
      <mac address="52:54:00:41:78:43"/>
      <source network="guests"/>
      <target dev="rfg-bc8cc1ac"/>
      <model type="virtio"/>
      <driver queues="4"/>
    </interface>
    <serial type="pty">
      <log file="/var/log/libvirt/qemu/web-console.log" append="on"/>
      <target type="isa-serial" port="0"/>
    </serial>
    <console type="pty">
      <target type="serial" port="0"/>
    </console>
    <channel type="unix">
      <target type="virtio" name="org.qemu.guest_agent.0"/>
    </channel>
    <video>
      <model type="vga"/>
      <address type="pci" bus="0x00" slot="0x10"/>
    </video>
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
