"""Two SolidFire clusters: JSON-RPC, accounts with CHAP secrets, and volumes in pairs."""
import dataclasses
import json
import re
import uuid
from typing import Any

from .model import CAPACITY_GIB, GIB, PASSWORD, PRIMARY, SECONDARY, Copy, Model, Record, Refused, Request, other


@dataclasses.dataclass
class Cluster:
    """Its methods in capitals are those of the API. So an unknown or missing parameter is a fault."""
    site: str
    address: str
    last_id: int  # the clusters count apart, so that an id of the wrong site finds nothing
    peer: "Cluster" = dataclasses.field(init=False, repr=False)
    accounts: dict[int, Record] = dataclasses.field(default_factory=dict)
    volumes: dict[int, Record] = dataclasses.field(default_factory=dict)
    pairing_keys: dict[str, int] = dataclasses.field(default_factory=dict)

    def volume(self, id: int) -> Record:
        if id not in self.volumes:
            raise Refused("xVolumeIDDoesNotExist", f"no volume {id}")
        return self.volumes[id]

    def account(self, id: int) -> Record:
        if id not in self.accounts:
            raise Refused("xAccountIDDoesNotExist", f"no account {id}")
        return self.accounts[id]

    def GetClusterInfo(self) -> Record:
        return {"clusterInfo": {"name": self.site, "mvip": self.address, "svip": self.address, "uuid": str(uuid.uuid5(uuid.NAMESPACE_DNS, self.site))}}

    def GetClusterVersionInfo(self) -> Record:
        return {"clusterAPIVersion": "12.3"}

    def ListClusterPairs(self) -> Record:
        return {"clusterPairs": [{"clusterPairID": 1, "mvip": self.peer.address, "status": "Connected"}]}

    def GetClusterCapacity(self) -> Record:
        idle = "usedSpace uniqueBlocksUsedSpace uniqueBlocks zeroBlocks nonZeroBlocks currentIOPS averageIOPS maxIOPS peakIOPS".split()
        size = CAPACITY_GIB[self.site] * GIB
        return {"clusterCapacity": {**dict.fromkeys(idle, 0), "maxProvisionedSpace": size, "maxUsedSpace": size}}

    def ListAccounts(self) -> Record:
        return {"accounts": list(self.accounts.values())}

    def GetAccountByName(self, username: str) -> Record:
        for account in self.accounts.values():
            if account["username"] == username:
                return {"account": account}
        raise Refused("xUnknownAccount", f"no account {username}")

    def AddAccount(self, username: str, initiatorSecret: str, targetSecret: str, **_: Any) -> Record:
        """The driver also sends the parameters of a volume, so the cluster must ignore them."""
        if any(account["username"] == username for account in self.accounts.values()):
            raise Refused("xDuplicateUsername", f"account {username} exists")
        self.last_id += 1
        self.accounts[self.last_id] = {"accountID": self.last_id, "username": username, "initiatorSecret": initiatorSecret, "targetSecret": targetSecret}
        return {"accountID": self.last_id}

    def CreateVolume(self, name: str, accountID: int, totalSize: int, enable512e: bool, attributes: Record, qos: Record, **_: Any) -> Record:
        """The driver also sends the parameters of an account."""
        self.account(accountID)
        if not re.fullmatch(r"[A-Za-z0-9-]{1,64}", name) or totalSize < 10**9:
            raise Refused("xInvalidParameter", f"name {name} or size {totalSize}")
        self.last_id += 1
        self.volumes[self.last_id] = {
            "volumeID": self.last_id, "name": name, "accountID": accountID, "totalSize": totalSize, "enable512e": enable512e, "attributes": attributes,
            "qos": {"minIOPS": 50, **qos}, "status": "active", "access": "readWrite", "volumePairs": [],
            "iqn": f"iqn.2010-01.com.solidfire:{self.site}.{name.lower()}.{self.last_id}"}
        return {"volumeID": self.last_id}

    def ListVolumes(self, volumeName: str | None = None, startVolumeID: int | str = 0, limit: int | None = None) -> Record:
        return {"volumes": [volume for id, volume in self.volumes.items() if id >= int(startVolumeID) and volumeName in (None, volume["name"])][:limit]}

    def ListActiveVolumes(self, startVolumeID: int | str = 0, limit: int | None = None) -> Record:
        return {"volumes": [volume for volume in self.ListVolumes(None, startVolumeID)["volumes"] if volume["status"] == "active"][:limit]}

    def ListVolumesForAccount(self, accountID: int) -> Record:
        self.account(accountID)
        return {"volumes": [volume for volume in self.volumes.values() if volume["accountID"] == accountID]}

    def ListSnapshots(self) -> Record:
        return {"snapshots": []}

    def ModifyVolume(self, volumeID: int, access: str) -> Record:
        if access not in ("readOnly", "readWrite", "locked", "replicationTarget"):
            raise Refused("xInvalidParameter", f"access {access}")
        self.volume(volumeID)["access"] = access
        return {}

    def StartVolumePairing(self, volumeID: int, mode: str) -> Record:
        if self.volume(volumeID)["volumePairs"] or mode not in ("Async", "Sync", "SnapshotsOnly"):
            raise Refused("xInvalidParameter", f"volume {volumeID} is paired, or there is no mode {mode}")
        key = uuid.uuid4().hex
        self.pairing_keys[key] = volumeID
        return {"volumePairingKey": key}

    def CompleteVolumePairing(self, volumeID: int, volumePairingKey: str) -> Record:
        if volumePairingKey not in self.peer.pairing_keys:
            raise Refused("xInvalidPairingKey", "the other cluster has not made this key")
        ours, theirs = self.volume(volumeID), self.peer.volume(self.peer.pairing_keys.pop(volumePairingKey))
        for local, remote in (ours, theirs), (theirs, ours):
            local["volumePairs"] = [{"clusterPairID": 1, "remoteVolumeID": remote["volumeID"]}]
        return {}

    def RemoveVolumePair(self, volumeID: int, mode: str | None = None) -> Record:
        self.volume(volumeID)["volumePairs"] = []
        return {}

    def DeleteVolume(self, volumeID: int) -> Record:
        self.volume(volumeID)["status"] = "deleted"
        return {}

    def PurgeDeletedVolume(self, volumeID: int) -> Record:
        if self.volume(volumeID)["status"] != "deleted":
            raise Refused("xInvalidParameter", f"volume {volumeID} is not deleted")
        del self.volumes[volumeID]
        return {}


