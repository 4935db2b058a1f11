"""Two Dell PowerStore clusters: REST, hosts with mappings, and a replication session for each volume."""
import json
import re
import urllib.parse
import uuid
from typing import Any

from .model import CAPACITY_GIB, GIB, PASSWORD, PRIMARY, SECONDARY, SITES, Copy, Model, Record, Refused, Request, other

POLICY = "to-the-other-site"
# The errors that the driver tells apart. The model has one code for all others.
NOT_MAPPED, FAILED_OVER, NOT_FOUND, INVALID = "0xE0A08001000F", "0xE0201005000C", "not found", "invalid"
ID = r"(?<=/)([0-9a-f-]{36}|0)(?=/|$)"


def passes(row: Record, field: str, condition: str) -> bool:
    """Apply a filter of the API, such as name=eq.x or list->0->>field=eq.x."""
    value: Any = row
    for step in re.split("->>?", field):
        value = value[int(step) if step.isdigit() else step]
    operator, _, operand = condition.partition(".")
    several = operand[1:-1].split(",")
    return {"eq": str(value) == operand, "in": value in several, "cs": isinstance(value, list) and set(several) <= set(value)}[operator]


class Cluster:
    """Its methods that change something take the fields of a request. So an unknown or missing field is a fault."""
    peer: "Cluster"

    def __init__(self, site: str, address: str) -> None:
        self.site = site
        names = "volume host host_volume_mapping replication_session job policy ip_pool_address chap_config".split()
        self.tables: dict[str, dict[str, Record]] = {name: {} for name in names}
        self.add("policy", name=POLICY, type="Protection")
        self.add("ip_pool_address", address=address, purposes=["Storage_Iscsi_Target"], ip_port={"target_iqn": f"iqn.2015-10.com.dell:{site}"})
        self.add("chap_config", id="0", mode="Single")

    def add(self, table: str, **row: Any) -> Record:
        row.setdefault("id", str(uuid.uuid4()))
        self.tables[table][row["id"]] = row
        return {"id": row["id"]}

    def row(self, table: str, id: str) -> Record:
        if id not in self.tables[table]:
            raise Refused(NOT_FOUND, f"no {table} {id}")
        return self.tables[table][id]

    def rows(self, table: str, **values: Any) -> list[Record]:
        return [row for row in self.tables[table].values() if all(row[field] == value for field, value in values.items())]

    def get(self, table: str, id: str | None, query: dict[str, str]) -> Record | list[Record]:
        fields = re.sub(r"\(.*?\)", "", query.pop("select", "id")).split(",")
        if id:
            return {field: self.row(table, id)[field] for field in fields}
        return [{field: row[field] for field in fields} for row in self.rows(table) if all(passes(row, *one) for one in query.items())]

    def post_metrics_generate(self, entity: str, entity_id: str) -> list[Record]:
        return {"space_metrics_by_cluster": [{"physical_total": CAPACITY_GIB[self.site] * GIB, "physical_used": 0}]}[entity]

    def post_volume(self, name: str, size: int, protection_policy_id: str | None, volume_group_id: None) -> Record:
        if self.rows("volume", name=name) or size <= 0 or size % 8192:
            raise Refused(INVALID, f"the name {name} is taken, or {size} is no size")
        if protection_policy_id:
            self.row("policy", protection_policy_id)
        made = self.add("volume", name=name, size=size, type="Primary", is_replication_destination=False)
        if protection_policy_id:
            copy = self.peer.add("volume", name=name, size=size, type="Primary", is_replication_destination=True)
            session = self.add("replication_session", local_resource_id=made["id"], role="Source", state="OK")
            self.peer.add("replication_session", **session, local_resource_id=copy["id"], role="Destination", state="OK")
        return made

    def patch_volume(self, id: str, protection_policy_id: str) -> None:
        """Only removes the policy. The copy stays at the other site."""
        if protection_policy_id:
            raise NotImplementedError
        if self.row("volume", id)["is_replication_destination"]:
            raise Refused(INVALID, "the policy of a destination is read-only")
        for session in self.rows("replication_session", local_resource_id=id):
            del self.tables["replication_session"][session["id"]], self.peer.tables["replication_session"][session["id"]]
            self.job(session["id"], "delete")

    def delete_volume(self, id: str) -> None:
        self.row("volume", id)
        if self.rows("host_volume_mapping", volume_id=id) or self.rows("replication_session", local_resource_id=id):
            raise Refused(INVALID, "the volume is mapped or replicated")
        del self.tables["volume"][id]

    def post_host(self, name: str, os_type: str, initiators: list[Record], host_connectivity: str = "Local_Only") -> Record:
        if self.rows("host", name=name) or not all(initiator.get("chap_single_password") for initiator in initiators):
            raise Refused(INVALID, f"the name {name} is taken, or an initiator has no CHAP secret")
        return self.add("host", name=name, host_initiators=initiators, host_connectivity=host_connectivity)

    def patch_host(self, id: str, modify_initiators: list[Record]) -> None:
        known = {initiator["port_name"]: initiator for initiator in self.row("host", id)["host_initiators"]}
        for change in modify_initiators:
            known[change["port_name"]].update(change)

    def post_volume_attach(self, id: str, host_id: str) -> None:
        self.row("volume", id)
        self.row("host", host_id)
        if self.rows("host_volume_mapping", volume_id=id, host_id=host_id):
            raise Refused(INVALID, "the volume is mapped to this host already")
        taken = [mapping["logical_unit_number"] for mapping in self.rows("host_volume_mapping", host_id=host_id)]
        self.add("host_volume_mapping", volume_id=id, host_id=host_id, logical_unit_number=max(taken, default=0) + 1)

    def post_volume_detach(self, id: str, host_id: str) -> None:
        self.row("volume", id)
        mappings = self.rows("host_volume_mapping", volume_id=id, host_id=host_id)
        if not mappings:
            raise Refused(NOT_MAPPED, "the volume is not mapped to this host")
        del self.tables["host_volume_mapping"][mappings[0]["id"]]

    def job(self, session: str, action: str, error: str | None = None) -> Record:
        return self.add("job", resource_type="replication_session", resource_id=session, resource_action=action,
                        state="FAILED" if error else "COMPLETED", response_body=error and {"messages": [{"code": error}]})

    def post_replication_session_failover(self, id: str, is_planned: bool, force: bool) -> Record:
        """An unplanned failover is asked of the destination. Without a reprotection since the last one, it must be forced."""
        session = self.row("replication_session", id)
        if is_planned:
            raise NotImplementedError
        if session["role"] == "Source":
            return self.job(id, "failover", FAILED_OVER if session["state"] == "Failed_Over" else INVALID)
        if session["state"] == "Failed_Over" and not force:
            return self.job(id, "failover", INVALID)
        for cluster, role in (self, "Source"), (self.peer, "Destination"):
            end = cluster.row("replication_session", id)
            end.update(role=role, state="Failed_Over")
            cluster.row("volume", end["local_resource_id"])["is_replication_destination"] = role == "Destination"
        return self.job(id, "failover")

    def post_replication_session_reprotect(self, id: str) -> None:
        session = self.row("replication_session", id)
        if (session["role"], session["state"]) != ("Source", "Failed_Over"):
            raise Refused(INVALID, "only the new source of a session that has failed over can reprotect it")
        session["state"] = self.peer.row("replication_session", id)["state"] = "OK"


