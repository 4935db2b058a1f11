"""Damaged dumps, kill -9 and missing data must not change what an import ends with."""
import random
import subprocess
import time
from collections.abc import Callable
from typing import Any

from cloud import READ, Cloud, say
from fill import types
from grow import grow
from users import User

VOLUMES = 2000  # several batches


def run(cloud: Cloud, seed: int) -> None:
    say(f"crashes with -seed {seed}")
    chance = random.Random(seed)
    cloud.start_cinder()
    types(User(cloud.cinder.url))
    cloud.operator.type("Plan")
    (cloud.dir / "cinder.dump").rename(cloud.dir / "empty.dump")
    grow(cloud, VOLUMES)
    cloud.operator.line(READ)
    cloud.operator.type("Start the nodes")
    whole = cloud.lockstep("import cinder.dump")
    empty = cloud.lockstep("import empty.dump --replace")
    damage(cloud, chance)
    halfway = 0
    names = list(cloud.deployment.nodes)
    for victims in [], [], chance.sample(names, 1), names:
        assert cloud.lockstep("import empty.dump --replace")["digest"] == empty["digest"], "dropped records have left a trace"
        point = chance.randrange(empty["records"], whole["records"] * 3 // 4)
        interrupt(cloud, "import cinder.dump", lambda now: now["records"] > point, victims)
        resumed = cloud.lockstep("import cinder.dump")
        assert resumed["digest"] == cloud.progress()["digest"] == whole["digest"], f"{resumed} differs from {whole}"
        assert resumed["unchanged"] > point, f"committed records were sent again: {resumed}"
        halfway += resumed["added"] > 0
        say(f"killed {' and '.join(['the command', *victims])} at {resumed['unchanged']} of {whole['records']} records: same digest")
    assert halfway, "every kill came too late"
    finish(cloud, chance, whole["digest"])


def damage(cloud: Cloud, chance: random.Random) -> None:
    good, before = (cloud.dir / "cinder.dump").read_bytes(), cloud.progress()
    lines = good.splitlines(keepends=True)
    byte, line = chance.randrange(len(good) - 1), chance.randrange(1, len(lines) - 1)
    for name, bad in {
        "blank": b"", "cut": good[:byte], "endless": b"".join(lines[:-1]), "twice": good + good,
        "gap": b"".join(lines[:line] + lines[line + 1:]), "flipped": good[:byte] + bytes([good[byte] ^ 1]) + good[byte + 1:],
        "edited": good.replace(b"shop", b"ship", 1),
    }.items():
        (cloud.dir / name).write_bytes(bad)
        for command in "import", "import finish":
            cloud.operator.line(f"lockstep {command} {name}", succeeds=False)
        assert cloud.progress() == before, f"the dump {name!r} has changed the deployment"
    say("damaged dumps change nothing")


def interrupt(cloud: Cloud, arguments: str, due: Callable[[Any], bool], victims: list[str]) -> None:
    """Kill a command and some nodes as soon as the move has come far enough. The nodes start again."""
    with subprocess.Popen(["lockstep", *arguments.split()], cwd=cloud.dir, env=cloud.env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as command:
        try:
            while command.poll() is None and not due(cloud.progress()):  # the command has a time limit
                time.sleep(0.002)
        finally:
            command.kill()
    assert command.returncode <= 0, f"lockstep {arguments} has failed with exit code {command.returncode}"
    for name in victims:
        cloud.deployment.nodes[name].kill()
    for name in victims:
        cloud.deployment.nodes[name].start()
    cloud.progress()  # waits for a node: a command gives up at once if no address answers


def finish(cloud: Cloud, chance: random.Random, digest: str) -> None:
    """A check that was interrupted still finds the one volume that is missing."""
    lost = chance.choice(sorted(path for path in cloud.files("default/*/*") if "@" not in path.name))
    aside = lost.rename(cloud.dir / "aside")
    interrupt(cloud, "import finish cinder.dump --yes", lambda now: now["phase"] == "checking", list(cloud.deployment.nodes))
    printed = cloud.operator.line("lockstep import finish cinder.dump", succeeds=False)
    assert lost.name.removeprefix("disk-") in printed and cloud.progress()["phase"] != "serving", printed
    aside.rename(lost)
    done = cloud.lockstep("import finish cinder.dump")
    assert (done["phase"], done["digest"]) == ("serving", digest), done
    with cloud.database() as database:
        order = [id for id, in database.execute("SELECT id FROM volumes ORDER BY created_at DESC, id DESC")]
    page = User(cloud.node.url).must("GET", f"/volumes?all_tenants=1&limit=500&marker={order[100]}")
    assert [row["id"] for row in page] == order[101:601], "volumes of the same second are not in Cinder's order"
    say("killed everything during the finish: it finds a missing volume, and opens once that is back")
