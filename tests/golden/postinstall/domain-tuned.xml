<domain type="kvm">
  <name>b</name>
  <uuid>aab8f1ab-86ed-5545-838e-44f1d46b8916</uuid>
  <description>A plain system</description>
  <metadata>
    <richtfest:guest xmlns:richtfest="urn:richtfest:guest:1" recipe="plain" digest="0000000000000000000000000000000000000000000000000000000000000000" tuning="weight=200 iops=500 bandwidth=10000000"/>
  </metadata>
  <memory unit="KiB">500736</memory>
  <vcpu>1</vcpu>
  <cpu mode="host-passthrough" check="none" migratable="on"/>
  <blkiotune>
    <weight>200</weight>
  </blkiotune>
  <cputune>
    <shares>200</shares>
  </cputune>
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
      <source file="/var/lib/libvirt/images/b.qcow2"/>
      <target dev="vda" bus="virtio"/>
      <serial>b</serial>
      <iotune>
        <total_bytes_sec>10000000</total_bytes_sec>
        <total_iops_sec>500</total_iops_sec>
      </iotune>
    </disk>
    <interface type="network">
      <mac address="52:54:00:6b:89:16"/>
      <source network="guests"/>
      <target dev="rfg-aab8f1ab"/>
      <model type="virtio"/>
    </interface>
    <serial type="pty">
      <log file="/var/log/libvirt/qemu/b-console.log" append="on"/>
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
