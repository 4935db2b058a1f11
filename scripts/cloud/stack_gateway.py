"""The gateway of the tenant's router. Each compute host and the network node is a gateway chassis."""
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from lab import say, until
from stack_cloud import Cloud
from stack_hosts import COMPUTE_HOSTS, NETWORK_NODE


class Gateway:
    def __init__(self, cloud: Cloud) -> None:
        self.cloud = cloud

    def port(self) -> Any:
        port, = self.cloud.admin.get("neutron", f"/ports?device_owner=network:router_gateway&device_id={self.cloud.router}")["ports"]
        return port

    def host(self) -> str:
        return self.port()["binding:host_id"]

    def prefer(self, site: str) -> None:
        """Moves the gateway to a site's host. The other site's comes next."""
        other, = set(COMPUTE_HOSTS) - {site}
        for host, priority in (COMPUTE_HOSTS[site], "100"), (COMPUTE_HOSTS[other], "99"), (NETWORK_NODE, "98"):
            self.cloud.lab.output("ovn", "ovn-nbctl", "lrp-set-gateway-chassis", f"lrp-{self.port()['id']}", host, priority)
        self.await_site(site)

    def confine(self, site: str) -> None:
        """Leaves the gateway only a site's host, as when Neutron has given all five places to the chassis of one site."""
        self.prefer(site)
        for host in {*COMPUTE_HOSTS.values(), NETWORK_NODE} - {COMPUTE_HOSTS[site]}:
            self.cloud.lab.output("ovn", "ovn-nbctl", "lrp-del-gateway-chassis", f"lrp-{self.port()['id']}", host)

    @contextmanager
    def without_chassis(self, *hosts: str) -> Iterator[None]:
        """Makes hosts plain chassis for a while."""
        def gateway_hosts() -> set[str]:
            return {agent["host"] for agent in self.cloud.admin.get("neutron", "/agents")["agents"] if "Gateway" in agent["agent_type"]}

        for host in hosts:
            self.cloud.hosts.run(host, "ovs-vsctl remove open . external_ids ovn-cms-options")
        until("Neutron to miss the gateway chassis", lambda: gateway_hosts().isdisjoint(hosts))
        try:
            yield
        finally:
            for host in hosts:
                self.cloud.hosts.run(host, "ovs-vsctl set open . external_ids:ovn-cms-options=enable-chassis-as-gw")
            until("the gateway chassis to return", lambda: gateway_hosts().issuperset(hosts))

    def await_site(self, site: str) -> None:
        until(f"the gateway to be at {site}", lambda: self.host() == COMPUTE_HOSTS[site])
        say(f"the router's gateway is on {COMPUTE_HOSTS[site]}")
