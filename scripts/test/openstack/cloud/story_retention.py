"""With a zone per site, Terraform deletes what a failover has moved. The operator restores the volumes, and later purges some."""
import argparse
import json

import nodes
import services
from console import Console
from keys import Keys, payload
from lab import Lab, expect, say, until
from nodes import TARGET
from sites import HOME, ZONES
from tenant import Tenant, disk
from tools import AS_TENANT, Terraform, type_from_manual
from user import User

PAGE = "deleted-volumes.md"


def tell(lab: Lab, _: argparse.Namespace) -> None:
    story = Retention(lab)
    story.terraform_deletes()
    story.operator_restores()
    story.operator_purges()
    story.purged_keys_are_deleted()


class Retention:
    def __init__(self, lab: Lab) -> None:
        self.lab = lab
        lab.values.update(cross_az_attach=False, store="file")
        zones = {"availability_zone": ZONES[HOME], "target_zones": {TARGET: ZONES[TARGET]}}
        self.backend: nodes.Ceph | nodes.Files = nodes.Ceph(lab, **zones) if lab.ceph else nodes.Files(lab, "files", **zones)
        admin = services.start(lab, [self.backend], computes=2, barbican=True, retains=True)
        for zone, host in zip(ZONES.values(), ("compute1", "compute2")):
            aggregate = admin.must("nova", "POST", "/os-aggregates", {"aggregate": {"name": zone, "availability_zone": zone}})["aggregate"]
            admin.must("nova", "POST", f"/os-aggregates/{aggregate['id']}/action", {"add_host": {"host": host}})
        self.console = Console(admin, self.backend)
        self.tenant = Tenant(lab, self.backend)
        self.terraform = Terraform(self.tenant, imageRef=self.tenant.image)
        self.volumes = self.terraform.root, self.terraform.data

    def terraform_deletes(self) -> None:
        until("the replicas", lambda: all(map(self.backend.replicated, self.volumes)))
        self.console.ready(TARGET)
        self.console.type("failover", self.console.name, TARGET, "--mode", "planned", "--instances", "--enable", "--yes", "--wait")
        self.terraform.expect_changes("server.availability_zone", "root.availability_zone", "data.availability_zone")
        self.terraform.run("destroy")

        messages = type_from_manual(self.lab, "tenants.md", "openstack --os-volume-api-version", AS_TENANT)
        listed = type_from_manual(self.lab, PAGE, "lockstep volume deleted list")
        for volume in self.volumes:
            self.tenant.gone("cinder", f"/volumes/{volume}")
            expect(volume in messages and volume in listed, f"the owner reads {messages}, and the operator {listed}")
        say("ok   both volumes that Terraform has deleted are retained, and their owner is told")

    def operator_restores(self) -> None:
        """Restores one volume at once, and the other after a failback."""
        type_from_manual(self.lab, PAGE, "lockstep volume undelete")
        self.expect_intact(self.terraform.data, TARGET)
        self.console.ready(HOME)
        self.console.type("failback", self.console.name, "--yes", "--wait")
        self.console.type("volume", "undelete", self.terraform.root)
        self.expect_intact(self.terraform.root, HOME)
        self.tenant.server(disk(self.terraform.root, 0))
        say("ok   both are restored byte for byte, and a new server boots from the root volume")

    def expect_intact(self, volume: str, site: str) -> None:
        """Compares the whole volume: qemu-img demands zeros after the end of the image."""
        self.tenant.volume_is(volume, "available")
        original = self.lab.dir / "original.raw"
        original.write_bytes(self.tenant.data)
        stored = "json:" + json.dumps({"driver": "raw", "file": self.backend.disk(volume, site)})
        self.lab.output("qemu-img", "qemu-img", "compare", "-f", "raw", original, stored)

    def operator_purges(self) -> None:
        volume = self.terraform.data
        type_from_manual(self.lab, PAGE, "lockstep volume retention")
        self.delete(volume)
        expect(self.backend.has(volume), "a retained volume has lost its data")
        type_from_manual(self.lab, PAGE, "lockstep volume deleted purge", flags="--yes")
        self.await_purge()
        until("the data and the replica to go", lambda: not self.backend.has(volume) and not self.backend.replicated(volume))
        say("ok   a purge removes the data at both sites")

    def purged_keys_are_deleted(self) -> None:
        keys = Keys(self.tenant)
        first, second = keys.volume(), keys.volume()
        first_key, second_key = keys.of(first), keys.of(second)

        # With Barbican's default policy, the key goes with the project's next deletion.
        self.delete(first)
        self.console.type("volume", "deleted", "purge", first, "--yes")
        self.await_purge()
        self.delete(second)
        keys.gone(first_key)
        expect(payload(self.tenant.user, second_key).ok, "a retained volume has lost its key")

        # With the manual's policy, the leader deletes the key.
        account = User(self.lab, "services", "service")
        (self.lab.dir / "barbican-policy.yaml").write_text(json.dumps({"secret:delete": f"rule:secret_project_admin or user_id:{account.id}"}))
        self.console.type("volume", "deleted", "purge", second, "--yes")
        keys.gone(second_key)
        say("ok   the keys of purged volumes leave Barbican")

    def delete(self, volume: str) -> None:
        self.tenant.user.must("cinder", "DELETE", f"/volumes/{volume}")
        self.tenant.gone("cinder", f"/volumes/{volume}")

    def await_purge(self) -> None:
        until("the purge", lambda: self.console.get("/v1/deleted-volumes")["total_count"] == 0)
