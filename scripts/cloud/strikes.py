"""Kills the leader, the member that runs a step, and Nova's API during one run."""
import random
import time
from collections.abc import Callable
from typing import Any

from console import Console, Process
from lab import PATIENCE, expect, say, until
from user import answers


class Strikes:
    def __init__(self, console: Console, seed: int, servers: int) -> None:
        self.console, self.lab, self.random, self.servers = console, console.lab, random.Random(seed), servers

    def during(self, command: Process) -> None:
        """A moment is a count of the run's requests to Nova and a short delay, so it lies within the run on any machine."""
        kills: list[Callable[[], None]] = [self.leader, self.member, self.nova]
        self.random.shuffle(kills)
        before, end = self.actions(), time.monotonic() + 5 * PATIENCE
        for kill, count in zip(kills, sorted(self.random.choices(range(1, self.servers * 3 // 2), k=len(kills)))):
            while self.actions() < before + count and command.poll() is None:
                expect(time.monotonic() < end, f"Nova has got fewer than {count} actions")
                time.sleep(0.1)
            if self.actions() == before:
                return  # the command was refused, which its caller judges
            time.sleep(self.random.random() / 2)
            expect(command.poll() is None, f"the run has ended before the kill of the {kill.__name__}")
            kill()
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
        """It stays dead until it has lost the step."""
        def running() -> list[Any]:
            return [s for s in self.console.cluster()["run"]["steps"] if s["state"] == "running" and s["executor"] and s["stage"] != "failover"]

        members = {member["host"]: member["node"] for member in self.console.cluster()["members"]}
        step = until("a step to run", running)[0]
        self.kill(members[step["executor"]], f"which runs the step {step['name']}")
        until("the member to lose its step", lambda: all(s["executor"] != step["executor"] for s in running()))
        self.revive(members[step["executor"]])

    def nova(self) -> None:
        self.kill("nova-api", "Nova's only API")
        self.lab.revive("nova-api")
