"""What a dry run and a drill must know about the real Neutron, Placement and Glance, and how an instance with a vTPM gets its volumes back."""
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from console import REFUSED
from lab import PATIENCE, expect, say, until
from nodes import TARGET
from stack_cloud import AGGREGATES, SHELL_PORT, Cloud, create
from stack_gateway import Gateway
from stack_hosts import COMPUTE_HOSTS, HOME, NETWORK_NODE
from stack_instance import BOOT_PATIENCE, LOCAL_ROOT, VOLUME, Instance, Kind
from stack_moves import Forecast
from tenant import disk
from user import User

PLANNED = TARGET, "--mode", "planned"
TARGET_HOST = COMPUTE_HOSTS[TARGET]


def add_tpm_image(cloud: Cloud) -> None:
    """The image does not boot, which saves time."""
    if "tpm" not in cloud.images:
        cloud.images["tpm"] = cloud.admin.image(bytes(1 << 20), hw_tpm_version="2.0")


@contextmanager
def probe(user: User, cloud: Cloud, network: str) -> Iterator[None]:
    """Plugs the namespace "probe" of the network node into a network."""
    id = create(user, "neutron", "port", network_id=network, port_security_enabled=False, **{"binding:host_id": NETWORK_NODE})
    port = user.get("neutron", f"/ports/{id}")["port"]
    cloud.hosts.run(NETWORK_NODE, f"""set -e
        ip netns add probe
        ip link add probe up type veth peer name eth0 netns probe address {port['mac_address']}
        ip -n probe address add {port['fixed_ips'][0]['ip_address']}/24 dev eth0
        ip -n probe link set eth0 mtu 1442 up
        ovs-vsctl add-port br-int probe -- set interface probe external_ids:iface-id={id}""")
    try:
        yield
    finally:
        cloud.hosts.run(NETWORK_NODE, "ovs-vsctl del-port probe && ip link delete probe && ip netns delete probe")
        user.must("neutron", "DELETE", f"/ports/{id}")


