"""The hosts of the real cloud: one compute host at each site, and a network node that survives both. See stack_host."""
import re
import shutil
import uuid
from pathlib import Path

import nodes
from lab import HERE, Lab, say, until

HOME = "default"
COMPUTE_HOSTS = {HOME: "compute1", nodes.TARGET: "compute2"}
NETWORK_NODE = "network"
SPARE_HOST = "compute3"  # see Cloud.spare_host
ADDRESSES = {NETWORK_NODE: "10.77.0.10", "compute1": "10.77.0.11", "compute2": "10.77.0.12", SPARE_HOST: "10.77.0.13"}
NOVA_POOL = "vms"
GLANCE_POOL = "images"


class Ceph(nodes.Ceph):
    """Each site also has pools for Nova's disks and for Glance, and a user for its compute hosts."""

    def __init__(self, lab: Lab, mirroring: str | None, **keys: object) -> None:
        """With a mirroring mode, the driver is told Nova's pool."""
        super().__init__(lab, **keys)
        self.mirroring = mirroring
        self.nova_keys: dict[str, str] = {}
        for site in self.sites:
            self.add_pools(site)

    def add_pools(self, site: str) -> None:
        for pool in NOVA_POOL, GLANCE_POOL:
            self.run(site, "ceph", "osd", "pool", "create", pool, "8", "8")
            self.run(site, "rbd", "pool", "init", pool)
        rights = ", ".join(f"profile rbd pool={pool}" for pool in (nodes.POOL, NOVA_POOL, GLANCE_POOL))
        key = self.run(site, "ceph", "auth", "get-or-create-key", "client.nova", "mon", "profile rbd", "osd", rights)
        self.nova_keys[site] = key.strip()

    def replace(self, site: str) -> None:
        """Gives a site a new cluster with empty pools."""
        import rados
        self.clusters[site].shutdown()
        self.control("replace", site)
        self.clusters[site] = rados.Rados(conffile=self.conf(site))
        self.clusters[site].connect()
        self.add_pools(site)
        asks_manager = "rbd", "--conf", self.conf(site), "trash", "purge", "schedule", "status"
        until("the module of the manager", lambda: self.lab.spawn("ceph", *asks_manager).wait() == 0)

    def conf(self, site: str) -> str:
        return f"{self.sites[site]}/ceph.conf"

    def run(self, site: str, *command: str) -> str:
        return self.lab.output("ceph", "env", f"CEPH_CONF={self.conf(site)}", *command).decode()

    def config(self) -> dict[str, object]:
        sites = {site: {"conf": self.conf(site), "keyring": f"{path}/lockstep.keyring", "user": "lockstep", "pool": nodes.POOL, "auth_username": "nova"}
                 for site, path in self.sites.items()}
        if not self.mirroring:
            return {**super().config(), "options": {"sites": sites}}
        for site in sites.values():
            site["nova_pool"] = NOVA_POOL
        return {**super().config(), "options": {"sites": sites, "mirroring": self.mirroring}}

    def monitor(self, site: str) -> str:
        return self.clusters[site].conf_get("mon_host")

    def nova_disks(self, site: str, server: str) -> list[str]:
        """Returns the images that Nova would take for the disks of a server."""
        with self.clusters[site].open_ioctx(NOVA_POOL) as pool:
            return [name for name in self.rbd.RBD().list(pool) if name.startswith(server)]


