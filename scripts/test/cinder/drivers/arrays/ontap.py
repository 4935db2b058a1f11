"""Two NetApp ONTAP storage machines, as their own administrators see them: ZAPI, LUNs in FlexVols, and SnapMirror.

Nothing is replicated unless the driver sets it up, which it does in a periodic task.
"""
import copy
import fnmatch
import time
import uuid
from typing import Any
from xml.etree import ElementTree

from .model import CAPACITY_GIB, GIB, PASSWORD, PRIMARY, SECONDARY, SITES, Copy, Model, Record, Refused, Request, other

POOL = "cinder"
NAMESPACE = "http://www.netapp.com/filer/admin"
# The errors that the driver tells apart. The model has ERROR for all others.
ERROR, NO_API, NOT_FOUND, NOT_MAPPED, MIRROR_EXISTS, NOT_QUIESCED = "13001", "13005", "15661", "9016", "17122", "17127"
# The driver tries these, and does without them unless it administers the whole cluster.
OF_THE_CLUSTER = {"system-node-get-iter", "perf-object-counter-list-info", "aggr-get-iter", "qos-policy-group-delete-iter",
                  "qos-adaptive-policy-group-delete-iter"}
RIGHTS = {"volume": "volume-get-iter", "volume.efficiency": "sis-get-iter", "snapmirror": "snapmirror-get-iter"}


def parse(element: ElementTree.Element) -> Any:
    return {child.tag.split("}")[-1]: parse(child) for child in element} if len(element) else element.text


def render(parent: ElementTree.Element, record: Record) -> None:
    """A list becomes several elements of one name."""
    for name, value in record.items():
        for one in value if isinstance(value, list) else [value]:
            child = ElementTree.SubElement(parent, name)
            if isinstance(one, dict):
                render(child, one)
            else:
                child.text = str(one)


def matches(value: Any, query: Any) -> bool:
    """A query for a field that the model lacks is a fault."""
    if isinstance(value, list):
        return any(matches(one, query) for one in value)
    if isinstance(query, dict):
        return all(matches(value[name], part) for name, part in query.items())
    return query is None or fnmatch.fnmatchcase(str(value), query)


