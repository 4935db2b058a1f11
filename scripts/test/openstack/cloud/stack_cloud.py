"""Starts the real cloud in the recommended layout, with the networks, images and flavors of one project."""
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import nodes
import services
from console import Console
from lab import HERE, Lab, expect, say, until
from stack_hosts import COMPUTE_HOSTS, GLANCE_POOL, HOME, SPARE_HOST, Ceph, Hosts
from tools import manual_commands, type_from_manual
from user import User

ZONE = "az1"
AGGREGATES = {HOME: "hosts-a", nodes.TARGET: "hosts-b"}
NOVA_DISKS = {"rbd": "rbd", "qcow2": "files"}  # by images_type
AGENTS = 3  # the ovn-controller of each host
SHELL_PORT = 23  # of a guest
UEFI = {"hw_firmware_type": "uefi", "hw_machine_type": "q35"}
FLAVORS: dict[str, dict[str, int]] = {
    "plain": {},
    "swap": {"swap": 64},
    "swap-larger": {"swap": 64, "ram": 320},
    "whole": {"swap": 64, "OS-FLV-EXT-DATA:ephemeral": 1},
    "ephemeral": {"OS-FLV-EXT-DATA:ephemeral": 1},
    "ephemeral-larger": {"OS-FLV-EXT-DATA:ephemeral": 1, "ram": 320},
}


def create(user: User, service: str, kind: str, **fields: object) -> Any:
    """Returns the id of a new resource."""
    path = {"aggregate": "/os-aggregates", "volume_type": "/types"}.get(kind, f"/{kind.replace('_', '-')}s")
    return user.must(service, "POST", path, {kind: fields})[kind]["id"]


