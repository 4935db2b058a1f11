"""A site and a compute host die, the servers follow, and later they return. What Lockstep says is compared with what the guests do."""
import json
import shutil
import time
from collections import Counter
from typing import Any

from console import Console
from fleet import Fleet
from lab import HERE, Lab, expect, say, until
from nodes import TARGET
from strikes import Strikes

STOPPED = 1, 4  # exit codes of a run that has stopped before and after the switch


def configure_steps(lab: Lab) -> None:
    program = shutil.copy(HERE / "etc/step", lab.dir)
    steps = [{"name": f"lab-{when}", "when": when, "exec": program} for when in ("before", "fence", "after")]
    lab.values["more_configuration"] = "steps: " + json.dumps(steps)


class Story:
    def __init__(self, console: Console, fleet: Fleet, strikes: Strikes | None = None) -> None:
        self.lab, self.console, self.fleet, self.strikes = console.lab, console, fleet, strikes
        self.reset: set[str] = set()  # servers whose task the operator has ended
        self.halted: set[str] = set()  # those of them that the operator then had to stop

    def disaster(self, fence: bool) -> str:
        """Returns the lost host. Either the fence step names it, or the operator."""
        host, stranded = self.fleet.choose_victim()
        self.fleet.await_replicas()
        self.console.ready(TARGET)
        (self.lab.dir / "powered-off").write_text(host + "\n" if fence else "")
        self.console.lose(host)
        run = self.switch(TARGET, stranded, "failover", self.console.name, TARGET, *([] if fence else ["--lost-host", host]))
        self.has_run(run, "fence", "after")
        if not self.strikes:
            ways = {s.id: "evacuate" if s.id in stranded else "shelve" if s.running and not s.local_root else "migrate" for s in self.fleet.servers}
            expect({s["id"]: s["way"] for s in run["servers"]} == ways, f"the ways are not {ways}: {run['servers']}")
            expect(len(set(ways.values())) == min(3, len(ways)), "so few servers do not take every way")
        say("ok   each disk has an unbroken prefix of what was acknowledged, and no server was evacuated twice")
        return host

    def fail_back(self) -> None:
        self.has_run(self.switch("default", set(), "failback", self.console.name), "before", "after")
        say("ok   the failback has lost no block")

    def nothing_is_left(self) -> None:
        before = [len(self.fleet.boots(volume)) for volume in self.fleet.volumes]
        _, run = self.console.type("servers", "follow", self.console.name, "--yes", "--wait")
        expect(all(s["state"] == "current" for s in run.get("servers", [])), f"a second run has found work: {run}")
        expect([len(self.fleet.boots(volume)) for volume in self.fleet.volumes] == before, "a second run has restarted a guest")
        say("ok   a second run touches no server")

    def has_run(self, run: Any, *stages: str) -> None:
        calls = map(json.loads, (self.lab.dir / "steps.jsonl").read_text().splitlines())
        ran = tuple(call["when"] for call in calls if call["run"] == run["id"])
        expect((tuple(dict.fromkeys(ran)) if self.strikes else ran) == stages, f"the operator's steps were {ran}, not {stages}")

    def switch(self, site: str, stranded: set[str], *command: str) -> Any:
        """Types the one command, and expects that all servers work at the site. Returns the run."""
        earlier, began = self.fleet.evacuations(self.reset), time.monotonic()
        command += "--servers", "--enable", "--yes", "--wait"
        run = self.under_kills(self.strikes, site, len(stranded), *command) if self.strikes else self.console.type(*command)[1]
        extra = self.fleet.evacuations(self.reset) - earlier - Counter(stranded)
        expect(not extra, f"these servers were evacuated twice, or from a host that lives: {list(extra)}")
        expect({s["id"] for s in run["servers"]} == {s.id for s in self.fleet.servers}, f"the run lists other servers: {run['servers']}")
        expect(run["state"] == "done" and all(s["state"] == "followed" for s in run["servers"]), f"the run is {run}")
        last = self.fleet.go_on_at(site)
        stale = self.console.get("/v1/attachments?stale=true")["attachments"]
        expect(not stale, f"attachments are stale: {stale}")
        expect(not self.console.cluster()["disabled"], "the cluster is disabled")
        ways = ", ".join(f"{count} by {way}" for way, count in sorted(Counter(s["way"] for s in run["servers"]).items()))
        say(f"ok   all servers are at {site} ({ways}); the last has written after {last - began:.0f} s")
        return run

    def under_kills(self, strikes: Strikes, site: str, stranded: int, *command: str) -> Any:
        """Only a command that has met a kill may stop, or the next one for a server that the reset has left in error."""
        forced, servers = site == TARGET, len(self.fleet.servers)
        actions = 2 * servers - stranded + (0 if forced else sum(s.running for s in self.fleet.servers))  # the fewest that the run needs
        strikes.plan(forced, actions * 4 // 5)
        while True:
            due = len(strikes.due)
            code, run = self.console.type(*command, codes=(0, *STOPPED), meanwhile=strikes.during)
            if code == 0:
                expect(not strikes.due, "the run has ended before the last kill")
                return run
            expect(len(strikes.due) < due or self.to_halt(run), f"the run has stopped without a kill:\n{self.lab.log('typed')[-3000:]}")
            self.mend(run, site)
            command = "run", "retry", run["id"], "--wait"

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
