"""Kills the leader, the member that runs a step, and Nova's API during runs."""
import random
import time
from collections.abc import Callable
from typing import Any

from console import Console, Process
from lab import say, until
from user import answers


class Strikes:
    def __init__(self, console: Console, seed: int, slow: str, nova: bool) -> None:
        """The slow server arrives only after the last kill, so that its run lasts until then."""
        self.console, self.lab, self.random, self.kills_nova = console, console.lab, random.Random(seed), nova
        self.delay = self.lab.dir / "guests" / f"{slow}.slow"
        self.due: list[tuple[int, Callable[[], None]]] = []

    def plan(self, span: int) -> None:
        """A moment is a count of actions at Nova, up to span, and a short delay, so it lies within the run on any machine."""
        kills: list[Callable[[], None]] = [self.leader]
        if self.kills_nova:
            kills.insert(self.random.randrange(2), self.nova)
        kills.append(self.member)  # last, since its successor may find all work done
        self.delay.touch()
        now = self.actions()
        self.due = list(zip(sorted(now + self.random.randint(1, span) for _ in kills), kills))

    def during(self, command: Process) -> None:
        """Leaves the remaining kills to the next command if the run stops."""
        while self.due and command.poll() is None:
            if self.actions() >= self.due[0][0]:
                time.sleep(self.random.random() / 2)
                self.due.pop(0)[1]()
            time.sleep(0.1)
        if not self.due:
            self.delay.unlink(missing_ok=True)
        self.lab.wait("Nova", lambda: answers(self.lab.url("nova")))

    def actions(self) -> int:
        return self.lab.log("requests").count(" POST /v2.1/servers/")

    def kill(self, name: str, role: str) -> None:
        say(f"kill -9 of {name}, {role}")
        self.lab.kill(name)

    def revive(self, node: str) -> None:
        self.lab.revive(node)
        self.lab.wait(node, lambda: answers(self.lab.url(node) + "/readyz"))

    def leader(self) -> None:
        node: str = until("a leader", lambda: self.console.get("/v1/status")["leader"])
        self.kill(node, "the leader")
        self.revive(node)

    def member(self) -> None:
        """It stays dead until it has lost the step. The run of either cluster may be the one that moves the servers."""
        def clusters() -> list[Any]:
            return [self.console.get(f"/v1/clusters/{name}") for name in names]

        def running() -> list[Any]:
            return [s for c in clusters() for s in c["run"]["steps"] if s["state"] == "running" and s["executor"] and s["stage"] != "failover"]

        names = [cluster["name"] for cluster in self.console.get("/v1/clusters")["clusters"]]
        members = {member["host"]: member["node"] for cluster in clusters() for member in cluster["members"]}
        step = until("a step to run", running)[0]
        self.kill(members[step["executor"]], f"which runs the step {step['name']}")
        until("the member to lose its step", lambda: all(s["executor"] != step["executor"] for s in running()))
        self.revive(members[step["executor"]])

    def nova(self) -> None:
        self.kill("nova-api", "Nova's only API")
        self.lab.revive("nova-api")
