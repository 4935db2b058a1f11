"""A cloud at two sites. Each has a zone with two compute hosts, and its own storage for two clusters."""
import json
from typing import Any

import pymysql

import fleet
import nodes
from console import Console
from lab import Lab, expect
from nodes import TARGET

HOME = "default"
ZONES = {HOME: "az1", TARGET: "az2"}
HOSTS = {HOME: ("compute1", "compute2"), TARGET: ("compute3", "compute4")}
EVERY_HOST = HOSTS[HOME] + HOSTS[TARGET]


class Sites:
    def __init__(self, lab: Lab, pause: float, cross_az_attach: bool) -> None:
        self.lab, self.cross_az_attach = lab, cross_az_attach
        lab.values.update(cross_az_attach=cross_az_attach, store="file")  # Glance survives the site
        keys = {"availability_zone": ZONES[HOME], "target_zones": {TARGET: ZONES[TARGET]}}
        first: nodes.Ceph | nodes.Files = nodes.Ceph(lab, **keys) if lab.ceph else nodes.Files(lab, "first", **keys)
        self.backends: list[nodes.Backend] = [first, nodes.Files(lab, "second", **keys)]
        reach = {host: [backend.address(site) for backend in self.backends] for site in HOSTS for host in HOSTS[site]}
        (lab.dir / "reach.json").write_text(json.dumps(reach))
        self.admin = fleet.start(lab, self.backends, pause, hosts=len(EVERY_HOST), hypervisor="hypervisor_sites")
        self.consoles = [Console(self.admin, backend) for backend in self.backends]
        for site, zone in ZONES.items():
            made = self.admin.must("nova", "POST", "/os-aggregates", {"aggregate": {"name": f"hosts-{site}", "availability_zone": zone}})["aggregate"]
            for host in HOSTS[site]:
                self.admin.must("nova", "POST", f"/os-aggregates/{made['id']}/action", {"add_host": {"host": host}})
        self.providers = {p["name"]: f"/resource_providers/{p['uuid']}" for p in self.admin.get("placement", "/resource_providers")["resource_providers"]}

    def ready(self, site: str) -> None:
        for console in self.consoles:
            console.ready(site)

    def lose(self) -> None:
        self.consoles[0].lose(*HOSTS[HOME])
        self.consoles[1].lose()

    def repair(self) -> None:
        self.consoles[0].repair(*HOSTS[HOME])
        self.consoles[1].repair()

    def set_room(self, *servers: int) -> None:
        """Lets each host of the target take so many servers. Nova keeps a ratio that an operator has set in Placement."""
        for host, count in zip(HOSTS[TARGET], servers):
            path = self.providers[host] + "/inventories/VCPU"
            inventory = self.admin.get("placement", path)
            self.admin.must("placement", "PUT", path, {**inventory, "allocation_ratio": (count + 0.5) / inventory["total"]})

    def used(self, site: str) -> int:
        """Returns for how many servers Placement keeps room at a site."""
        return sum(self.admin.get("placement", self.providers[host] + "/usages")["usages"]["VCPU"] for host in HOSTS[site])

    def pins(self) -> dict[str, Any]:
        """Returns the zone to which each server is pinned, or None. Only the database of Nova 26 tells."""
        with pymysql.connect(unix_socket=str(self.lab.dir / "mariadb.sock"), user="lab", database="nova_api") as database, database.cursor() as rows:
            rows.execute("SELECT instance_uuid, spec FROM request_specs")
            return {server: json.loads(spec)["nova_object.data"]["availability_zone"] for server, spec in rows}

    def stayed_apart(self) -> None:
        for host in EVERY_HOST:
            expect("does not reach the storage" not in self.lab.log(host), f"{host} was given a disk at the other site")
