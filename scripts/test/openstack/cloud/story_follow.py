"""A site and a compute host die, the servers follow, and later they return. What Lockstep says is compared with what the guests do."""
import json
import shutil
import time
from collections import Counter
from collections.abc import Iterable
from typing import Any

from console import Console
from fleet import Fleet, Server
from lab import HERE, Lab, expect, say, until
from nodes import TARGET
from strikes import Strikes

FAILED, PARTLY = 1, 4  # exit codes of a run that has stopped before and after the switch


def configure_steps(lab: Lab) -> None:
    program = shutil.copy(HERE / "etc/step", lab.dir)
    steps = [{"name": f"lab-{when}", "when": when, "exec": program} for when in ("before", "fence", "after")]
    lab.values["more_configuration"] = "steps: " + json.dumps(steps)


def runs_in(answer: Any) -> dict[str, Any]:
    """Returns the runs in the answer of a command for a cluster or a site, by id."""
    runs = [move.get("run") for move in answer["clusters"]] if "clusters" in answer else [answer]
    expect(runs and all(runs), f"a cluster has no run: {answer}")
    return {run["id"]: run for run in runs}


class Story:
    def __init__(self, console: Console, fleet: Fleet, strikes: Strikes | None = None) -> None:
        self.lab, self.console, self.fleet, self.strikes = console.lab, console, fleet, strikes
        self.reset: set[str] = set()  # servers whose task the operator has ended
        self.halted: set[str] = set()  # those of them that the operator then had to stop
        self.blocked: set[str] = set()  # servers that cannot follow now

    def disaster(self, fence: bool) -> str:
        """Returns the lost host. Either the fence step names it, or the operator."""
        host, stranded = self.fleet.choose_victim()
        self.fleet.await_replicas()
        self.console.ready(TARGET)
        (self.lab.dir / "powered-off").write_text(host + "\n" if fence else "")
        self.console.lose(host)
        run, = self.switch(TARGET, stranded, "failover", self.console.name, TARGET, *([] if fence else ["--lost-host", host]))
        if not self.strikes:
            ways = {s.id: "evacuate" if s.id in stranded else "shelve" if s.running and not s.local_root else "migrate" for s in self.fleet.servers}
            expect({s["id"]: s["way"] for s in run["servers"]} == ways, f"the ways are not {ways}: {run['servers']}")
            expect(len(set(ways.values())) == min(3, len(ways)), "so few servers do not take every way")
        say("ok   each disk has an unbroken prefix of what was acknowledged, and no server was evacuated twice")
        return host

    def fail_back(self) -> None:
        self.switch("default", set(), "failback", self.console.name)
        say("ok   the failback has lost no block")

    def nothing_is_left(self) -> None:
        before = [len(self.fleet.boots(volume)) for volume in self.fleet.volumes]
        _, run = self.console.type("instances", "recover", self.console.name, "--yes", "--wait")
        expect(all(s["state"] == "current" for s in run.get("servers", [])), f"a second run has found work: {run}")
        expect([len(self.fleet.boots(volume)) for volume in self.fleet.volumes] == before, "a second run has restarted a guest")
        say("ok   a second run touches no server")

    def has_run(self, run: Any, *stages: str) -> None:
        calls = map(json.loads, (self.lab.dir / "steps.jsonl").read_text().splitlines())
        ran = tuple(call["when"] for call in calls if call["run"] == run["id"])
        expect((tuple(dict.fromkeys(ran)) if self.strikes else ran) == stages, f"the operator's steps were {ran}, not {stages}")

    def following(self) -> list[Server]:
        return [server for server in self.fleet.servers if server.id not in self.blocked]

    def complete(self, run: Any) -> bool:
        """Reports whether a run has moved all servers that can follow. It must stop if it has others."""
        states = {s["id"]: s["state"] for s in run["servers"]}
        return (states == {server: "blocked" if server in self.blocked else "followed" for server in states}
                and run["state"] == ("stopped" if self.blocked & set(states) else "done"))

    def switch(self, site: str, stranded: set[str], *command: str) -> list[Any]:
        """Types the one command, and expects that the servers work at the site. Only a forced failover has stranded ones. Returns the runs."""
        interrupted = stranded if self.strikes and self.strikes.kills_nova else set()  # Lockstep resets these itself
        earlier, began = self.fleet.evacuations(self.reset | interrupted), time.monotonic()
        command += "--instances", "--enable", "--yes", "--wait"
        if self.strikes:
            runs = self.under_kills(self.strikes, site, len(stranded), *command)
        else:
            runs = list(runs_in(self.console.type(*command, codes=(PARTLY if self.blocked else 0,))[1]).values())
        extra = self.fleet.evacuations(self.reset | interrupted) - earlier - Counter(stranded)
        expect(not extra, f"these servers were evacuated twice, or from a host that lives: {list(extra)}")
        self.have_followed(site, runs, began)
        for run in runs:
            self.has_run(run, "fence" if stranded else "before", "after")
        return runs

    def have_followed(self, site: str, runs: list[Any], began: float) -> None:
        for run in runs:
            users = {s.id for s in self.fleet.servers if any(run["cluster"] == f"lab@{backend.name}" for backend in s.backends)}
            expect({s["id"] for s in run["servers"]} == users, f"the run lists other servers: {run['servers']}")
            expect(self.complete(run), f"the run of {run['cluster']} is {run['state']}: {[(s['name'], s['state'], s['problem']) for s in run['servers']]}")
            expect(not self.console.get(f"/v1/clusters/{run['cluster']}")["disabled"], f"{run['cluster']} is disabled")
        last = self.fleet.work_at(site, self.following(), time.monotonic())
        stale = self.console.get("/v1/attachments?stale=true")["attachments"]
        behind = [volume for s in self.fleet.servers if s.id in self.blocked for volume in s.volumes]
        expect(sorted(a["volume_id"] for a in stale) == sorted(behind), f"the stale attachments are not those of {behind}: {stale}")
        taken = {s["id"]: s["way"] for run in runs for s in run["servers"] if s["id"] not in self.blocked}
        ways = ", ".join(f"{count} by {way}" for way, count in sorted(Counter(taken.values()).items()))
        say(f"ok   {len(taken)} of {len(self.fleet.servers)} servers are at {site} ({ways}); the last has written after {last - began:.0f} s")

    def under_kills(self, strikes: Strikes, site: str, stranded: int, *first: str) -> list[Any]:
        """Only a command that has met a kill may stop, or the next one for a server that the reset has left in error."""
        forced, servers = stranded > 0, self.following()
        actions = 2 * len(servers) - stranded + (0 if forced else sum(s.running for s in servers))  # the fewest that the runs need
        strikes.plan(actions * 4 // 5)
        runs: dict[str, Any] = {}
        commands: Iterable[tuple[str, ...]] = [first]
        while not runs or not all(map(self.complete, runs.values())):
            due = len(strikes.due)
            for command in commands:
                runs |= runs_in(self.console.type(*command, codes=(0, FAILED, PARTLY), meanwhile=strikes.during)[1])
            stopped = [run for run in runs.values() if not self.complete(run)]
            expect(len(strikes.due) < due or all(map(self.to_halt, stopped)), f"a run has stopped without a kill:\n{self.lab.log('typed')[-3000:]}")
            for run in stopped:
                self.mend(run, site)
            commands = map(self.resuming, stopped)
        expect(not strikes.due, "the run has ended before the last kill")
        return list(runs.values())

    def resuming(self, run: Any) -> tuple[str, ...]:
        """Returns the command for a run that had stopped. The retry of another may just have continued it."""
        stopped = self.console.get(f"/v1/runs/{run['id']}")["state"] == "stopped"
        return ("history", "runs", "retry", run["id"], "--wait") if stopped else ("history", "runs", "watch", run["id"])

    def to_halt(self, run: Any) -> set[str]:
        return {s["id"] for s in run["servers"] if "openstack server stop" in s["problem"]} & (self.reset - self.halted)

    def halt(self, server: str) -> None:
        self.console.admin.must("nova", "POST", f"/servers/{server}/action", {"os-stop": None})
        until(f"server {server} is off", lambda: self.fleet.shown()[server]["status"] == "SHUTOFF")
        self.halted.add(server)

    def mend(self, run: Any, site: str) -> None:
        """Expects that a stopped run tells the truth about each server, and does what it advises."""
        followed = {s["id"] for s in run["servers"] if s["state"] == "followed"}
        self.fleet.work_at(site, [s for s in self.fleet.servers if s.id in followed], time.monotonic())
        for broken in self.to_halt(run):
            self.halt(broken)
        for server in run["servers"]:
            if server["state"] not in (("followed",) if run["failover"] else ("waiting", "stopped")):
                line = f"{server['name']}: {server['state']}, {server['problem']}"
                expect(server["problem"] and line in self.lab.log("typed"), f"a server is left in silence: {server}")
                say(line)
            if "set --state error" in server["problem"]:
                self.console.admin.must("nova", "POST", f"/servers/{server['id']}/action", {"os-resetState": {"state": "error"}})
                self.reset.add(server["id"])
