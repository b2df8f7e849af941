<network xmlns:dnsmasq="http://libvirt.org/schemas/network/dnsmasq/1.0">
  <name>guests</name>
  <uuid>bdf4fee5-8ca5-5659-9160-53d2bc86eac8</uuid>
  <forward mode="open"/>
  <bridge name="virbr-guests" stp="on" delay="0"/>
  <mac address="52:54:00:86:ea:c8"/>
  <port isolated="yes"/>
  <dns>
    <forwarder domain="ad.musterkunde.example" addr="10.20.0.10"/>
    <host ip="10.20.0.10">
      <hostname>dc1.ad.musterkunde.example</hostname>
      <hostname>dc1</hostname>
    </host>
    <host ip="10.20.0.11">
      <hostname>crm.ad.musterkunde.example</hostname>
      <hostname>crm</hostname>
    </host>
    <host ip="10.20.0.12">
      <hostname>ts1.ad.musterkunde.example</hostname>
      <hostname>ts1</hostname>
    </host>
    <host ip="10.20.0.40">
      <hostname>shop.n1.musterkunde.example</hostname>
      <hostname>shop</hostname>
    </host>
    <host ip="10.20.0.1">
      <hostname>crm.musterkunde.example</hostname>
      <hostname>shop.musterkunde.example</hostname>
      <hostname>n1.musterkunde.example</hostname>
      <hostname>n1</hostname>
    </host>
  </dns>
  <ip address="10.20.0.1" prefix="24">
    <dhcp>
      <range start="10.20.0.128" end="10.20.0.254"/>
      <host mac="52:54:00:7b:cf:40" name="dc1" ip="10.20.0.10"/>
      <host mac="52:54:00:ba:f2:de" name="crm" ip="10.20.0.11"/>
      <host mac="52:54:00:b9:50:6f" name="ts1" ip="10.20.0.12"/>
      <host mac="52:54:00:9a:2d:91" name="shop" ip="10.20.0.40"/>
    </dhcp>
  </ip>
  <dnsmasq:options>
    <dnsmasq:option value="no-hosts"/>
  </dnsmasq:options>
  <metadata>
    <richtfest:dns xmlns:richtfest="urn:richtfest:network:1" hosts-file="no"/>
  </metadata>
</network>
