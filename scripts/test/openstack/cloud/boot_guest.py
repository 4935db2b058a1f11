"""boot_guest.py CONNECTION: boots a real guest from a connection of type nfs, through Nova's volume driver and libvirt.

It waits for "!" on the serial port, and then has QEMU fill the disk's second 4 KiB with "*".
A bind mount stands in for the mount of NFS, so it needs a mount namespace of its own.
"""
import ctypes
import json
import sys
import threading
import types
from pathlib import Path
from typing import Any

import libvirt
import libvirt_qemu
from oslo_utils import netutils

from lab import expect, until

ROOT = Path("libvirt").resolve()
MS_BIND = 4096


def bind(kind: str, export: str, mountpoint: str, options: list[str]) -> None:
    failed = ctypes.CDLL(None).mount(export.partition(":")[2].encode(), mountpoint.encode(), None, MS_BIND, None)
    expect(not failed, f"cannot mount {export}")


def connect(connection: Any) -> str:
    """Returns the disk as Nova describes it to libvirt."""
    netutils.get_my_ipv4 = lambda: "127.0.0.1"  # Nova would look for a route to the outside while it loads
    from nova import objects
    objects.register_all()
    from nova.privsep import fs
    from nova.virt.libvirt.volume import mount, nfs

    fs.mount = bind
    nfs.CONF.set_override("nfs_mount_point_base", str(ROOT / "mounts"), "libvirt")
    host = types.SimpleNamespace(list_guests=lambda **_: [], find_secret=lambda *_: None)
    mount.get_manager().host_up(host)
    driver = nfs.LibvirtNFSVolumeDriver(host)
    driver.connect_volume(connection, objects.Instance(uuid=connection["instance"]))
    return driver.get_config(connection, {"type": "disk", "dev": "vda", "bus": "virtio"}).to_xml()


def serve_events() -> None:
    while True:
        libvirt.virEventRunDefaultImpl()


(ROOT / "etc").mkdir(parents=True)
(ROOT / "etc/qemu.conf").write_text('stdio_handler = "file"\nsecurity_driver = "none"\n')
disk = connect(json.loads(sys.argv[1]))
print(disk, file=sys.stderr)
libvirt.virEventRegisterDefaultImpl()
threading.Thread(target=serve_events, daemon=True).start()
guest = libvirt.open(f"qemu:///embed?root={ROOT}").createXML(f"""
<domain type="qemu">
  <name>guest</name>
  <memory unit="MiB">32</memory>
  <os><type arch="x86_64">hvm</type></os>
  <devices>{disk}<serial type="file"><source path="{ROOT}/serial"/></serial></devices>
</domain>""")
try:
    until("the guest to boot", lambda: b"!" in (ROOT / "serial").read_bytes(), 60)
    write = 'qemu-io -d virtio-disk0/virtio-backend "write -P 42 4k 4k"'
    problem = libvirt_qemu.qemuMonitorCommand(guest, write, libvirt_qemu.VIR_DOMAIN_QEMU_MONITOR_COMMAND_HMP)
    expect(not problem, problem)
finally:
    guest.destroy()
