"""Servers with encrypted volumes follow a failover. Nova reads each key in the name of the nodes."""
import argparse
import json

import nodes
import services
from console import Console
from keys import Keys, payload
from lab import Lab, expect, say, until
from nodes import TARGET
from story_follow import PARTLY
from tenant import Tenant, disk
from user import User


def tell(lab: Lab, _: argparse.Namespace) -> None:
    backend = nodes.Files(lab, "files")
    console = Console(services.start(lab, [backend], computes=2, barbican=True), backend)
    t = Tenant(lab, backend)
    k = Keys(t, replication_enabled="<is> True")
    volumes = [k.volume(imageRef=t.image, name=name) for name in ("shelved", "evacuated", "unshared")]
    servers = [t.server(disk(volume, 0), host=host) for volume, host in zip(volumes, ("compute1", "compute2", "compute1"))]
    t.user.must("barbican", "DELETE", f"/secrets/{k.of(volumes[2])}/acl")  # as with a key from Cinder
    until("the replicas", lambda: all(map(backend.replicated, volumes)))
    console.ready(TARGET)

    for command in ("failover", console.name, TARGET, "--dry-run"), ("drill", console.name, "--yes", "--wait"):
        said = json.dumps(console.type(*command, codes=(0, 1, PARTLY))[1])
        expect(k.of(volumes[2]) in said and k.of(volumes[0]) not in said, f"lockstep {command[0]} does not name the one key: {said}")
    say("ok   the plan and a drill name the volume whose key is out of reach")

    console.lose("compute2")
    console.type("failover", console.name, TARGET, "--instances", "--lost-host", "compute2", "--yes", "--wait", codes=(PARTLY,))
    t.server_is(servers[2], "ACTIVE")
    k.share(volumes[2])
    console.type("instances", "recover", console.name, "--yes", "--wait")
    for server, volume in zip(servers, volumes):
        t.server_is(server, "ACTIVE")
        expect(backend.site(t.disks(server)[volume]["data"]) == TARGET and t.guest(server)["keys"] == [k.of(volume)], f"the guest is {t.guest(server)}")
        k.holds(volume, t.data, TARGET)
    say("ok   two servers follow at once, and the third stays up until its key is shared")

    account, key = User(lab, "services", "service"), k.of(volumes[2])
    t.user.must("barbican", "DELETE", f"/secrets/{key}/acl")
    expect(payload(account, key).status_code == 403, "an administrator reads the key of another project")
    (lab.dir / "barbican-policy.yaml").write_text(json.dumps({"secret:decrypt": f"rule:secret_acl_read or user_id:{account.id}"}))
    until("the manual's policy to let the nodes read every key", lambda: payload(account, key).ok)
