"""The gateway of the tenant's router. Each compute host and the network node is a gateway chassis."""
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any

from lab import say, until
from stack_cloud import Cloud
from stack_hosts import COMPUTE_HOSTS, NETWORK_NODE

# The tables in which Neutron lists the chassis of a gateway, depending on its release, and the tables that refer to them.
CHASSIS_TABLES = {"gateway_chassis": "logical_router_port", "ha_chassis": "ha_chassis_group"}


class Gateway:
    def __init__(self, cloud: Cloud) -> None:
        self.cloud = cloud

    def port(self) -> Any:
        port, = self.cloud.admin.get("neutron", f"/ports?device_owner=network:router_gateway&device_id={self.cloud.router}")["ports"]
        return port

    def host(self) -> str:
        return self.port()["binding:host_id"]

    def ovn(self, *arguments: str) -> list[str]:
        return self.cloud.lab.output("ovn", "ovn-nbctl", *arguments).decode().split()

    def find(self, table: str, condition: str) -> list[str]:
        return self.ovn("--bare", "--columns=_uuid", "find", table, condition)

    def assignments(self, host: str) -> list[tuple[str, str]]:
        """Returns the table and the row by which Neutron has assigned each gateway to a host."""
        return [(table, row) for table in CHASSIS_TABLES for row in self.find(table, f"chassis_name={host}")]

    def prefer(self, site: str) -> None:
        """Moves the gateway to a site's host. The other site's comes next."""
        other, = set(COMPUTE_HOSTS) - {site}
        for host, priority in (COMPUTE_HOSTS[site], "100"), (COMPUTE_HOSTS[other], "99"), (NETWORK_NODE, "98"):
            for table, row in until(f"Neutron to assign the gateway to {host}", partial(self.assignments, host)):
                self.ovn("set", table, row, f"priority={priority}")
        self.await_site(site)

    def confine(self, site: str) -> None:
        """Leaves the gateway only a site's host, as when Neutron has given all five places to the chassis of one site."""
        self.prefer(site)
        for host in {*COMPUTE_HOSTS.values(), NETWORK_NODE} - {COMPUTE_HOSTS[site]}:
            for table, row in self.assignments(host):
                owner, = self.find(CHASSIS_TABLES[table], f"{table}{{>=}}{row}")
                self.ovn("remove", CHASSIS_TABLES[table], owner, table, row)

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
