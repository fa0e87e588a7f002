<!-- A guest's disk on the volume "disk".  The proxy hides node failures from
     the guest.  With "reconnect", the guest also waits while the proxy
     restarts; libvirt 9.0 ignores that element, so the guest gets I/O errors.
     The socket belongs to root.  To give QEMU access, run "systemctl edit
     duetproxy@disk.socket" and add SocketGroup=libvirt-qemu below [Socket].
     See docs/clients.md. -->
<disk type="network" device="disk">
  <driver name="qemu" type="raw" cache="none" discard="unmap"/>
  <source protocol="nbd">
    <host transport="unix" socket="/run/duetproxy/disk.sock"/>
    <reconnect delay="60"/>
  </source>
  <target dev="vda" bus="virtio"/>
</disk>