class Predictions:
    def __init__(self, cloud: Cloud, instances: dict[str, Instance]) -> None:
        self.cloud = cloud
        self.instances = instances

    def steps(self) -> list[Callable[[], None]]:
        return [self.check_image_with_tpm, self.check_routed_segment, self.check_drill, self.check_dead_agent, self.check_missing_chassis,
                self.check_placement, self.check_gateway_chassis]

    def forecast(self, *warnings: str) -> Forecast:
        return Forecast(self.cloud, list(self.instances.values()), *PLANNED, warnings=warnings)

    def check_image_with_tpm(self) -> None:
        add_tpm_image(self.cloud)
        instance = Instance(self.cloud, "tpm", Kind((LOCAL_ROOT, VOLUME), image="tpm"))
        instance.await_status("ACTIVE")
        self.forecast().expect_problems(tpm=["vtpm"])
        instance.delete()
        say("ok   the dry run knows the vTPM of an image")

    def check_routed_segment(self) -> None:
        """Only the host at the primary site reaches the segment."""
        def published() -> bool:
            return any(segment in a["name"] and a["hosts"] for a in cloud.admin.get("nova", "/os-aggregates")["aggregates"])

        cloud = self.cloud
        stopped = self.instances["spare"]
        provider = {"provider:network_type": "flat", "provider:physical_network": COMPUTE_HOSTS[HOME]}
        network = create(cloud.admin, "neutron", "network", name="routed", shared=True, **provider)
        segment = cloud.admin.get("neutron", f"/segments?network_id={network}")["segments"][0]["id"]
        create(cloud.admin, "neutron", "subnet", network_id=network, segment_id=segment, ip_version=4, cidr="10.80.0.0/24", enable_dhcp=False)
        until("Neutron to publish the segment", published)

        path = f"/servers/{stopped.id}/os-interface"
        port = cloud.tenant.must("nova", "POST", path, {"interfaceAttachment": {"net_id": network}})["interfaceAttachment"]["port_id"]
        self.forecast().expect_problems(**{stopped.name: ["segment"]})
        cloud.tenant.must("nova", "DELETE", f"{path}/{port}")
        until("the port to go", lambda: cloud.admin.ask("neutron", "GET", f"/ports/{port}").status_code == 404)
        say("ok   the dry run knows that a routed segment ends at its site")

    def check_drill(self) -> None:
        """Each test instance must have the data of its original, and answer on its network."""
        cloud = self.cloud
        originals = [self.instances["db"], self.instances["uefi"]]
        service = User(cloud.lab, "services", "service")
        network = create(service, "neutron", "network", name="test")
        create(service, "neutron", "subnet", network_id=network, ip_version=4, cidr="10.81.0.0/24")
        for instance in self.instances.values():
            instance.await_replicas(TARGET)
        cloud.console.ready(TARGET)

        flags = [word for original in originals for word in ("--boot", original.name)]
        flags += "--boot-network", network, "--boot-expect", "guest is ready", "--boot-timeout", f"{BOOT_PATIENCE}s"
        _, run = cloud.console.type("drill", cloud.console.name, "--sample", "1", *flags, "--keep", "1h", "--yes", "--wait")
        twins = run["drill"]["twins"]
        expect([twin["host"] for twin in twins] == [TARGET_HOST] * len(originals), f"the test instances are {twins}")
        with probe(service, cloud, network):
            words = [self.read_twin(twin["id"]).split() for twin in twins]
        groups = service.get("neutron", f"/security-groups?name=lockstep-drill-{network}")["security_groups"]
        expect(len(groups) == 1, f"the drill has the security groups {groups}")
        for original in originals:
            expect(any(original.records["vda"][-1] in each for each in words), f"no test instance has the data of {original.name}: {words}")

        cloud.console.type("history", "drills", "cancel", run["id"], "--yes")
        until("the drill to end", lambda: cloud.console.get(f"/v1/runs/{run['id']}")["state"] != "running")
        for twin in twins:
            expect(not cloud.admin.get("neutron", f"/ports?device_id={twin['id']}")["ports"], "the drill has left a port")
        say("ok   the test instances have the data of their originals, and answer on the test network")

    def read_twin(self, server: str) -> str:
        port, = self.cloud.admin.get("neutron", f"/ports?device_id={server}")["ports"]
        connect = f"ip netns exec probe busybox nc -w 5 {port['fixed_ips'][0]['ip_address']} {SHELL_PORT}"
        return until("a test instance to answer", lambda: self.cloud.hosts.run(NETWORK_NODE, f"echo 'records; exit' | {connect} || :"))

    def agent_is_alive(self) -> bool:
        return any(agent["alive"] for agent in self.cloud.admin.get("neutron", f"/agents?host={TARGET_HOST}")["agents"])

    def expect_refusal(self, code: str, warning: str) -> None:
        console = self.cloud.console
        forecast = self.forecast(warning)
        forecast.expect_problems(**{name: [code] for name in self.instances})
        console.type("failover", console.name, *PLANNED, "--instances", "--yes", "--wait", codes=(REFUSED,))
        forecast.expect_untouched(*self.instances.values())

    def check_dead_agent(self) -> None:
        self.cloud.hosts.run(TARGET_HOST, 'kill -STOP "$(cat /run/ovn-controller.pid)"')
        until("Neutron to miss the agent", lambda: not self.agent_is_alive())
        self.expect_refusal("no_network", "no_agent")
        self.cloud.hosts.run(TARGET_HOST, 'kill -CONT "$(cat /run/ovn-controller.pid)"')
        until("the agent to return", self.agent_is_alive)
        say("ok   a planned failover to a host whose ovn-controller hangs has stopped nothing")

    def check_missing_chassis(self) -> None:
        """When ovn-controller ends in order, it removes its chassis. Neutron lists a dead agent until that is deleted, or Neutron restarts."""
        self.cloud.hosts.run(TARGET_HOST, "ovn-appctl --target /run/ovn/ovn-controller.*.ctl exit")
        until("Neutron to miss the agent", lambda: not self.agent_is_alive())
        self.cloud.admin.must("neutron", "DELETE", f"/agents/{TARGET_HOST}")
        until("the agent to go", lambda: not self.cloud.admin.get("neutron", f"/agents?host={TARGET_HOST}")["agents"])
        self.expect_refusal("no_network", "no_agent")
        self.cloud.hosts.start_ovn_controller(TARGET_HOST)
        until("the agent to return", self.agent_is_alive)
        say("ok   a planned failover to a host without a chassis has stopped nothing")

    def check_placement(self) -> None:
        admin = self.cloud.admin
        aggregate, = (a["uuid"] for a in admin.get("nova", "/os-aggregates")["aggregates"] if a["name"] == AGGREGATES[TARGET])
        provider, = admin.get("placement", f"/resource_providers?name={TARGET_HOST}")["resource_providers"]
        path = f"/resource_providers/{provider['uuid']}/aggregates"
        memberships = admin.get("placement", path)
        memberships["aggregates"].remove(aggregate)
        admin.must("placement", "PUT", path, memberships)
        self.expect_refusal("placement", "aggregate_missing")

        # The advised command repairs it.
        program = "import sys; from nova.cmd.manage import main; sys.exit(main())"
        self.cloud.lab.output("nova-manage", sys.executable, "-c", program, "--config-file", "nova.conf", "placement", "sync_aggregates")
        self.forecast().expect_problems()
        say("ok   a planned failover to a host that Placement's aggregate lacks has stopped nothing")

    def check_gateway_chassis(self) -> None:
        gateway = Gateway(self.cloud)
        gateway.prefer(HOME)
        with gateway.without_chassis(TARGET_HOST, NETWORK_NODE):
            problems = Forecast(self.cloud, [], TARGET).problems()
        expect("gateway" in problems.get("db", []), f"the dry run finds {problems}")
        say("ok   the dry run knows that the router has no gateway chassis at the target")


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