class Cloud:
    def __init__(self, lab: Lab, images_type: str, guards: bool = False, mirroring: str | None = None) -> None:
        """With a mirroring mode, the driver can replicate Nova's disks, which are clones of Glance's images in Ceph."""
        expect(lab.ceph, "the real cloud needs Ceph and namespaces: start it with make stack")
        self.lab = lab
        self.images_type = images_type
        self.ceph = Ceph(lab, mirroring, availability_zone=ZONE, compute_hosts={site: [name] for site, name in AGGREGATES.items()})
        if mirroring:
            self.authorize_driver(*self.ceph.sites)
        self.admin = self.start_services()
        self.console = Console(self.admin, self.ceph)
        self.hosts = Hosts(lab, self.ceph, images_type)
        if guards:
            self.add_guards()
        if mirroring:
            self.hosts.install_hook(COMPUTE_HOSTS[nodes.TARGET], "failing-hook", (HERE / "etc/failing-hook").read_text())
        self.hosts.start_all()

        self.tenant = User(lab, "alice", "shop")
        self.add_catalog_items()
        lab.wait("Neutron's agents", lambda: len(self.admin.get("neutron", "/agents")["agents"]) == AGENTS)
        self.add_networks()
        self.add_aggregates()
        say(f"the cloud is ready, with images_type = {images_type}")

    def authorize_driver(self, *sites: str) -> None:
        function, = manual_commands("nova-disks.md", "   caps()")
        for site in sites:
            type_from_manual(self.lab, "nova-disks.md", "   ceph auth caps", f"export CEPH_CONF={self.ceph.conf(site)} && {function}")

    def start_services(self) -> User:
        self.lab.values.update(store="rbd" if self.ceph.mirroring else "file", images_user="admin", images_pool=GLANCE_POOL)
        self.lab.values.update(multiple_locations=bool(self.ceph.mirroring))  # Nova needs them to snapshot a disk within Ceph
        self.lab.values.update(one_host_per_site=True, nova_disks=NOVA_DISKS[self.images_type])
        self.lab.values.update(token_seconds=24 * 3600)  # a lab may be held that long
        self.lab.values.update(node1_site=HOME, node2_site=nodes.TARGET, node3_site="site-c")
        return services.start(self.lab, [self.ceph], computes=0, barbican=True, neutron=True)

    def add_guards(self) -> None:
        for site, name in COMPUTE_HOSTS.items():
            token = self.hosts.install_guard(name)
            self.console.type("guard", "add", name, "--site", site, "--guard-token", str(token))

    def add_catalog_items(self) -> None:
        self.lab.output("image", HERE / "stack_image", "guest.raw")
        data = (self.lab.dir / "guest.raw").read_bytes()
        self.images = {"bios": self.admin.image(data), "uefi": self.admin.image(data, **UEFI)}
        if self.ceph.mirroring:
            self.images["deleted"] = self.admin.image(data, **UEFI)
        for name, fields in FLAVORS.items():
            create(self.admin, "nova", "flavor", **{"id": name, "name": name, "ram": 256, "vcpus": 1, "disk": 1, **fields})
        create(self.admin, "cinder", "volume_type", name="replicated", extra_specs={"replication_enabled": "<is> True"})
        self.admin.must("cinder", "PUT", f"/os-quota-sets/{self.tenant.project}", {"quota_set": {"volumes": -1}})

    def add_networks(self) -> None:
        # Neutron's migrations would add this rule, without which OVN drops a guest's DHCP request.
        create(self.admin, "neutron", "default_security_group_rule", direction="egress", ethertype="IPv4",
               used_in_default_sg=True, used_in_non_default_sg=True)

        external = {"router:external": True, "provider:network_type": "flat", "provider:physical_network": "outside"}
        self.public_network = create(self.admin, "neutron", "network", name="public", **external)
        create(self.admin, "neutron", "subnet", network_id=self.public_network, ip_version=4, cidr="10.78.0.0/24", enable_dhcp=False)

        self.network = create(self.tenant, "neutron", "network", name="shop")
        subnet = create(self.tenant, "neutron", "subnet", network_id=self.network, ip_version=4, cidr="10.79.0.0/24")
        self.router = create(self.tenant, "neutron", "router", external_gateway_info={"network_id": self.public_network})
        self.tenant.must("neutron", "PUT", f"/routers/{self.router}/add_router_interface", {"subnet_id": subnet})
        self.security_group = create(self.tenant, "neutron", "security_group", name="shell")
        create(self.tenant, "neutron", "security_group_rule", security_group_id=self.security_group,
               direction="ingress", protocol="tcp", port_range_min=SHELL_PORT, port_range_max=SHELL_PORT)

    def is_registered(self, host: str) -> bool:
        """Nova copies an aggregate to Placement only for a host that is already there."""
        mapped = [each["hypervisor_hostname"] for each in self.admin.get("nova", "/os-hypervisors")["hypervisors"]]
        return host in mapped and bool(self.admin.get("placement", f"/resource_providers?name={host}&resources=VCPU:1")["resource_providers"])

    def add_aggregates(self) -> None:
        def standby_is_isolated() -> bool:
            return any("trait:COMPUTE_NODE" in a["metadata"] for a in self.admin.get("nova", "/os-aggregates")["aggregates"])

        self.lab.wait("the compute hosts", lambda: all(map(self.is_registered, COMPUTE_HOSTS.values())))
        for site, name in AGGREGATES.items():
            path = f"/os-aggregates/{create(self.admin, 'nova', 'aggregate', name=name, availability_zone=ZONE)}/action"
            self.admin.must("nova", "POST", path, {"set_metadata": {"metadata": {"lockstep:standby": "isolate"}}})
            self.admin.must("nova", "POST", path, {"add_host": {"host": COMPUTE_HOSTS[site]}})
        self.lab.wait("the isolation of the standby site", standby_is_isolated)

    def volume_status(self, volume: str) -> str:
        return str(self.tenant.get("cinder", f"/volumes/{volume}")["volume"]["status"])

    def await_volume(self, volume: str, status: str) -> None:
        until(f"volume {volume} to be {status}", lambda: self.volume_status(volume) == status)

    @contextmanager
    def spare_host(self, site: str) -> Iterator[str]:
        """Gives a site a second compute host for a while, as a live migration needs. It must be empty in the end."""
        def has_agent() -> bool:
            return bool(self.admin.get("neutron", f"/agents?host={SPARE_HOST}")["agents"])

        self.hosts.install_compute(SPARE_HOST, site)
        self.hosts.start_compute(SPARE_HOST, site)
        self.lab.wait(SPARE_HOST, lambda: self.is_registered(SPARE_HOST) and has_agent())
        aggregate, = (a["id"] for a in self.admin.get("nova", "/os-aggregates")["aggregates"] if a["name"] == AGGREGATES[site])
        self.admin.must("nova", "POST", f"/os-aggregates/{aggregate}/action", {"add_host": {"host": SPARE_HOST}})
        yield SPARE_HOST

        self.hosts.power_off(SPARE_HOST)
        service, = self.admin.get("nova", f"/os-services?host={SPARE_HOST}")["services"]
        self.admin.must("nova", "DELETE", f"/os-services/{service['id']}")
        agent, = self.admin.get("neutron", f"/agents?host={SPARE_HOST}")["agents"]
        self.admin.must("neutron", "DELETE", f"/agents/{agent['id']}")
