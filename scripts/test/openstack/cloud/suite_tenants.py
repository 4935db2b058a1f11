"""Tenants keep working through a site loss, and the lost host returns with their requests in its queue. scripts/test/openstack/cloud/stack runs it."""
import argparse
import shutil
from collections.abc import Callable

import stepping
from lab import PATIENCE, Lab, expect, say, until
from nodes import TARGET
from stack_cloud import Cloud
from stack_hosts import HOME
from stack_instance import LOCAL_ROOT, VOLUME, Instance, Kind
from suite_stack import HOME_HOST, INCOMPLETE, Story

KINDS = {
    "detaching": Kind((VOLUME, VOLUME)),
    "deleted": Kind((VOLUME,)),
    "rebooted": Kind((VOLUME,)),
    "stopped": Kind((VOLUME,)),
}


def run(lab: Lab, options: argparse.Namespace) -> None:
    lab.values["image_stores"] = ["images", "images-b"]  # see etc/glance.conf
    stepping.play(lab, TenantsStory(Cloud(lab, "rbd")), options.until)


class TenantsStory(Story):
    kinds = KINDS

    def steps(self) -> list[Callable[[], None]]:
        return [self.create_instances, self.shelve, self.lose_site_under_requests, self.recover, self.unshelve, self.attach_again,
                self.execute_the_queue, self.return_home]

    def shelve(self) -> None:
        def verdict() -> str:
            found, = self.console.get(f"/v1/protection?all=true&search={self.shelved.id}")["servers"]
            return str(found["verdict"])

        self.shelved = Instance(self.cloud, "shelved", Kind((LOCAL_ROOT,)))
        self.shelved.await_status("ACTIVE")
        self.shelved.write()
        self.shelved.act("shelve", then="SHELVED_OFFLOADED")
        until("the shelved instance to be protected", lambda: verdict() == "protected", 3 * PATIENCE)

    def lose_site_under_requests(self) -> None:
        self.await_replicas(TARGET)
        self.young = Instance(self.cloud, "young", Kind((LOCAL_ROOT,)))
        self.young.await_status("ACTIVE")
        self.cloud.hosts.power_off(HOME_HOST)
        self.console.lose("node1")
        shutil.rmtree(self.cloud.lab.dir / "images")  # Glance's store at the lost site

        # Nova still takes the host for alive, so it queues each request.
        tenant = self.cloud.tenant
        self.volume = self.instances["detaching"].detach("vdb")
        self.deleted = self.instances.pop("deleted")
        tenant.must("nova", "DELETE", f"/servers/{self.deleted.id}")
        tenant.must("nova", "POST", f"/servers/{self.instances['rebooted'].id}/action", {"reboot": {"type": "HARD"}})
        tenant.must("nova", "POST", f"/servers/{self.instances['stopped'].id}/action", {"os-stop": None})
        expect(self.deleted.exists() and self.cloud.volume_status(self.volume) == "detaching", "the requests are not in flight")

    def recover(self) -> None:
        records = self.console.records(self.fail_over(TARGET, "--instances", "--hosts-off", codes=(INCOMPLETE,)))
        expect(records[self.young.id]["state"] == "blocked", f"the instance without replicated data is {records[self.young.id]}")
        expect(self.deleted.id in records and not self.deleted.exists(), f"the deleted instance is {records.get(self.deleted.id)}")
        self.expect_as_asked()
        for volume in self.volume, self.deleted.volumes["vda"]:
            self.cloud.await_volume(volume, "available")
        say("ok   each instance is as its tenant has asked, or is named")

    def expect_as_asked(self) -> None:
        self.instances["detaching"].expect_running_at(TARGET)
        self.instances["rebooted"].expect_running_at(TARGET)
        self.instances["stopped"].await_status("SHUTOFF")

    def unshelve(self) -> None:
        self.shelved.act("unshelve", then="ACTIVE")
        self.shelved.expect_running_at(TARGET)
        self.shelved.delete()
        say("ok   the shelved instance has come back from the image in the target's store")

    def attach_again(self) -> None:
        """The queued detach now names a volume that the guest uses."""
        self.instances["detaching"].attach("vdb", self.volume)

    def execute_the_queue(self) -> None:
        self.cloud.lab.revive("node1")
        self.cloud.ceph.control("start", HOME)
        self.console.revive(HOME_HOST)
        for name, action in ("detaching", "detach_volume"), ("rebooted", "reboot"), ("stopped", "stop"):
            self.await_execution(self.instances[name], action)

        self.expect_as_asked()
        used = self.cloud.tenant.get("nova", f"/servers/{self.instances['detaching'].id}/os-volume_attachments")["volumeAttachments"]
        expect(self.volume in [each["volumeId"] for each in used], f"Nova has forgotten the volume: {used}")
        expect(self.cloud.volume_status(self.volume) == "in-use", "the queued detach has freed the volume")
        guests = self.cloud.hosts.run(HOME_HOST, "virsh list --uuid").split()
        expect(set(guests) <= {self.young.id}, f"the returned host runs {guests}")
        say("ok   the returned host has executed its queue, and has harmed nothing")

    def await_execution(self, instance: Instance, action: str) -> None:
        """Waits until the lost host has ended its part of an instance's first such action."""
        path = f"/servers/{instance.id}/os-instance-actions"
        *_, request = (each["request_id"] for each in self.cloud.admin.get("nova", path)["instanceActions"] if each["action"] == action)

        def has_ended() -> bool:
            events = self.cloud.admin.get("nova", f"{path}/{request}")["instanceAction"]["events"]
            return any(event["host"] == HOME_HOST and event["finish_time"] for event in events)

        until(f"{HOME_HOST} to execute the {action} of {instance.name}", has_ended, 3 * PATIENCE)

    def return_home(self) -> None:
        self.fail_back_guided()
        expect(not self.deleted.exists(), "the deleted instance is back")
