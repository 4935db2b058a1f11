"""The web pages show the boot volume that a real Nova has created, to users who log in through Keystone."""
import argparse

import nodes
import requests
import services
from lab import PATIENCE, Lab, expect, until
from tenant import Tenant, disk


class Browser:
    """The session of a user of the project shop."""

    def __init__(self, lab: Lab, user: str) -> None:
        self.base = lab.url(nodes.NAMES[0])
        self.session = requests.Session()
        form = {"user": user, "password": lab.password, "project": "shop", "domain": "Default"}
        answer = self.session.post(self.base + "/ui/login", data=form, timeout=PATIENCE)
        expect(answer.ok, f"{user} cannot log in: {answer.status_code}")

    def read(self, path: str) -> str:
        """Returns a page, without the characters that keep an ID on one line."""
        return self.session.get(self.base + path, timeout=PATIENCE).text.replace("\u2060", "")

    def sees(self, path: str, *texts: str) -> None:
        for text in texts:
            page = self.read(path)
            expect(text in page, f"{path} lacks {text!r}: {page[page.find('<main'):]:.3000}")


def tell(lab: Lab, _options: argparse.Namespace) -> None:
    backend = nodes.Files(lab, "files")
    services.start(lab, [backend], computes=1)
    t = Tenant(lab, backend)
    server = t.server(disk(t.image, 0, source_type="image", volume_size=1, volume_type=t.replicated), name="web")
    (root,) = t.disks(server)
    expect(not t.show_volume(root)["name"], "Nova has named the boot volume")

    # Its ID stands for its name.
    operator = Browser(lab, "keeper")
    link = f'href="/ui/volumes/{root}">{root}</a>'
    operator.sees("/ui/volumes", link)
    operator.sees(f"/ui/volumes?all=true&search=volume-{root}", link)
    operator.sees(f"/ui/instances/{server}", "web", link)
    operator.sees(f"/ui/instances?all=true&search={t.host(server)}", f'href="/ui/instances/{server}">web</a>')
    until("a protected boot volume", lambda: f"Volume {root} is protected" in operator.read(f"/ui/volumes/{root}"))

    # A snapshot is a copy of the instance.
    snapshot = t.user.must("cinder", "POST", "/snapshots", {"snapshot": {"volume_id": root, "force": True}})["snapshot"]["id"]
    t.snapshot_is_ready(snapshot)
    operator.sees(f"/ui/instances/{server}", f"/restore_snapshot/{snapshot}")

    # Each reader gets the remedy that she may carry out.
    t.admin.must("cinder", "POST", f"/volumes/{root}/action", {"os-reset_status": {"status": "maintenance"}})
    operator.sees(f"/ui/instances/{server}", "is in maintenance", f"--state available {root}")
    owner = Browser(lab, "alice")
    owner.sees(f"/ui/volumes/{root}", f"Volume {root} is in maintenance.", "Ask an operator", f"/restore_snapshot/{snapshot}")
    expect("lab@files" not in owner.read(f"/ui/volumes/{root}"), "an owner learns the cluster")
