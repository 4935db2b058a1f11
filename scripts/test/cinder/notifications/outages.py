"""Failures in a stream of requests. None may lose a notification, or hold up a request."""
import collections
import contextlib
import datetime
import signal
import threading
import time
import urllib.request
from collections.abc import Iterator

from cloud import Cloud
from deployment import Node, Record, Refused, wait


class Stream:
    """Creates volumes through one node, and deletes every second one."""

    def __init__(self, node: Node) -> None:
        self.node, self.ending = node, threading.Event()
        self.created: list[str] = []
        self.deleted: list[str] = []
        self.failure: Exception | None = None

    def run(self) -> None:
        try:
            while not self.ending.is_set():
                with contextlib.suppress(Unanswered):
                    self.created.append(self.ask("POST", "/v3/volumes", {"volume": {"size": 1, "volume_type": "__DEFAULT__"}})["volume"]["id"])
                    if len(self.created) % 2 == 0:
                        self.node.await_volume(id := self.created[-2], "available")
                        self.ask("DELETE", f"/v3/volumes/{id}")
                        self.deleted.append(id)
        except Exception as error:
            self.failure = error

    def ask(self, method: str, path: str, body: Record | None = None) -> Record:
        try:
            return self.node.call(method, path, body)
        except Refused as error:
            if error.status != 503:
                raise
            raise Unanswered from error

    def goes_on(self) -> None:
        wanted = len(self.created) + 10
        wait("ten more volumes are created", lambda: self.failure or len(self.created) >= wanted, 60)
        assert not self.failure, self.failure


class Unanswered(Exception):
    """There was no leader."""


@contextlib.contextmanager
def requests(cloud: Cloud) -> Iterator[Stream]:
    """Run a stream, and check afterwards that the broker has all its events, in order."""
    leader = cloud.leader()
    stream = Stream(next(node for node in cloud.deployment.members() if node is not leader))
    thread = threading.Thread(target=stream.run, daemon=True)
    thread.start()
    try:
        stream.goes_on()
        yield stream
        stream.goes_on()
    finally:
        stream.ending.set()
    thread.join()
    for id in stream.created:
        stream.node.await_volume(id, None if id in stream.deleted else "available")
    cloud.news()
    told = collections.defaultdict(list)
    for message in distinct(cloud.messages):
        if message["event_type"].startswith(("volume.create", "volume.delete")):
            told[message["payload"]["volume_id"]].append(message["event_type"])
    for id in stream.created:
        wanted = ["volume.create.start", "volume.create.end"] + ["volume.delete.start", "volume.delete.end"] * (id in stream.deleted)
        assert told[id] == wanted, f"volume {id}: {told[id]}, want {wanted}"


def distinct(messages: list[Record]) -> list[Record]:
    """Drop repeats, which must equal the first message in every field."""
    first: dict[str, Record] = {}
    for message in messages:
        assert first.setdefault(message["_unique_id"], message) == message, f"{message} repeats {first[message['_unique_id']]}"
    return list(first.values())


def outcome(cloud: Cloud, stream: Stream) -> str:
    return f"{len(stream.created)} volumes, no loss, {len(cloud.messages) - len(distinct(cloud.messages))} repeats so far"


def failing(cloud: Cloud) -> bool:
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(cloud.leader().url + "/metrics", timeout=60) as answer:
        return b"\nlockstep_notifications_failing 1\n" in answer.read()


def audited(cloud: Cloud, sample: Record) -> bool:
    return datetime.datetime.fromisoformat(sample["timestamp"]).replace(tzinfo=None) == cloud.period_end


def leader_dies(cloud: Cloud) -> str:
    with requests(cloud) as stream:
        leader = cloud.leader()
        leader.kill()
        stream.goes_on()
        leader.start()
        cloud.deployment.await_serving()
    wanted = collections.Counter(2 * stream.created + 2 * stream.deleted)  # each start and each end

    def metered() -> collections.Counter[str]:
        return collections.Counter(one["resource_id"] for one in cloud.samples("volume.size") if one["resource_id"] in wanted and not audited(cloud, one))
    wait("Ceilometer has metered each event", lambda: metered() >= wanted)
    assert metered() == wanted, f"Ceilometer has metered repeats: {metered() - wanted}"
    cloud.ceilometer.kill()
    return outcome(cloud, stream)


