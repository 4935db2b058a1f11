#!/usr/bin/python3
"""An example of a replication probe: it reads the SnapMirror state of NetApp ONTAP through ZAPI.

Usage: ontapprobe.py [SETTINGS]. docs/replication-probe.md describes the settings and the protocol.
"""
import base64
import concurrent.futures
import contextlib
import errno
import http.client
import json
import pathlib
import ssl
import sys
import urllib.parse
from typing import Any
from xml.etree import ElementTree

SETTINGS = "/etc/lockstep/ontap-probe.json"
TIMEOUT = 4  # seconds for a connection, and again for its response; the agent allows 10 in all
ZAPI_PATH = "/servlets/netapp.servlets.admin.XMLrequest_filer"
STOPPED = ("quiescing", "quiesced", "aborting", "breaking")

Record = dict[str, Any]


class ProbeError(Exception):
    """The state of the replication is unknown. The text has no secrets."""


def call(site: Record, method: str, arguments: dict[str, str]) -> tuple[int, bytes] | None:
    """Return the status and the body of a site's response, or None if there is no response."""
    request = ElementTree.Element("netapp", xmlns="http://www.netapp.com/filer/admin", version="1.20", vfiler=site["vserver"])
    element = ElementTree.SubElement(request, method)
    for name, value in arguments.items():
        ElementTree.SubElement(element, name).text = value
    password = pathlib.Path(site["password_file"]).read_text().rstrip("\n")
    login = base64.b64encode(f"{site['username']}:{password}".encode()).decode()

    url = urllib.parse.urlsplit(site["url"])
    if url.scheme == "http":
        connection = http.client.HTTPConnection(url.netloc, timeout=TIMEOUT)
    elif url.scheme == "https":
        connection = http.client.HTTPSConnection(url.netloc, timeout=TIMEOUT, context=ssl.create_default_context(cafile=site.get("ca")))
    else:
        raise ProbeError(f"the url of {site['vserver']} must begin with https:// or http://")
    with contextlib.closing(connection):
        try:
            connection.request("POST", ZAPI_PATH, ElementTree.tostring(request), {"Authorization": f"Basic {login}", "Content-Type": "text/xml"})
            response = connection.getresponse()
        except OSError as error:
            if isinstance(error, (ConnectionError, TimeoutError)) or error.errno in (errno.EHOSTUNREACH, errno.ENETUNREACH):
                return None
            raise  # a failed name lookup or certificate check says nothing about the site
        return response.status, response.read()


def parse_mirrors(vserver: str, status: int, body: bytes) -> list[Record]:
    if status != 200:
        raise ProbeError(f"{vserver} responds with HTTP status {status}: check the probe's login")
    results = ElementTree.fromstring(body).find("{*}results")
    if results is None or results.get("status") != "passed":
        raise ProbeError(f"{vserver} refuses snapmirror-get-iter: check the role of the probe's user")
    return [{field.tag.split("}")[-1]: field.text for field in info} for info in results.iterfind(".//{*}snapmirror-info")]


def probe_target(settings: Record, active: Record, target: Record) -> Record:
    """Read the mirrors at their destination, which still responds when the source is lost."""
    response = call(target, "snapmirror-get-iter", {"max-records": "1000"})
    if response is None:
        return {"reachable": False}
    by_flexvol = {mirror.get("source-volume"): mirror for mirror in parse_mirrors(target["vserver"], *response)
                  if mirror.get("source-vserver") == active["vserver"]}

    # A FlexVol without a complete mirror has no recovery point.
    for name in settings["flexvols"]:
        state = by_flexvol.get(name, {}).get("mirror-state", "missing")
        if state != "snapmirrored":
            return {"reachable": True, "replicating": False, "message": f"the mirror of FlexVol {name} is {state}"}

    # The oldest mirror sets the lag. A transfer of any mirror proves that the source is alive.
    mirrors = [by_flexvol[name] for name in settings["flexvols"]]
    stopped = [mirror["source-volume"] for mirror in mirrors if mirror["is-healthy"] != "true" or mirror["relationship-status"] in STOPPED]
    return {
        "reachable": True,
        "replicating": not stopped,
        "message": f"the mirror of FlexVol {stopped[0]} is unhealthy or paused" if stopped else "",
        "lag_seconds": max(int(mirror["lag-time"]) for mirror in mirrors),
        "heartbeat": str(max(int(mirror["last-transfer-end-timestamp"]) for mirror in mirrors)),
        "heartbeat_interval_seconds": settings["schedule_seconds"],
    }


def probe(settings: Record, asked: Record) -> Record:
    """Ask all sites at the same time, so that a lost one does not delay the others."""
    active = settings["sites"][asked["active_site"]]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        targets = {name: pool.submit(probe_target, settings, active, settings["sites"][name]) for name in asked["targets"]}
        sites = {asked["active_site"]: {"reachable": call(active, "system-get-version", {}) is not None}}
        return sites | {name: future.result() for name, future in targets.items()}


def main() -> None:
    path = pathlib.Path(sys.argv[1] if len(sys.argv) > 1 else SETTINGS)
    answer: Record
    try:
        asked = json.load(sys.stdin)
        answer = {"sites": probe(json.loads(path.read_text())[asked["backend"]], asked)}
    except KeyError as error:
        answer = {"error": f"{error} is missing in {path} or in the array's response"}
    except (ProbeError, OSError, ValueError, http.client.HTTPException, ElementTree.ParseError) as error:
        answer = {"error": str(error)}
    print(json.dumps(answer))


if __name__ == "__main__":
    main()
