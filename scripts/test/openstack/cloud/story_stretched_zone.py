"""The recommended layout: one zone across both sites. Tenants' tools see no failover, and Nova schedules only at the active site."""
import argparse
import json

import fleet
import nodes
from console import Console
from lab import Lab, expect, say, until
from nodes import TARGET
from services import FLAVOR
from sites import EVERY_HOST, HOME, HOSTS
from story_drill import DrillStory
from tenant import Tenant, disk
from tools import AS_TENANT, ZONE, Terraform, type_from_manual

AGGREGATES = {HOME: "hosts-a", TARGET: "hosts-b"}  # as in docs/sites.md
LARGER_FLAVOR = "larger"


def tell(lab: Lab, _: argparse.Namespace) -> None:
    story = StretchedZone(lab)
    story.drill_at_standby_site()
    story.lose_site()
    story.schedules_only_at(TARGET, LARGER_FLAVOR)
    story.fail_back()
    story.schedules_only_at(HOME, FLAVOR)


class StretchedZone:
    def __init__(self, lab: Lab) -> None:
        self.lab = lab
        lab.values.update(cross_az_attach=False, store="file")
        self.backend = nodes.Files(lab, "files", availability_zone=ZONE, compute_hosts={site: [name] for site, name in AGGREGATES.items()})
        (lab.dir / "reach.json").write_text(json.dumps({host: [self.backend.address(site)] for site in HOSTS for host in HOSTS[site]}))
        self.admin = fleet.start(lab, [self.backend], pause=1, hosts=len(EVERY_HOST), hypervisor="hypervisor_sites")
        self.console = Console(self.admin, self.backend)
        self.admin.must("nova", "POST", "/flavors", {"flavor": {"id": LARGER_FLAVOR, "name": LARGER_FLAVOR, "ram": 128, "vcpus": 1, "disk": 1}})
        type_from_manual(lab, "sites.md", "openstack aggregate create")
        type_from_manual(lab, "sites.md", "openstack aggregate add host")
        until("the leader to isolate the standby site", lambda: self.isolated_aggregates() == [AGGREGATES[TARGET]])

        self.tenant = Tenant(lab, self.backend)
        self.terraform = Terraform(self.tenant)
        self.mobile = self.boot_from_new_volume("mobile")

    def isolated_aggregates(self) -> list[str]:
        return [a["name"] for a in self.admin.get("nova", "/os-aggregates")["aggregates"] if "trait:COMPUTE_NODE" in a["metadata"]]

    def boot_from_new_volume(self, name: str) -> str:
        """Nova chooses the host before it creates the volume."""
        root = disk(self.tenant.image, 0, source_type="image", volume_size=1, volume_type=self.tenant.replicated)
        return self.tenant.server(root, name=name, availability_zone=ZONE)

    def expect_at(self, site: str, server: str) -> None:
        host = self.tenant.host(server)
        storage = {self.backend.site(connection["data"]) for connection in self.tenant.disks(server).values()}
        expect(host in HOSTS[site] and storage == {site}, f"server {server} is on {host} with volumes at {storage}, not at {site}")

    def drill_at_standby_site(self) -> None:
        drill = DrillStory(self.console, self.tenant, HOSTS[TARGET], home="")
        drill.kept()
        drill.delete()

    def lose_site(self) -> None:
        # Of two workers with a local root disk, one is rebuilt and one releases its volume.
        t = self.tenant
        kept = t.volume(volume_type=t.replicated)
        released = t.volume(volume_type=t.replicated)
        rebuilt = t.server(disk(kept), name="worker-1")
        deleted = t.server(disk(released, delete_on_termination=True), name="worker-2")
        type_from_manual(self.lab, "instances.md", "openstack server set --property lockstep:local_disk", AS_TENANT)
        until("the replicas", lambda: all(self.backend.replicated(v["id"]) for v in t.user.get("cinder", "/volumes")["volumes"]))
        self.console.ready(TARGET)

        _, plan = self.console.type("instances", "list", self.console.name, TARGET)
        losses = {server["id"]: [loss["code"] for loss in server["losses"]] for server in plan["servers"]}
        expect("rebuilt" in losses[rebuilt] and losses[deleted] == ["deleted"] and not plan.get("warnings"), f"the forecast is {plan}")

        self.console.lose(*HOSTS[HOME])
        self.console.type("failover", "--site", HOME, "--instances", "--hosts-off", "--enable", "--yes", "--wait")
        for server in self.terraform.server, self.mobile, rebuilt:
            self.expect_at(TARGET, server)
        self.terraform.expect_changes()
        say("ok   Terraform sees no change after the loss of a site")

        t.gone("nova", f"/servers/{deleted}")
        t.attach(rebuilt, released)
        t.uses(rebuilt, kept, released)
        say("ok   one worker is rebuilt, and takes the volume that the other has released")

        messages = type_from_manual(self.lab, "tenants.md", "openstack --os-volume-api-version", AS_TENANT)
        protection = t.user.ask("lockstep", "GET", "/v1/protection/volumes?all=true").text
        expect("FAILOVER_FORCED" in messages and kept in protection, f"the tenant reads {messages} and {protection}")
        self.console.repair(*HOSTS[HOME])

    def fail_back(self) -> None:
        self.console.ready(HOME)
        self.console.type("failback", "--site", TARGET, "--instances", "--yes", "--wait")
        self.expect_at(HOME, self.terraform.server)
        self.terraform.expect_changes()
        say("ok   Terraform sees no change after the failback")

    def schedules_only_at(self, site: str, new_flavor: str) -> None:
        """The hosts of the other site are up and empty, so Nova's scheduler would prefer them."""
        t = self.tenant
        self.expect_at(site, self.boot_from_new_volume("new"))
        t.act(self.mobile, "resize", {"flavorRef": new_flavor}, then="VERIFY_RESIZE")
        t.act(self.mobile, "confirmResize")
        self.expect_at(site, self.mobile)
        for migrate in t.migrate_cold, t.migrate_live:
            migrate(self.mobile)
            self.expect_at(site, self.mobile)
        t.shelve(self.mobile)
        t.act(self.mobile, "unshelve")
        self.expect_at(site, self.mobile)

        # Nova tries another host after a failure, which would hide a wrong choice.
        for host in EVERY_HOST:
            expect("does not reach the storage" not in self.lab.log(host), f"{host} was given a disk at the other site")
        say(f"ok   a new server, a resize, a cold and a live migration and an unshelve land at {site}")