class PowerStore(Model):
    DRIVER = "cinder.volume.drivers.dell_emc.powerstore.driver.PowerStoreDriver"
    PORT = 443
    SPECS = {"powerstore:protection_policy": POLICY}
    MEASURE, CREATE = "POST /metrics/generate", "POST /volume"
    AT_START = frozenset({"GET /chap_config/ID"})
    TEAR_DOWN = frozenset({"GET /volume", "GET /host_volume_mapping", "DELETE /volume/ID"})

    def __init__(self) -> None:
        super().__init__()
        self.clusters = {site: Cluster(site, self.address[site]) for site in SITES}
        for site, cluster in self.clusters.items():
            cluster.peer = self.clusters[other(site)]

    def options(self, member: str) -> Record:
        login = {"san_login": member, "san_password": PASSWORD}
        return {"volume_driver": self.DRIVER, "storage_protocol": "iSCSI", "san_ip": self.address[PRIMARY], **login,
                "replication_device": [{"backend_id": SECONDARY, "san_ip": self.address[SECONDARY], **login}]}

    def answer(self, request: Request) -> tuple[int, bytes]:
        url = urllib.parse.urlsplit(request.path)
        path, cluster = url.path.removeprefix("/api/rest"), self.clusters[request.site]
        self.note(request, f"{request.verb} {re.sub(ID, 'ID', path)}")
        ids, words = re.findall(ID, path), re.findall(r"\w+", re.sub(ID, "", path))
        try:
            if request.verb == "GET":
                return 200, json.dumps(cluster.get("/".join(words), ids[0] if ids else None, dict(urllib.parse.parse_qsl(url.query)))).encode()
            result = getattr(cluster, "_".join([request.verb.lower(), *words]))(*ids, **json.loads(request.body or "{}"))
        except Refused as error:
            return 404 if error.code == NOT_FOUND else 422, json.dumps({"messages": [{"code": error.code, "message_l10n": str(error)}]}).encode()
        return (204, b"") if result is None else (201, json.dumps(result).encode())

    def find(self, site: str, volume_id: str) -> Copy | None:
        cluster = self.clusters[site]
        for volume in cluster.rows("volume", name=f"volume-{volume_id}"):
            return Copy(not volume["is_replication_destination"], bool(cluster.rows("host_volume_mapping", volume_id=volume["id"])))
        return None

    def replicates(self, volume_id: str) -> bool:
        cluster = self.clusters[PRIMARY]
        return any(cluster.rows("replication_session", local_resource_id=volume["id"], role="Source", state="OK")
                   for volume in cluster.rows("volume", name=f"volume-{volume_id}"))