class SolidFire(Model):
    DRIVER = "cinder.volume.drivers.solidfire.SolidFireDriver"
    MEASURE, CREATE = "GetClusterCapacity", "CreateVolume"
    SET_UP = frozenset({"GetClusterInfo", "GetClusterVersionInfo", "AddAccount", "GetAccountByName", "ListVolumes", "CreateVolume", "ListVolumesForAccount",
                        "ModifyVolume", "CompleteVolumePairing"})
    TEAR_DOWN = frozenset({"DeleteVolume", "PurgeDeletedVolume"})

    def __init__(self) -> None:
        super().__init__()
        self.clusters = {site: Cluster(site, address, CAPACITY_GIB[site]) for site, address in self.address.items()}
        for site, cluster in self.clusters.items():
            cluster.peer = self.clusters[other(site)]

    def options(self, member: str) -> Record:
        target = {"backend_id": SECONDARY, "mvip": self.address[SECONDARY], "port": self.port[SECONDARY], "login": member, "password": PASSWORD}
        return {"volume_driver": self.DRIVER, "san_ip": self.address[PRIMARY], "sf_api_port": self.port[PRIMARY], "san_login": member,
                "san_password": PASSWORD, "replication_device": [target]}

    def answer(self, request: Request) -> tuple[int, bytes]:
        call = json.loads(request.body)
        self.note(request, call["method"])
        if request.verb != "POST" or not re.fullmatch(r"/json-rpc/\d+\.\d/", request.path) or not call["method"][0].isupper():
            raise NotImplementedError
        try:
            answer = {"result": getattr(self.clusters[request.site], call["method"])(**call["params"])}
        except Refused as error:
            answer = {"error": {"name": error.code, "code": 500, "message": str(error)}}
        return 200, json.dumps(answer).encode()

    def named(self, site: str, volume_id: str) -> Record | None:
        return next((volume for volume in self.clusters[site].volumes.values() if volume_id in volume["name"]), None)

    def find(self, site: str, volume_id: str) -> Copy | None:
        volume = self.named(site, volume_id)
        return Copy(volume["access"] == "readWrite", None) if volume else None

    def replicates(self, volume_id: str) -> bool:
        ends = self.named(PRIMARY, volume_id), self.named(SECONDARY, volume_id)
        return [volume["access"] for volume in ends if volume and volume["volumePairs"]] == ["readWrite", "replicationTarget"]
