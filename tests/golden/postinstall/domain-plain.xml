<domain type="kvm">
  <name>dc2</name>
  <uuid>c20c387b-30f1-5d29-9eb6-083c09259ee7</uuid>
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
    <loader readonly="yes" secure="yes" type="pflash">/usr/share/OVMF/OVMF_CODE_4M.ms.fd</loader>
    <nvram format="qcow2">/var/lib/libvirt/qemu/nvram/dc2_VARS.qcow2</nvram>
    <boot dev="hd"/>
  </os>
  <features>
    <acpi/>
    <apic/>
    <smm state="on"/>
  </features>
  <clock offset="utc"/>
  <on_poweroff>destroy</on_poweroff>
  <on_reboot>restart</on_reboot>
  <on_crash>restart</on_crash>
  <devices>
    <disk type="file" device="disk" snapshot="internal">
      <driver name="qemu" type="qcow2" cache="none" discard="unmap" io="io_uring"/>
      <source file="/var/lib/libvirt/images/dc2.qcow2"/>
      <target dev="sda" bus="sata"/>
      <serial>dc2</serial>
    </disk>
    <disk type="file" device="cdrom">
      <driver name="qemu" type="raw"/>
      <source file="/run/richtfest-seeds/dc2.iso"/>
      <target dev="sdb" bus="sata"/>
      <readonly/>
      <serial>seed</serial>
    </disk>
    <interface type="network">
      <mac address="52:54:00:25:9e:e7"/>
      <source network="guests"/>
      <target dev="rfg-c20c387b"/>
      <model type="e1000e"/>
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
    <graphics type="vnc">
      <listen type="socket"/>
    </graphics>
    <video>
      <model type="vga"/>
    </video>
    <rng model="virtio">
      <backend model="random">/dev/urandom</backend>
    </rng>
    <tpm model="tpm-crb">
      <backend type="emulator" version="2.0"/>
    </tpm>
    <memballoon model="virtio" autodeflate="on" freePageReporting="on"/>
  </devices>
  <pm>
    <suspend-to-mem enabled="no"/>
    <suspend-to-disk enabled="no"/>
  </pm>
</domain>
