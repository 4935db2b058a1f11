"""Every kind of server leaves a whole site, and comes home. The forecast for each is compared with what Nova and the guests then show."""
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from console import REFUSED
from fleet import HOST, Fleet, Server
from lab import expect, say, until
from nodes import TARGET
from sites import HOME, HOSTS, ZONES, Sites
from story_follow import PARTLY, Story

CRAMPED, ROOMY = (4, 0), (20, 20)  # servers that the hosts of the target can take
# The obstacles, by the name of the server:
LOCAL = {"local": "local_disk"}
ON_LOST_HOSTS = LOCAL | dict.fromkeys(("together1", "together2"), "affinity")
WHEN_CRAMPED = {"apart2": "anti_affinity"} | dict.fromkeys(("plain", "imaged", "stopped-pinned"), "no_room")
PLANNED = "failover", "--site", HOME, "--mode", "planned"


class SiteStory(Story):
    def __init__(self, sites: Sites) -> None:
        (a, b), (one, two), zone = sites.backends, HOSTS[HOME], ZONES[HOME]
        super().__init__(sites.consoles[0], Fleet(sites.lab, a))
        self.sites, self.apart, self.together = sites, self.group("anti-affinity"), self.group("affinity")
        self.fleet.add([  # when room is short, each cluster has a server that must yield to one of the other
            Server("local", one, [b], local_root=True, priority=10),
            Server("apart1", one, [a], group=self.apart, priority=9),
            Server("apart2", two, [b], group=self.apart, priority=8),
            Server("pinned", one, [b], zone=zone, priority=6),
            Server("stopped", two, [b], running=False, priority=5),
            Server("stopped-pinned", one, [a], running=False, zone=zone, priority=4),
            Server("imaged", two, [b], image_ref=True),
            Server("plain", one, [a]),
            Server("together1", two, [a], group=self.together),
            Server("together2", two, [b], group=self.together),
            Server("two-clusters", one, [a, b], priority=7),
        ])
        self.have_first_pins()

    def group(self, policy: str) -> str:
        return self.fleet.tenant.admin.must("nova", "POST", "/os-server-groups", {"server_group": {"name": policy, "policy": policy}})["server_group"]["id"]

    def refused_without_room(self) -> None:
        self.sites.set_room(*CRAMPED)
        self.protected(TARGET)
        before = self.actions(self.fleet.servers)
        _, answer = self.console.type(*PLANNED, "--instances", "--yes", "--wait", codes=(REFUSED,))
        expect(all(move["result"] == "refused" and "cannot be recovered" in move["why"] for move in answer["clusters"]), f"the answer is {answer}")
        expect(self.actions(self.fleet.servers) == before, "a refused failover has touched a server")
        self.sites.set_room(*ROOMY)
        say("ok   a planned failover to a site that is too small is refused")

    def empty_site(self) -> None:
        self.planned(HOME, TARGET, *PLANNED)

    def fail_back(self) -> None:
        self.planned(TARGET, HOME, "failback", "--site", TARGET)
        self.have_first_pins()
        say("ok   each server has its first pin")

    def protected(self, site: str) -> None:
        if site == TARGET:
            until("the first copies", lambda: all(backend.replicated(volume) for volume, backend in self.fleet.backend_of.items()))
        self.sites.ready(site)

    def planned(self, old: str, new: str, *command: str) -> None:
        self.protected(new)
        _, answer = self.console.type(*command, "--instances", "--dry-run")
        with self.as_forecast(new, [move["plan"]["servers"] for move in answer["clusters"]], {}):
            self.switch(new, set(), *command)
        until(f"Placement to show {old} as empty", lambda: self.sites.used(old) == 0)
        say(f"ok   {old} is empty, and no block is lost")

    def lose_site(self, fence: bool, cramped: bool) -> None:
        """Either the fence step says that the hosts are off, or the operator. The forecast is taken while they still run."""
        self.sites.set_room(*(CRAMPED if cramped else ROOMY))
        self.fleet.await_replicas()
        self.sites.ready(TARGET)
        (self.lab.dir / "powered-off").write_text("".join(host + "\n" for host in HOSTS[HOME] if fence))
        plans = [console.type("instances", "list", console.name, TARGET)[1] for console in self.sites.consoles]
        with self.as_forecast(TARGET, plans, ON_LOST_HOSTS | (WHEN_CRAMPED if cramped else {})):
            self.sites.lose()
            runs = self.switch(TARGET, {s.id for s in self.following()}, "failover", "--site", HOME, *([] if fence else ["--hosts-off"]))
        self.move_the_rest(runs)

    def move_the_rest(self, runs: list[Any]) -> None:
        """Removes the obstacles, and retries. The server with a local disk waits for its host."""
        self.sites.set_room(*ROOMY)
        self.fleet.tenant.admin.must("nova", "DELETE", f"/os-server-groups/{self.together}")
        self.together, waiting, began = "", self.blocked, time.monotonic()
        self.block(LOCAL)
        with self.moving(TARGET, waiting - self.blocked):
            runs = [self.console.type("history", "runs", "retry", run["id"], "--wait", codes=(0, PARTLY))[1] for run in runs]
            self.have_followed(TARGET, runs, began)
        for run in runs:
            if run["state"] != "done":
                self.console.type("history", "runs", "cancel", run["id"], "--yes")

    def block(self, obstacles: dict[str, str]) -> None:
        self.blocked = {server.id for server in self.fleet.servers if server.name in obstacles}

    @contextmanager
    def as_forecast(self, site: str, plans: list[Any], obstacles: dict[str, str]) -> Iterator[None]:
        """Expects that the plans name just these obstacles, and that they come true. After a kill, a server may get another host."""
        verdicts = [verdict for plan in plans for verdict in plan["servers"]]
        expect({v["id"] for v in verdicts} == {s.id for s in self.fleet.servers}, f"the forecast lists other servers: {verdicts}")
        for v in verdicts:
            code, codes = obstacles.get(v["name"]), [note["code"] for note in v.get("obstacles", [])]
            expect(v["outlook"] == "blocked" and code in codes if code else v["outlook"] == "follows", f"the forecast is not {code or 'follows'}: {v}")
        self.block(obstacles)
        with self.moving(site, {server.id for server in self.following()}):
            yield
        shown = self.fleet.shown()
        astray = [(v["name"], v.get("new_host"), shown[v["id"]][HOST]) for v in verdicts
                  if v["outlook"] == "follows" and v.get("new_host") != shown[v["id"]][HOST]]
        expect(self.strikes or not astray, f"the forecast host and the real one differ: {astray}")
        say("ok   the forecast has come true for each server")

    @contextmanager
    def moving(self, site: str, ids: set[str]) -> Iterator[None]:
        """Expects that these servers move to the site once, and that Nova gets no action for the others. A kill may cause another attempt."""
        movers, others = [s for s in self.fleet.servers if s.id in ids], [s for s in self.fleet.servers if s.id not in ids]
        counts, actions = [self.starts(server) for server in movers], self.actions(others)
        yield
        expect(self.actions(others) == actions, f"a server that should stay was touched: {actions} became {self.actions(others)}")
        shown = self.fleet.shown()
        for server, before in zip(movers, counts):
            place = shown[server.id][HOST], shown[server.id]["OS-EXT-AZ:availability_zone"]
            expect(place[0] in HOSTS[site] and place[1] == ZONES[site], f"{server.name} is at {place}")
            arrivals, boots = (new - old for new, old in zip(self.starts(server), before))
            expect(self.strikes or arrivals == 1 and boots <= 1, f"{server.name} has moved {arrivals} times, and booted {boots} times")
        for group, count in (self.apart, 2), (self.together, 1):
            hosts = {s.name: shown[s.id][HOST] for s in self.fleet.servers if s.group == group}
            expect(not group or len(set(hosts.values())) == count, f"the policy of a group is broken: {hosts}")
        until(f"Placement to count each server at {site} once", lambda: self.sites.used(site) == len(self.following()))
        self.sites.stayed_apart()

    def starts(self, server: Server) -> tuple[int, int]:
        """Returns how often it has arrived at a host, and how often its guest has booted."""
        return self.fleet.tenant.guest(server.id)["arrivals"], len(self.fleet.boots(server.volumes[0]))

    def actions(self, servers: list[Server]) -> dict[str, list[str]]:
        return {s.name: [a["action"] for a in self.sites.admin.get("nova", f"/servers/{s.id}/os-instance-actions")["instanceActions"]] for s in servers}

    def have_first_pins(self) -> None:
        pins = self.sites.pins()
        wrong = {s.name: pins[s.id] for s in self.fleet.servers if pins[s.id] != (s.zone if self.sites.cross_az_attach else ZONES[HOME])}
        expect(not wrong, f"these servers have other pins than they were created with: {wrong}")
