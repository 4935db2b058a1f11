"""A user of the cloud's APIs."""
from typing import Any

import requests

from lab import PATIENCE, Lab, expect

PATHS = {"keystone": "/v3", "nova": "/v2.1", "cinder": "/v3", "barbican": "/v1", "neutron": "/v2.0"}
VERSIONS = {"nova": "compute 2.93", "cinder": "volume 3.70", "placement": "placement 1.26"}


def endpoint(lab: Lab, service: str) -> str:
    """The service lockstep is the load balancer of the nodes, without the path of Cinder's API."""
    return lab.url("cinder" if service == "lockstep" else service) + PATHS.get(service, "")


def answers(url: str) -> bool:
    return requests.get(url, timeout=PATIENCE).ok


class User:
    def __init__(self, lab: Lab, name: str, project: str, keystone: str = "keystone") -> None:
        domain = {"id": "default"}
        got = requests.post(lab.url(keystone) + "/v3/auth/tokens", timeout=PATIENCE, json={"auth": {
            "identity": {"methods": ["password"], "password": {"user": {"name": name, "domain": domain, "password": lab.password}}},
            "scope": {"project": {"name": project, "domain": domain}}}})
        got.raise_for_status()
        self.lab, self.token, self.project = lab, got.headers["X-Subject-Token"], got.json()["token"]["project"]["id"]
        self.id = got.json()["token"]["user"]["id"]

    def ask(self, service: str, method: str, path: str, body: object = None, service_token: str | None = None) -> Any:
        """Returns the response, whatever its status."""
        headers = {"X-Auth-Token": self.token, "X-Service-Token": service_token, "OpenStack-API-Version": VERSIONS.get(service)}
        content = {"json": body}
        if isinstance(body, bytes):
            content, headers["Content-Type"] = {"data": body}, "application/octet-stream"
        elif method == "PATCH":
            headers["Content-Type"] = "application/openstack-images-v2.1-json-patch"
        return requests.request(method, endpoint(self.lab, service) + path, headers=headers, timeout=PATIENCE, **content)

    def must(self, service: str, method: str, path: str, body: object = None, service_token: str | None = None) -> Any:
        """Returns the decoded body of a request that must succeed."""
        got = self.ask(service, method, path, body, service_token)
        expect(got.ok, f"{service}: {method} {path} {body!s:.200} -> {got.status_code} {got.text:.500}")
        return got.json() if got.text.startswith("{") else {}

    def get(self, service: str, path: str) -> Any:
        return self.must(service, "GET", path)

    def image(self, data: bytes, **fields: str) -> str:
        """Stores a public image, and returns its id."""
        fields = {"name": "tiny", "disk_format": "raw", "container_format": "bare", "visibility": "public", **fields}
        image = self.must("glance", "POST", "/v2/images", fields)["id"]
        self.must("glance", "PUT", f"/v2/images/{image}/file", data)
        return image
