"""The operator of one cluster: types commands, loses a site with compute hosts, and brings both back."""
import json
import subprocess
from collections.abc import Callable
from collections import Counter
from typing import Any

import nodes
from lab import PATIENCE, expect, say, until
from user import User

REFUSED = 3  # exit code of a command that has changed nothing
DETECTION_TIMEOUT = 60  # seconds; a policy's default
Process = subprocess.Popen[bytes]


class Console:
    def __init__(self, admin: User, backend: nodes.Backend) -> None:
        self.lab, self.admin, self.backend, self.name = admin.lab, admin, backend, f"lab@{backend.name}"

    def get(self, path: str) -> Any:
        """Asks the nodes through the load balancer, until they have a leader."""
        answer: Any = until(path, lambda: self.admin.ask("lockstep", "GET", path))
        return answer.json()

    def cluster(self) -> Any:
        return self.get(f"/v1/clusters/{self.name}")

    def type(self, *args: str, codes: tuple[int, ...] = (0,), meanwhile: Callable[[Process], None] = lambda _: None) -> tuple[int, Any]:
        """Returns the exit code and the answer. It asks again if a refusal says so: a busy Ceph can miss a preflight."""
        def accepted() -> tuple[int, Any] | None:
            say("lockstep " + " ".join(args))
            process = self.lab.spawn("typed", "sh", "-c", 'exec "$0" "$@" -o json >answer.json', self.lab.programs / "lockstep", *args, env=env)
            meanwhile(process)
            code, printed = process.wait(), self.lab.log("typed")
            if code == REFUSED and "ask again" in printed.splitlines()[-1]:
                return None
            answer = (self.lab.dir / "answer.json").read_text()
            expect(code in codes, f"the exit code is {code}:\n{printed[-3000:]}\n{answer[:3000]}")
            return code, json.loads(answer or "null")

        env = self.environment()
        return until("the sites to answer", accepted)

    def environment(self) -> dict[str, str]:
        return {"LOCKSTEP_TOKEN": self.admin.token, "LOCKSTEP_ADDR": ",".join(map(self.lab.url, nodes.NAMES))}

    def fail_back_guided(self) -> str:
        """Accepts every step of the guided failback, which must complete. Returns what it has printed."""
        args = "failback", self.name, "--guided", "--yes", "--discard-unreplicated"
        say("lockstep " + " ".join(args))
        code = self.lab.spawn("guided", self.lab.programs / "lockstep", *args, env=self.environment()).wait()
        printed = self.lab.log("guided")
        expect(code == 0, f"the exit code is {code}:\n{printed[-3000:]}")
        return printed

    def records(self, run: Any) -> dict[str, Any]:
        """Returns what a run says about each instance, by id."""
        return {server["id"]: server for server in self.get(f"/v1/runs/{run['id']}")["servers"]}

    def ready(self, site: str) -> None:
        until(f"{site} to be shown as ready", lambda: any(
            target["backend_id"] == site and target["healthy"] for target in self.cluster()["replication"]), 2 * PATIENCE)

    def choose_newest_writes(self) -> None:
        """For a story that expects each disk to keep all that has arrived. Otherwise the disks return to a recovery point."""
        self.type("points", "set", self.name, "--recovery", "newest")

    def await_policy(self, *states: str) -> Any:
        """Returns the first auto-failover policy once it has one of the states."""
        seen: set[str] = set()

        def reached() -> Any:
            found = self.get("/v1/auto")["policies"][0]
            if found["state"] in states:
                return found
            if (line := f"the policy is {found['state']} {found.get('why', '')}") not in seen:
                seen.add(line)
                say(line)
            return None

        return until(f"the policy to be {states[0]}", reached, PATIENCE + DETECTION_TIMEOUT)

    def lose(self, *hosts: str) -> None:
        """Kills the primary site, and compute hosts with their guests. Nova is not told."""
        for host in hosts:
            say(f"kill -9 of {host}")
            self.lab.kill(host)
        self.backend.control("kill", "default")

    def repair(self, *hosts: str) -> None:
        """Brings back what was lost, and waits until the primary site follows."""
        for host in hosts:
            self.revive(host)
        self.backend.control("start", "default")
        if isinstance(self.backend, nodes.Ceph):  # the file driver resumes by itself
            until("the old site to be closed", lambda: [old["state"] for old in self.cluster()["old_sites"]] == ["closed"])
            self.type("reprotect", self.name, "default", "--yes", "--wait")
        for host in hosts:
            self.admit(host)
        self.ready("default")

    def revive(self, host: str) -> None:
        """Each start of a host closes one evacuation of each server. An API that has died in the call may have left another."""
        def starts_owed() -> int:
            records = self.admin.get("nova", f"/os-migrations?migration_type=evacuation&source_compute={host}")["migrations"]
            return max(Counter(r["instance_uuid"] for r in records if r["status"] in ("accepted", "pre-migrating", "done")).values(), default=0)

        while (owed := starts_owed()) > 1:
            self.lab.revive(host)
            self.lab.wait(f"{host} to close an evacuation", lambda: starts_owed() < owed)
            say(f"{host} starts again, for a server with {owed} evacuations")
            self.lab.kill(host)
        self.lab.revive(host)

    def admit(self, host: str) -> None:
        """Waits until Nova uses a revived host. Nova refuses until that host has cleaned up after its evacuations.

        The state alone is not enough. For a minute, Nova calls a host up by its last heartbeat before the loss. It then
        calls the host down until the first new heartbeat, which comes 5 s after the clean-up, and a failback is refused."""
        def service() -> Any:
            return self.admin.get("nova", f"/os-services?host={host}")["services"][0]

        path = f"/os-services/{service()['id']}"
        self.lab.wait(f"{host} to clean up", lambda: self.admin.ask("nova", "PUT", path, {"forced_down": False}).ok)
        admitted_at = service()["updated_at"]
        self.lab.wait(f"{host} to send a heartbeat", lambda: service()["updated_at"] > admitted_at)
        self.lab.wait(f"{host} to be up", lambda: service()["state"] == "up")