def broker_hangs(cloud: Cloud) -> str:
    with requests(cloud) as stream:
        cloud.broker.signal(signal.SIGSTOP)
        stream.goes_on()
        wait("the leader gives the broker up", lambda: failing(cloud), 60)
        cloud.broker.signal(signal.SIGCONT)
    return outcome(cloud, stream)


def broker_lacks_memory(cloud: Cloud) -> str:
    with requests(cloud) as stream:
        cloud.broker.control("set_vm_memory_high_watermark", "0")
        wait("the leader says why", lambda: "blocks publishers: low on memory" in cloud.leader().log.read_text(), 60)
        stream.goes_on()
        cloud.broker.control("set_vm_memory_high_watermark", "0.4")
    return outcome(cloud, stream)


def broker_dies(cloud: Cloud) -> str:
    """The leader dies too, with notifications in its outbox."""
    with requests(cloud) as stream:
        cloud.broker.kill()
        stream.goes_on()
        leader = cloud.leader()
        leader.kill()
        stream.goes_on()
        leader.start()
        cloud.deployment.await_serving()
        wait("the new leader reports the failure", lambda: failing(cloud))
        assert cloud.outbox()["waiting"] >= 40, cloud.outbox()
        cloud.broker.start()
    return outcome(cloud, stream)


def queue_is_replaced(cloud: Cloud) -> str:
    """The new queue is not bound to the exchange, and has other properties than Lockstep would give it."""
    cloud.leader().create_type("before", {})
    cloud.news()
    with cloud.broker.connect() as connection:
        channel = connection.channel()
        channel.queue_delete("raw.info")
        channel.queue_declare("raw.info", durable=True, auto_delete=False, arguments={"x-max-length": 1_000_000})
    cloud.leader().create_type("after", {})
    told = [one["event_type"] for one in cloud.news() if one["event_type"].startswith("volume_type")]
    assert told == ["volume_type.create"], told
    return "no loss"


def audit(cloud: Cloud) -> str:
    """It reports each volume that was created before the period ended, once, even if it is deleted."""
    end = cloud.period_end
    wait("the period is reported", lambda: cloud.outbox().get("audited_until") == f"{end.isoformat()}Z")
    cloud.news()
    told = distinct(cloud.messages)
    created = {one["payload"]["volume_id"] for one in told if one["event_type"] == "volume.create.start" and one["timestamp"] < str(end)}
    exist = [one["payload"] for one in told if one["event_type"] == "volume.exists"]
    assert created, "this story needs another before it"
    assert sorted(one["volume_id"] for one in exist) == sorted(created), f"{len(exist)} volumes were reported, of {len(created)}"
    periods = {(one["audit_period_beginning"], one["audit_period_ending"]) for one in exist}
    assert periods == {(f"{end - datetime.timedelta(hours=1)}+00:00", f"{end}+00:00")}, periods
    wait("Ceilometer has metered them", lambda: created <= {one["resource_id"] for one in cloud.samples("volume.size") if audited(cloud, one)})
    return f"{len(exist)} volumes, {sum(one['status'] == 'deleted' for one in exist)} of them deleted"


def capacity(cloud: Cloud) -> str:
    pools = cloud.leader().call("GET", "/v3/scheduler-stats/get_pools?detail=true")["pools"]
    name, total = pools[0]["name"], pools[0]["capabilities"]["total_capacity_gb"]
    for meter, resource in ("pool.capacity", name), ("capacity", name.partition("#")[0]):
        sample = wait(f"Ceilometer has metered the {meter}", lambda: cloud.samples(f"volume.provider.{meter}.total"))[-1]
        assert (sample["resource_id"], sample["volume"]) == (resource, total), (sample, pools)
    return f"{name} has {total} GiB"


def failover_without_a_broker(cloud: Cloud) -> str:
    cloud.leader().create_volume(cloud.leader().create_type("mirrored", {"replication_enabled": "<is> True"}))
    cloud.news()
    cloud.broker.signal(signal.SIGSTOP)
    cloud.leader().create_type("waiting", {})
    began = time.monotonic()
    failover = cloud.leader().fail_over("site-b")
    took = time.monotonic() - began
    waiting = cloud.outbox()["waiting"]
    cloud.broker.signal(signal.SIGCONT)
    assert failover["phase"] == "done" and waiting == 1, (failover, waiting)
    return f"done in {took:.1f} s, without a notification"


STORIES = leader_dies, broker_hangs, broker_lacks_memory, broker_dies, queue_is_replaced, audit, capacity, failover_without_a_broker
