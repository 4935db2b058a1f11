"""Three nodes with default timing, their broker, and what it has got from them."""
import contextlib
import datetime
from pathlib import Path

from deployment import BACKEND, CLUSTER, Deployment, Node, Record, free_ports, wait
from judges import Broker, Ceilometer


class Cloud:
    def __init__(self, stack: contextlib.ExitStack, directory: Path) -> None:
        self.stack, self.directory = stack, directory
        self.ports = stack.enter_context(free_ports(6))  # of the broker, of one that is down, and of Cinder
        self.broker = Broker(directory / "broker", self.ports[0])
        stack.callback(self.broker.kill)
        self.broker.start()
        self.broker.await_serving()
        self.ceilometer = Ceilometer(directory, self.broker)
        stack.callback(self.ceilometer.kill)
        self.messages: list[Record] = []
        self.toured: dict[str, list[Record]] = {}  # the messages of each step of the tour
        self.names: dict[str, str] = {}  # of its records
        sites = {site: directory / site for site in ("default", "site-b")}
        for site in sites.values():
            site.mkdir()
        (vault := directory / "vault").mkdir()
        backend = {"name": BACKEND, "cluster": CLUSTER, "driver": "file", "options": {"sites": {name: str(path) for name, path in sites.items()}}}
        self.period_end = (datetime.datetime.utcnow() + datetime.timedelta(minutes=3)).replace(second=0, microsecond=0)
        self.deployment = stack.enter_context(Deployment(directory, {f"node{n}": backend for n in (1, 2, 3)}, notifications={
            "brokers": [f"127.0.0.1:{self.ports[4]}", self.broker.secure], "tls": True, "ca": str(self.broker.ca),
            "username": "lab", "password_file": str(self.broker.password_file), "topics": ["notifications", "raw"], "durable": True,
            "audit_period": f"hour@{self.period_end.minute}"}, volume_backups={"stores": [{"name": "vault", "directory": str(vault)}]}))
        self.deployment.await_serving()
        self.leader().call("PUT", "/v3/os-quota-class-sets/default", {"quota_class_set": {"volumes": -1, "gigabytes": -1}})

    def leader(self) -> Node:
        return wait("a node leads", lambda: next((node for node in self.deployment.members() if node.call("GET", "/v1/status")["leading"]), None))

    def outbox(self) -> Record:
        return self.leader().call("GET", "/v1/status")["notifications"]

    def news(self) -> list[Record]:
        """Wait until the outbox is empty, and return the messages that have come since the last call."""
        wait("the outbox is empty", lambda: self.outbox()["waiting"] == 0)
        news = self.broker.take("raw")
        self.messages += news
        return news

    def samples(self, meter: str) -> list[Record]:
        """Start Ceilometer only now, so that the first messages must wait for their consumer."""
        if not self.ceilometer.process:
            self.ceilometer.start()
        return [sample for sample in self.ceilometer.samples() if sample["name"] == meter]