class Machine:
    """Its methods that begin with api_ take the elements of a request. So an unknown or missing element is a fault."""
    peer: "Machine"
    lost = False

    def __init__(self, site: str, address: str) -> None:
        self.site, self.address, self.name, self.aggregate = site, address, f"svm-{site}", f"aggr-{site}"
        self.flexvols: dict[str, str] = {}  # rw, or dp for the read-only destination of a mirror
        self.luns: dict[str, Record] = {}
        self.igroups: dict[str, Record] = {}
        self.maps: dict[tuple[str, str], int] = {}
        self.mirrors: dict[str, Record] = {}  # those that end here, by their FlexVol

    def flexvol(self, name: str) -> Record:
        size = CAPACITY_GIB[self.site] * GIB
        return {
            "encrypt": "false",
            "volume-id-attributes": {"name": name, "owning-vserver-name": self.name, "containing-aggregate-name": self.aggregate,
                                     "type": self.flexvols[name], "style": "flex", "style-extended": "flexvol"},
            "volume-state-attributes": {"state": "online", "is-vserver-root": "false", "is-inconsistent": "false", "is-invalid": "false"},
            "volume-space-attributes": {"size": size, "size-total": size, "size-available": size - sum(int(lun["size"]) for lun in self.luns.values()),
                                        "space-guarantee": "none", "is-space-guarantee-enabled": "true"}}

    def records(self, kind: str) -> tuple[str, list[Record]]:
        """Return the name and the content of the records that KIND-get-iter searches."""
        rights = [{"object-name": name, "operation-list": {"operation-info": {"name": "show", "api-name": api}}} for name, api in RIGHTS.items()]
        kinds: dict[str, tuple[str, list[Record]]] = {
            "volume": ("volume-attributes", [self.flexvol(name) for name in self.flexvols]),
            "lun": ("lun-info", [{**lun, "vserver": self.name} for lun in self.luns.values()]),
            "lun-map": ("lun-map-info", [{"path": path, "initiator-group": igroup, "lun-id": id} for (path, igroup), id in self.maps.items()]),
            "igroup": ("initiator-group-info", list(self.igroups.values())),
            "snapmirror": ("snapmirror-info", list(self.mirrors.values())),
            "snapshot": ("snapshot-info", []),
            "sis": ("sis-status-info", []),
            "vserver": ("vserver-info", [{"vserver-name": self.name, "vserver-type": "data"}]),
            "system-user-capability": ("capability-info", rights),
            "iscsi-service": ("iscsi-service-info", [{"node-name": f"iqn.1992-08.com.netapp:{self.name}"}]),
            "iscsi-interface": ("iscsi-interface-list-entry-info", [{"ip-address": self.address, "ip-port": 3260, "is-interface-enabled": "true"}]),
        }
        return kinds[kind]

    def call(self, method: str, arguments: Record) -> Record | None:
        if method in OF_THE_CLUSTER:
            raise Refused(NO_API, f"Unable to find API: {method}")
        if method.endswith("-get-iter"):
            name, records = self.records(method.removesuffix("-get-iter"))
            found = [record for record in records if matches({name: record}, arguments.get("query"))]
            return {"num-records": len(found), **({"attributes-list": {name: found}} if found else {})}
        return getattr(self, "api_" + method.replace("-", "_"))(**{name.replace("-", "_"): value for name, value in arguments.items()})

    def api_system_get_ontapi_version(self) -> Record:
        return {"major-version": 1, "minor-version": 191}

    def api_system_get_version(self) -> Record:
        return {"version-tuple": {"system-version-tuple": {"generation": 9, "major": 9, "minor": 1}}}

    def api_ems_autosupport_log(self, **_: str) -> None:
        pass

    def api_volume_create(self, volume: str, containing_aggr_name: str, size: str, volume_type: str, space_reserve: str) -> None:
        if volume in self.flexvols or containing_aggr_name != self.aggregate:
            raise Refused(ERROR, f"the name {volume} is taken, or there is no aggregate {containing_aggr_name}")
        self.flexvols[volume] = volume_type

    def api_volume_mount(self, volume_name: str, junction_path: str) -> None:
        if volume_name not in self.flexvols:
            raise Refused(NOT_FOUND, f"no FlexVol {volume_name}")

    def writable(self, path: str) -> str:
        """Return the FlexVol of a LUN's path, if it accepts changes."""
        flexvol = path.split("/")[2]
        if self.flexvols.get(flexvol) != "rw":
            raise Refused(ERROR, f"the FlexVol {flexvol} is missing or read-only")
        return flexvol

    def api_lun_create_by_size(self, path: str, size: str, ostype: str, space_reservation_enabled: str, use_exact_size: str,
                               space_allocation_enabled: str = "false") -> None:
        if path in self.luns:
            raise Refused(ERROR, f"the LUN {path} exists")
        self.luns[path] = {"path": path, "volume": self.writable(path), "size": size, "uuid": uuid.uuid4(), "multiprotocol-type": ostype, "block-size": 512,
                           "is-space-reservation-enabled": space_reservation_enabled, "is-space-alloc-enabled": space_allocation_enabled}

    def api_lun_destroy(self, path: str, force: str) -> None:
        self.writable(path)
        if not self.luns.pop(path, None):
            raise Refused(NOT_FOUND, f"no LUN {path}")
        self.maps = {key: id for key, id in self.maps.items() if key[0] != path}

    def api_igroup_create(self, initiator_group_name: str, initiator_group_type: str, os_type: str) -> None:
        self.igroups[initiator_group_name] = {"initiator-group-name": initiator_group_name, "initiator-group-type": initiator_group_type,
                                              "initiator-group-os-type": os_type, "vserver": self.name, "initiators": {"initiator-info": []}}

    def api_igroup_add(self, initiator_group_name: str, initiator: str) -> None:
        self.igroups[initiator_group_name]["initiators"]["initiator-info"].append({"initiator-name": initiator})

    def api_lun_map(self, path: str, initiator_group: str) -> Record:
        if path not in self.luns or initiator_group not in self.igroups or (path, initiator_group) in self.maps:
            raise Refused(ERROR, f"{path} or {initiator_group} is missing, or they are mapped already")
        self.maps[path, initiator_group] = id = max(self.maps.values(), default=-1) + 1
        return {"lun-id-assigned": id}

    def api_lun_unmap(self, path: str, initiator_group: str) -> None:
        if self.maps.pop((path, initiator_group), None) is None:
            raise Refused(NOT_MAPPED, f"{path} is not mapped to {initiator_group}")

    def ends(self, source_vserver: str, source_volume: str, destination_vserver: str, destination_volume: str) -> str:
        """Return the FlexVol of a mirror. Only its destination takes commands for it."""
        if (source_vserver, destination_vserver) != (self.peer.name, self.name) or source_volume != destination_volume:
            raise Refused(ERROR, f"{destination_vserver}:{destination_volume} is no destination at {self.name}")
        return destination_volume

    def mirror(self, ends: dict[str, str], *states: str) -> Record:
        mirror = self.mirrors.get(self.ends(**ends))
        if not mirror:
            raise Refused(NOT_FOUND, "entry doesn't exist")
        if states and mirror["mirror-state"] not in states:
            raise Refused(ERROR, f"the mirror is {mirror['mirror-state']}")
        return mirror

    def transfer(self, mirror: Record) -> None:
        """Replace what the destination has. There is only one FlexVol."""
        if self.peer.lost:
            raise Refused(ERROR, f"{self.peer.name} does not answer")
        self.luns = copy.deepcopy(self.peer.luns)
        self.flexvols[mirror["destination-volume"]] = "dp"
        mirror.update({"mirror-state": "snapmirrored", "relationship-status": "idle", "is-healthy": "true", "last-transfer-end-timestamp": int(time.time())})

    def api_snapmirror_create(self, relationship_type: str, schedule: str, policy: str = "DPDefault", **ends: str) -> None:
        flexvol = self.ends(**ends)
        if flexvol in self.mirrors:
            raise Refused(MIRROR_EXISTS, "the mirror exists")
        if self.flexvols.get(flexvol) != "dp":
            raise Refused(ERROR, f"{flexvol} is no FlexVol of type dp")
        self.mirrors[flexvol] = {**{name.replace("_", "-"): value for name, value in ends.items()}, "relationship-type": relationship_type,
                                 "mirror-state": "uninitialized", "relationship-status": "idle", "lag-time": 0}

    def api_snapmirror_initialize(self, **ends: str) -> None:
        self.transfer(self.mirror(ends, "uninitialized"))

    def api_snapmirror_update(self, **ends: str) -> None:
        self.transfer(self.mirror(ends, "snapmirrored"))

    def api_snapmirror_resync(self, **ends: str) -> None:
        self.transfer(self.mirror(ends, "snapmirrored", "broken-off"))

    def api_snapmirror_quiesce(self, **ends: str) -> None:
        self.mirror(ends)["relationship-status"] = "quiesced"

    def api_snapmirror_resume(self, **ends: str) -> None:
        mirror = self.mirror(ends)
        if mirror["relationship-status"] != "quiesced":
            raise Refused(NOT_QUIESCED, "the mirror is not quiesced")
        mirror["relationship-status"] = "idle"

    def api_snapmirror_break(self, **ends: str) -> None:
        mirror = self.mirror(ends, "snapmirrored")
        mirror.update({"mirror-state": "broken-off", "relationship-status": "idle"})
        self.flexvols[mirror["destination-volume"]] = "rw"


