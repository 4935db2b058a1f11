"""The gateway of the tenant's router. Each compute host and the network node is a gateway chassis."""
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

    def await_site(self, site: str) -> None:
        until(f"the gateway to be at {site}", lambda: self.host() == COMPUTE_HOSTS[site])
        say(f"the router's gateway is on {COMPUTE_HOSTS[site]}")