class Hosts:
    def __init__(self, lab: Lab, ceph: Ceph, images_type: str) -> None:
        """Installs the hosts, without starting them."""
        self.lab = lab
        self.ceph = ceph
        self.images_type = images_type
        lab.output("ssh-keygen", "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", "ssh-key")
        self.install(NETWORK_NODE)
        for site, name in COMPUTE_HOSTS.items():
            self.install_compute(name, site)

    def disk(self, name: str) -> Path:
        return self.lab.dir / "disks" / name

    def render(self, name: str, template: str, folder: str = "etc", **values: object) -> None:
        (self.disk(name) / folder).mkdir(parents=True, exist_ok=True)
        self.lab.render(template, f"disks/{name}/{folder}/{template}", host=name, address=ADDRESSES[name], **values)

    def install(self, name: str) -> None:
        (self.disk(name) / "etc").mkdir(parents=True)
        (self.disk(name) / "etc").chmod(0o755)
        (self.disk(name) / "etc/machine-id").write_text(uuid.uuid4().hex + "\n")
        (self.disk(name) / "root").mkdir()

    def install_compute(self, name: str, site: str) -> None:
        self.install(name)
        self.connect_to_ceph(name, site)
        self.render(name, "qemu.conf", "etc/libvirt")
        self.render(name, "libvirtd.conf", "etc/libvirt")
        self.render(name, "sshd.conf")
        self.install_hook(name, "tap-hook", (HERE / "etc/tap-hook").read_text())

        ssh = self.disk(name) / "root/.ssh"
        ssh.mkdir()
        shutil.copy(self.lab.dir / "ssh-key", ssh / "id_ed25519")
        public_key = (self.lab.dir / "ssh-key.pub").read_text()
        (ssh / "authorized_keys").write_text(public_key)
        (ssh / "known_hosts").write_text("* " + public_key)

    def connect_to_ceph(self, name: str, site: str) -> None:
        """The host knows only its own site's Ceph, but has the libvirt secrets of both. It must not be running."""
        # On a host that can emulate a TPM, a dry run doubts every instance whose image was deleted.
        self.render(name, "nova-compute.conf", images_type=self.images_type, fsid=self.ceph.address(site), swtpm=not self.ceph.mirroring)
        folder = self.disk(name) / "etc/ceph"
        folder.mkdir(exist_ok=True)
        (folder / "ceph.conf").write_text(f"[global]\nfsid = {self.ceph.address(site)}\nmon_host = {self.ceph.monitor(site)}\n")
        (folder / "ceph.client.nova.keyring").write_text(f"[client.nova]\nkey = {self.ceph.nova_keys[site]}\n")
        for each, key in self.ceph.nova_keys.items():
            (folder / f"{self.ceph.address(each)}.key").write_text(key)

    def install_guard(self, name: str) -> Path:
        """Returns where the guard expects its token."""
        self.render(name, "guard.yaml", "etc/lockstep-guard")
        packaged = (HERE.parents[2] / "ansible/roles/lockstep_guard/files/libvirt-hook").read_text()
        self.install_hook(name, "lockstep-guard", packaged.replace("/usr/bin/lockstep", str(self.lab.programs / "lockstep")))
        return self.disk(name) / "etc/lockstep-guard/token"

    def install_hook(self, name: str, hook_name: str, script: str) -> None:
        """Gives the libvirt of a host a hook. The host must not run yet."""
        hook = self.disk(name) / "etc/libvirt/hooks/qemu.d" / hook_name
        hook.parent.mkdir(parents=True, exist_ok=True)
        hook.write_text(script)
        hook.chmod(0o755)

    def start_all(self) -> None:
        self.start(NETWORK_NODE)  # a chassis that reaches no other one takes over no gateway
        for site, name in COMPUTE_HOSTS.items():
            self.start_compute(name, site)

    def start_compute(self, name: str, site: str) -> None:
        other, = set(COMPUTE_HOSTS) - {site}
        self.start(name, OTHER_MONITOR=re.findall(r":(\d+)", self.ceph.monitor(other))[-1])

    def start(self, name: str, **env: str) -> None:
        env.update(LOGS=str(self.lab.logs), PROGRAMS=str(self.lab.programs), CHASSIS="plain" if name == SPARE_HOST else "gateway")
        self.lab.start(name, HERE / "stack_host", name, ADDRESSES[name], **env)

    def start_ovn_controller(self, name: str) -> None:
        """Starts ovn-controller again, after it has ended on a running host."""
        self.run(name, f"LOGS={self.lab.logs} {HERE}/stack_ovn controller {name} >&2")

    def start_nova(self, name: str) -> None:
        """Starts nova-compute again, after it has ended on a running host."""
        self.run(name, "kill -USR1 1")

    def set_link(self, name: str, state: str) -> None:
        """Sets the host's ports on the management, external and tunnel networks up or down."""
        for cable in "mxt":
            self.lab.output("ip", "ip", "link", "set", f"{cable}-{name}", state)

    def power_off(self, name: str) -> None:
        """The cables go first, so that no connection is closed in order. Lab.revive powers the host on again."""
        say(f"power off {name}")
        self.set_link(name, "down")
        self.lab.kill(name)

    def run(self, name: str, script: str) -> str:
        """Runs a shell script on a host. It must succeed."""
        parent = self.lab.running[name].pid
        first_process = Path(f"/proc/{parent}/task/{parent}/children").read_text().strip()
        enter = "nsenter", "--target", first_process, "--mount", "--net", "--pid", "--uts", "--ipc"
        return self.lab.output(f"on-{name}", *enter, "sh", "-c", script).decode()