class Ontap(Model):
    DRIVER = "cinder.volume.drivers.netapp.dataontap.iscsi_cmode.NetAppCmodeISCSIDriver"
    HTTPS = False  # the driver of Cinder 26 trusts only the system's authorities
    MEASURE, CREATE = "volume-get-iter for size-available", "lun-create-by-size"
    SET_UP = frozenset({"system-get-ontapi-version", "system-get-version", "system-node-get-iter", "volume-get-iter", "volume-create", "snapmirror-get-iter",
                        "snapmirror-create", "snapmirror-initialize", "snapmirror-resume", "snapmirror-resync"})

    def __init__(self) -> None:
        super().__init__()
        self.machines = {site: Machine(site, self.address[site]) for site in SITES}
        for site, machine in self.machines.items():
            machine.peer = self.machines[other(site)]
        self.machines[PRIMARY].flexvols[POOL] = "rw"

    def options(self, member: str) -> Record:
        """The driver reads a target's options from the section that has the target's name."""
        def section(site: str) -> Record:
            return {"volume_driver": "cinder.volume.drivers.netapp.common.NetAppDriver", "netapp_storage_family": "ontap_cluster",
                    "netapp_storage_protocol": "iscsi", "netapp_server_hostname": self.address[site], "netapp_server_port": self.port[site],
                    "netapp_transport_type": "http", "netapp_login": member, "netapp_password": PASSWORD, "netapp_vserver": self.machines[site].name}
        aggregates = {"backend_id": SECONDARY, self.machines[PRIMARY].aggregate: self.machines[SECONDARY].aggregate}
        return {**section(PRIMARY), "replication_device": [{"backend_id": SECONDARY}], "netapp_replication_aggregate_map": [aggregates],
                "sections": {SECONDARY: section(SECONDARY)}}

    def answer(self, request: Request) -> tuple[int, bytes]:
        envelope, machine = ElementTree.fromstring(request.body), self.machines[request.site]
        (method, arguments), = parse(envelope).items()
        self.note(request, self.MEASURE if b"size-available" in request.body else method)
        if request.path != "/servlets/netapp.servlets.admin.XMLrequest_filer" or envelope.get("vfiler", machine.name) != machine.name:
            raise NotImplementedError
        answer = ElementTree.Element("netapp", xmlns=NAMESPACE)
        results = ElementTree.SubElement(answer, "results", status="passed")
        try:
            render(results, machine.call(method, arguments or {}) or {})
        except Refused as error:
            results.attrib.update(status="failed", errno=error.code, reason=str(error))
        return 200, ElementTree.tostring(answer)

    def lose(self, site: str) -> None:
        """Stand in for the hourly transfer, too."""
        with self.lock:
            survivor = self.machines[other(site)]
            for mirror in survivor.mirrors.values():
                survivor.transfer(mirror)
            self.machines[site].lost = True
            super().lose(site)

    def find(self, site: str, volume_id: str) -> Copy | None:
        machine, path = self.machines[site], f"/vol/{POOL}/volume-{volume_id}"
        return Copy(machine.flexvols[POOL] == "rw", any(mapped == path for mapped, _ in machine.maps)) if path in machine.luns else None

    def replicates(self, volume_id: str) -> bool:
        mirror = self.machines[SECONDARY].mirrors.get(POOL, {})
        return bool(self.find(PRIMARY, volume_id)) and mirror.get("mirror-state") == "snapmirrored"
