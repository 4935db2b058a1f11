"""Measures the move of a large Cinder: the time of each step, and the peak memory of each process."""
import contextlib
import os
import re
import sqlite3
import subprocess
import time
from pathlib import Path
from typing import NamedTuple

from cloud import Cloud, say
from fill import types
from grow import grow
from users import User

FIRST_PASS, PAUSE, MEMORY = 120, 30, 1024  # the goals for 100,000 volumes: seconds, seconds, MiB
ASSESSMENT = 1.5  # the goal for its time and memory, relative to the rehearsal of an import
UNPROTECTED, UNCHECKED = 10, 11  # exit codes


class Cost(NamedTuple):
    seconds: float  # without the check at the storage
    memory: int  # MiB


def run(cloud: Cloud, volumes: int) -> None:
    cloud.start_cinder()
    types(User(cloud.cinder.url))
    grow(cloud, volumes)
    say(f"{volumes} volumes, 70% attached, 20% with a snapshot; three nodes on {os.cpu_count()} processors, load {os.getloadavg()[0]:.1f}")
    baseline(cloud)
    cloud.operator.line("lockstep import reader > read-cinder.py")
    cloud.operator.type("Start the nodes")
    read = f"python3 read-cinder.py --config-file {cloud.cinder.config} --output cinder.dump"
    first = [measure(cloud, "read", read), measure(cloud, "first pass", "lockstep import cinder.dump")]
    compare_assessment(cloud, first)
    plan = measure(cloud, "plan", "lockstep import cinder.dump --dry-run")
    with cloud.database() as database:
        database.execute("UPDATE volumes SET display_name = 'changed' WHERE rowid % 100 = 0")
    pause = [measure(cloud, "read again", read), measure(cloud, "second pass (1% changed) and finish", "lockstep import finish cinder.dump --yes")]
    assert User(cloud.node.url).must("GET", "/volumes/summary?all_tenants=1")["total_count"] >= volumes
    peaks = [cost.memory for cost in (*first, plan, *pause)] + server_peaks(cloud)
    measure(cloud, "export", "lockstep export cinder.dump --sql back.sql --yes")
    goals = [("read and first pass, s", sum(cost.seconds for cost in first), FIRST_PASS),
             ("pause of the API without the storage, s", sum(cost.seconds for cost in pause), PAUSE), ("largest process, MiB", max(peaks), MEMORY)]
    for name, got, goal in goals:
        print(f"{name:42}{got:7.1f}    goal {goal}")
    assert all(got < goal for _, got, goal in goals), "a goal is missed"


def compare_assessment(cloud: Cloud, rehearsal: list[Cost]) -> None:
    """The rehearsal is a dump and a first pass. Its memory is that of the command and of one node, which is the least that it needs."""
    seconds = sum(cost.seconds for cost in rehearsal)
    memory = rehearsal[-1].memory + max(server_peaks(cloud))
    command = f"lockstep assess {cloud.cinder.config} --html report.html"
    for name, flags in ("assess", ""), ("assess -o json", " -o json"):
        cost = measure(cloud, name, command + flags, codes=(UNPROTECTED, UNCHECKED))
        ratios = cost.seconds / seconds, cost.memory / memory
        print(f"{'  relative to the rehearsal':42}{ratios[0]:7.2f}  {ratios[1]:6.2f}    goal {ASSESSMENT}", flush=True)
        assert max(ratios) <= ASSESSMENT, "the assessment misses its goal"


def baseline(cloud: Cloud) -> None:
    """Copying the same rows once, without checks or replication, shows how fast this machine is."""
    began = time.monotonic()
    with cloud.database() as database, contextlib.closing(sqlite3.connect(cloud.dir / "copy.db", isolation_level=None)) as copy:
        for statement in database.iterdump():
            copy.execute(statement)
    print(f"{'baseline: SQLite dumps and restores it':42}{time.monotonic() - began:7.1f} s")


def measure(cloud: Cloud, name: str, command: str, codes: tuple[int, ...] = (0,)) -> Cost:
    log, checking = cloud.dir / "measured.log", 0.0
    with log.open("w") as output, subprocess.Popen(command.split(), cwd=cloud.dir, env=cloud.env, stdout=output, stderr=output) as process:
        began = time.monotonic()
        while not (ended := os.wait4(process.pid, os.WNOHANG))[0]:
            before = time.monotonic()
            time.sleep(0.1)
            if "finish" in command and cloud.progress()["phase"] == "checking":
                checking += time.monotonic() - before
    _, status, usage = ended
    assert os.waitstatus_to_exitcode(status) in codes, f"$ {command}\n{log.read_text()}"
    cost = Cost(time.monotonic() - began - checking, usage.ru_maxrss >> 10)
    print(f"{name:42}{cost.seconds:7.1f} s{cost.memory:6} MiB{usage.ru_utime + usage.ru_stime:7.1f} s of CPU", flush=True)
    if checking:
        print(f"{'drivers start and check the storage':42}{checking:7.1f} s")
    return cost


def server_peaks(cloud: Cloud) -> list[int]:
    peaks = []
    for name, node in cloud.deployment.nodes.items():
        drivers = subprocess.run(["pgrep", "-P", str(node.process.pid)], capture_output=True, text=True).stdout.split()
        for label, pid in (name, node.process.pid), *((f"driver of {name}", pid) for pid in drivers):
            peaks.append(int(re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[0]) >> 10)
            print(f"{label:51}{peaks[-1]:6} MiB")
    return peaks
