"""Seeded outages of the services that an evacuation needs."""
import os
import random
import signal
import time
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from lab import Lab, say

SHORTEST, LONGEST = 15, 180  # seconds of one outage
CONDUCTOR = "nova"  # the process also has the scheduler


def process_tree(pid: int) -> list[int]:
    """Returns a process and its descendants. Keystone and RabbitMQ run below shell scripts."""
    found = [pid]
    with suppress(FileNotFoundError, ProcessLookupError):
        for children in Path(f"/proc/{pid}/task").glob("*/children"):
            for child in children.read_text().split():
                found += process_tree(int(child))
    return found


@dataclass
class Outage:
    service: str
    restarts: bool  # otherwise it stalls
    in_evacuation: bool  # the delay counts from the first evacuation, and otherwise from the start of the test
    delay: float
    duration: float
    began: float | None = None
    ended: bool = False

    def advance(self, lab: Lab, reference: float) -> None:
        """Begins or ends the outage if that is due. Reference is the time from which the delay counts."""
        now = time.monotonic()
        if self.began is None and now >= reference + self.delay:
            self.began = now
            self.begin(lab)
        elif self.began is not None and not self.ended and now >= self.began + self.duration:
            self.ended = True
            self.end(lab)

    def begin(self, lab: Lab) -> None:
        say(f"{self.service} {'is killed' if self.restarts else 'stalls'} for {self.duration:.0f} s")
        self.send(lab, signal.SIGKILL if self.restarts else signal.SIGSTOP)
        if self.restarts:
            lab.kill(self.service)

    def end(self, lab: Lab) -> None:
        say(f"{self.service} {'starts' if self.restarts else 'continues'}")
        if not self.restarts:
            self.send(lab, signal.SIGCONT)
            return
        # The lab's guests die with their nova-compute, so it must start them again.
        command, env = lab.started[self.service]
        lab.start(self.service, *command, **env, OS_DEFAULT__RESUME_GUESTS_STATE_ON_HOST_BOOT="true")

    def send(self, lab: Lab, number: signal.Signals) -> None:
        for pid in process_tree(lab.running[self.service].pid):
            with suppress(ProcessLookupError):
                os.kill(pid, number)


def plan(seed: int, hosts: tuple[str, ...], window: float) -> list[Outage]:
    """Returns one outage for each service. Four begin within the window, and two while evacuations are under way."""
    dice = random.Random(seed)
    services = ["keystone", "placement", CONDUCTOR, "mariadb", "rabbitmq", dice.choice(hosts)]
    late = dice.sample(services, 2)
    return [Outage(service,
                   restarts=dice.random() < 0.5 and service != "keystone",  # a new Keystone would have no users
                   in_evacuation=service in late,
                   delay=dice.uniform(0, 2 if service in late else window),
                   duration=dice.uniform(SHORTEST, LONGEST)) for service in services]


def restart_crashed(lab: Lab, outages: list[Outage]) -> None:
    """Does what systemd would: a service may exit if it starts while another one is down."""
    for outage in outages:
        if outage.ended and lab.running[outage.service].poll() is not None:
            say(f"{outage.service} has exited, and starts again")
            lab.revive(outage.service)
