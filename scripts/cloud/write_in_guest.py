"""write_in_guest.py CONNECTION KEYRING PAUSE: is write_disk.py for Ceph, but a real QEMU guest under libvirt does the writing.

Nova's volume driver describes the disks. The guest is etc/guest.s. It starts from a local disk, unless CONNECTION has
"root", the connection of a volume. Then its serial port goes to the file that "console" names.
"""
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
import types
from pathlib import Path
from typing import Any

from oslo_utils import netutils

from lab import HERE, PATIENCE, expect

TICKS = 18  # of the PC's timer in a second

# As another user than root, libvirt leaves the machine's accounts and control groups alone.
# QEMU leaves the process group, but ends with the namespace, whose first process must reap it.
CONFINED = "unshare", "--pid", "--kill-child", "--mount-proc", "--map-user=nobody", "--map-group=nogroup", "--keep-caps"


def assemble(volume: str, pause: float) -> bytes:
    """Returns a disk that boots, and writes the blocks of that volume to the second disk."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "volume").write_text(volume)
        subprocess.run(["as", "--32", f"--defsym=TICKS={round(pause * TICKS)}", "-o", "guest.o", HERE / "etc/guest.s"], check=True, cwd=folder)
        subprocess.run(["ld", "-melf_i386", "-Ttext=0x7c00", "-e0x7c00", "--oformat=binary", "-o", "boot", "guest.o"], check=True, cwd=folder)
        return Path(folder, "boot").read_bytes().ljust(1 << 20, b"\0")


def describe(connection: Any, keyring: Path) -> None:
    netutils.get_my_ipv4 = lambda: "127.0.0.1"  # Nova would look for a route to the outside while it loads
    from nova import objects
    objects.register_all()
    from nova.virt.libvirt.volume import net

    def volume(data: Any, device: str) -> str:
        return driver.get_config({"driver_volume_type": "rbd", "data": data}, {"type": "disk", "dev": device, "bus": "virtio"}).to_xml()

    driver = net.LibvirtNetVolumeDriver(types.SimpleNamespace(find_secret=lambda *_: None))
    local = f'<disk type="file"><source file="{Path.cwd()}/boot"/><target dev="vda" bus="virtio"/></disk>'
    root = volume(connection["root"], "vda") if "root" in connection else local
    Path("key").write_text(re.findall(r"key = (\S+)", keyring.read_text())[0])
    Path("secret.xml").write_text(f'<secret><uuid>{connection["secret_uuid"]}</uuid><usage type="ceph"><name>site</name></usage></secret>')
    Path("guest.xml").write_text(f"""
<domain type="qemu">
  <name>guest</name>
  <memory unit="MiB">32</memory>
  <os><type arch="x86_64">hvm</type></os>
  <devices>
    {root.replace("</disk>", '<boot order="1"/></disk>')}
    {volume(connection, "vdb").replace("</disk>", '<boot order="2"/></disk>')}
    <serial type="file"><source path="{Path.cwd()}/serial" append="on"/></serial>
  </devices>
</domain>""")


def report(told: int) -> int:
    """Prints the writes of the guest if there are more than so many, and returns their count."""
    printed = Path("serial").read_text()
    expect("!" not in printed, "the guest's disk has failed")
    found, written = printed.count("f"), printed.count("w")
    if written and not told:
        print(f"found {found}")
    if written > told:
        print(f"flushed {found + written} {time.monotonic():.2f}", flush=True)
    return written


def write(connection: Any, keyring: Path, pause: float) -> None:
    os.chdir(tempfile.mkdtemp())
    describe(connection, keyring)
    Path("serial").touch()
    if "root" in connection:
        Path(connection["console"]).symlink_to(Path("serial").resolve())
    else:
        Path("boot").write_bytes(assemble(connection["volume_id"], pause))
    libvirt = subprocess.Popen(["setpriv", "--pdeathsig=KILL", *CONFINED, HERE / "etc/guest", connection["secret_uuid"]], stdin=subprocess.PIPE)
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    told = 0
    while not signal.sigtimedwait([signal.SIGTERM], pause / 10):
        expect(libvirt.poll() is None, "libvirt has ended")
        told = report(told)
    libvirt.communicate(timeout=PATIENCE)
    report(told)


if __name__ == "__main__":
    write(json.loads(sys.argv[1]), Path(sys.argv[2]), float(sys.argv[3]))
