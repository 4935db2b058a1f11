"""What a dry run and a drill must know about the real Neutron and Glance, and how an instance with a vTPM gets its volumes back."""
from console import REFUSED
from lab import PATIENCE, expect, say, until
from nodes import TARGET
from stack_cloud import SHELL_PORT, Cloud, create
from stack_hosts import COMPUTE_HOSTS, HOME, NETWORK_NODE
from stack_instance import BOOT_PATIENCE, LOCAL_ROOT, VOLUME, Instance, Kind
from stack_moves import Forecast
from tenant import disk
from user import User

PLANNED = TARGET, "--mode", "planned"


def check_all(cloud: Cloud, instances: dict[str, Instance]) -> None:
    every = list(instances.values())
    check_image_with_tpm(cloud, every)
    check_routed_segment(cloud, every, instances["spare"])
    for instance in every:
        instance.await_replicas(TARGET)
    check_drill(cloud, instances["db"])
    check_dead_agent(cloud, every)


def add_tpm_image(cloud: Cloud) -> None:
    """The image does not boot, which saves time."""
    if "tpm" not in cloud.images:
        cloud.images["tpm"] = cloud.admin.image(bytes(1 << 20), hw_tpm_version="2.0")


def check_image_with_tpm(cloud: Cloud, instances: list[Instance]) -> None:
    add_tpm_image(cloud)
    instance = Instance(cloud, "tpm", Kind((LOCAL_ROOT, VOLUME), image="tpm"))
    instance.await_status("ACTIVE")
    Forecast(cloud, instances, *PLANNED).expect_problems(tpm=["vtpm"])
    instance.delete()
    say("ok   the dry run knows the vTPM of an image")


def check_routed_segment(cloud: Cloud, instances: list[Instance], stopped: Instance) -> None:
    """Only the host at the primary site reaches the segment."""
    def published() -> bool:
        return any(segment in a["name"] and a["hosts"] for a in cloud.admin.get("nova", "/os-aggregates")["aggregates"])

    provider = {"provider:network_type": "flat", "provider:physical_network": COMPUTE_HOSTS[HOME]}
    network = create(cloud.admin, "neutron", "network", name="routed", shared=True, **provider)
    segment = cloud.admin.get("neutron", f"/segments?network_id={network}")["segments"][0]["id"]
    create(cloud.admin, "neutron", "subnet", network_id=network, segment_id=segment, ip_version=4, cidr="10.80.0.0/24", enable_dhcp=False)
    until("Neutron to publish the segment", published)

    path = f"/servers/{stopped.id}/os-interface"
    port = cloud.tenant.must("nova", "POST", path, {"interfaceAttachment": {"net_id": network}})["interfaceAttachment"]["port_id"]
    Forecast(cloud, instances, *PLANNED).expect_problems(**{stopped.name: ["segment"]})
    cloud.tenant.must("nova", "DELETE", f"{path}/{port}")
    until("the port to go", lambda: cloud.admin.ask("neutron", "GET", f"/ports/{port}").status_code == 404)
    say("ok   the dry run knows that a routed segment ends at its site")


def check_drill(cloud: Cloud, original: Instance) -> None:
    """The test instance must have the data of the original, and answer on its network."""
    service = User(cloud.lab, "services", "service")
    network = create(service, "neutron", "network", name="test")
    create(service, "neutron", "subnet", network_id=network, ip_version=4, cidr="10.81.0.0/24")
    cloud.console.ready(TARGET)
    flags = "--boot", original.name, "--boot-network", network, "--boot-expect", "guest is ready", "--boot-timeout", f"{BOOT_PATIENCE}s"
    _, run = cloud.console.type("drill", cloud.console.name, "--sample", "1", *flags, "--keep", "1h", "--yes", "--wait")

    twin, = run["drill"]["twins"]
    port, = cloud.admin.get("neutron", f"/ports?device_id={twin['id']}")["ports"]
    connect = f"ip netns exec qdhcp-{network} busybox nc -w 5 {port['fixed_ips'][0]['ip_address']} {SHELL_PORT}"
    printed = until("the test instance to answer", lambda: cloud.hosts.run(NETWORK_NODE, f"echo 'records; exit' | {connect} || :"))
    expect(twin["host"] == COMPUTE_HOSTS[TARGET] and original.records["vda"][-1] in printed, f"the test instance {twin} has {printed}")

    cloud.console.type("drills", "cancel", run["id"], "--yes")
    until("the drill to end", lambda: cloud.console.get(f"/v1/runs/{run['id']}")["state"] != "running")
    expect(not cloud.admin.get("neutron", f"/ports?device_id={twin['id']}")["ports"], "the drill has left a port")
    say("ok   a test instance has the data of its original, and answers on the test network")


def check_dead_agent(cloud: Cloud, instances: list[Instance]) -> None:
    def agent_is_alive() -> bool:
        return cloud.admin.get("neutron", f"/agents?host={host}")["agents"][0]["alive"]

    host = COMPUTE_HOSTS[TARGET]
    cloud.hosts.run(host, 'kill -STOP "$(cat /run/agent.pid)"')
    until("Neutron to miss the agent", lambda: not agent_is_alive())
    forecast = Forecast(cloud, instances, *PLANNED)
    forecast.expect_problems(**{instance.name: ["no_network"] for instance in instances})
    cloud.console.type("failover", cloud.console.name, *PLANNED, "--servers", "--yes", "--wait", codes=(REFUSED,))
    forecast.expect_untouched(*instances)
    cloud.hosts.run(host, 'kill -CONT "$(cat /run/agent.pid)"')
    until("the agent to return", agent_is_alive)
    say("ok   a planned failover to a host without Neutron's agent has stopped nothing")


class WithTPM:
    """An instance on a volume, which Nova cannot evacuate. It is marked to release that volume if its host is lost."""

    def __init__(self, cloud: Cloud) -> None:
        self.cloud = cloud
        add_tpm_image(cloud)
        self.instance = Instance(cloud, "tpm", Kind((VOLUME,), image="tpm"))
        self.instance.await_status("ACTIVE")
        self.instance.mark_local_disk("delete-instance")
        self.volume = self.instance.volumes["vda"]
        until("the replica of the instance with a vTPM", lambda: cloud.ceph.replicated(self.volume), 2 * PATIENCE)

    def create_again(self) -> None:
        """Follows the manual after a site loss."""
        old = self.instance.id
        expect(self.cloud.admin.ask("nova", "GET", f"/servers/{old}").status_code == 404, "the instance with a vTPM is not deleted")
        self.instance.id = create(self.cloud.tenant, "nova", "server", name="tpm", flavorRef="plain", networks=[{"port": self.instance.port}],
                                  block_device_mapping_v2=[disk(self.volume, 0)])
        self.instance.await_status("ACTIVE")
        expect(self.instance.host() == COMPUTE_HOSTS[TARGET], f"the new instance is on {self.instance.host()}")
        self.instance.delete()
        say("ok   a new instance has taken over the volume and the port of the one with a vTPM")
