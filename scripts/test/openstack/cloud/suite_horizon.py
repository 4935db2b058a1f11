"""Horizon's real views and forms, through Django's test client. No script of the pages runs."""
import argparse
import logging
import os
import sys
import types
import warnings
from typing import Any

import lxml.html

import nodes
import services
from lab import Lab, expect, say, until
from user import User, endpoint


def load_horizon(lab: Lab) -> None:
    import django

    logging.basicConfig(filename=lab.logs / "horizon.log", level=logging.INFO)
    warnings.showwarning = lambda *_, **__: None
    settings = sys.modules["local.local_settings"] = types.ModuleType("local_settings")  # in place of the machine's own
    vars(settings).update(
        SECRET_KEY=lab.password, ALLOWED_HOSTS=["testserver"], LOGGING_CONFIG=None, STATIC_ROOT=str(lab.dir / "static"),
        OPENSTACK_KEYSTONE_URL=endpoint(lab, "keystone"), OPENSTACK_ENDPOINT_TYPE="publicURL",
        CACHES={"default": {"BACKEND": "django.core.cache.backends.locmem.LocMemCache"}},
        COMPRESS_ENABLED=False, COMPRESS_PRECOMPILERS=(), OPENSTACK_CINDER_FEATURES={"enable_backup": True},
        POLICY_CHECK_FUNCTION=None)  # Horizon hides no action, so only Lockstep's policies count
    os.environ["DJANGO_SETTINGS_MODULE"] = "openstack_dashboard.settings"
    django.setup()


class Browser:
    def __init__(self, lab: Lab, user: str) -> None:
        from django.test import Client
        self.client = Client()
        got = self.client.post("/auth/login/", {"username": user, "password": lab.password, "region": "default"})
        expect(got.status_code == 302, f"{user} cannot log in")

    def read(self, path: str, response: Any) -> Any:
        """Returns a page that has no error message."""
        expect(response.status_code == 200, f"{path} answers {response.status_code}")
        page = lxml.html.fromstring(response.content)
        alerts = page.xpath("//*[contains(@class, 'alert-danger') or contains(@class, 'has-error')][not(ancestor::noscript)]"
                            " | //*[@class='messages']/*[contains(@class, 'alert-warning')]")
        errors = [" ".join(alert.text_content().split()) for alert in alerts]
        # A message that arises while the page is rendered would show only on the next one.
        errors += [str(message) for message in response.wsgi_request._messages if message.level >= logging.WARNING]
        expect(not errors, f"{path} shows {errors}")
        return page

    def sees(self, path: str, *texts: str) -> None:
        shown = self.read(path, self.client.get(path)).get_element_by_id("content_body").text_content()
        for text in texts:
            expect(text in shown, f"{path} does not show {text!r}")
        say(f"ok   {path} shows {', '.join(texts)}")

    def submits(self, path: str, *, dialog: bool = False, **fields: object) -> None:
        """Fills in the form of a page, and leaves its other fields as they are."""
        page = self.client.get(path, HTTP_X_REQUESTED_WITH="XMLHttpRequest" if dialog else "")
        form, = (form for form in self.read(path, page).forms if set(fields) <= set(form.inputs.keys()))
        self.read(path, self.client.post(form.action, {**dict(form.form_values()), **fields}, follow=True))
        say(f"ok   {path} takes {', '.join(fields)}")


def available(user: User, kind: str, name: str, size: int) -> str:
    def find() -> list[str]:
        return [r["id"] for r in user.get("cinder", f"/{kind}/detail")[kind] if (r["name"], r["status"], r["size"]) == (name, "available", size)]
    return until(f"{name} to be available with {size} GiB", find)[0]


def back_up(api: User, alice: Browser, admin: Browser, volume: str) -> None:
    alice.submits(f"/project/volumes/{volume}/create_backup/", name="weekly")
    available(api, "backups", "weekly", 2)
    alice.submits(f"/project/volumes/{volume}/create_backup/", name="nightly", incremental="on")
    backup = available(api, "backups", "nightly", 2)
    alice.sees("/project/backups/", "weekly", "nightly", "ledger")
    alice.sees(f"/project/backups/{backup}/", "nightly", "ledger")
    admin.sees("/admin/backups/", "nightly", "shop")
    alice.submits(f"/project/backups/{backup}/restore/?backup_name=nightly", dialog=True, volume_id="")  # Horizon 23 lacks its whole page
    until("a second ledger", lambda: len(api.get("cinder", "/volumes?name=ledger&status=available")["volumes"]) == 2)


def run(lab: Lab, _: argparse.Namespace) -> None:
    image = services.start(lab, [nodes.Files(lab, "files")], computes=0).image(os.urandom(1 << 16), name="small-image")
    load_horizon(lab)
    api, alice, admin = User(lab, "alice", "shop"), Browser(lab, "alice"), Browser(lab, "admin")

    admin.submits("/admin/volume_types/create_type", name="golden")
    admin.submits("/admin/volume_types/create_qos_spec", name="throttled", consumer="front-end")
    admin.sees("/admin/volume_types/", "golden", "throttled")

    alice.submits("/project/volumes/create/", name="ledger", size=1, type="golden")
    volume = available(api, "volumes", "ledger", 1)
    alice.submits(f"/project/volumes/{volume}/extend/", new_size=2)
    available(api, "volumes", "ledger", 2)
    alice.sees("/project/volumes/", "ledger", "2GiB", "Available", "golden")
    alice.submits(f"/project/volumes/{volume}/create_snapshot/", name="monday")
    snapshot = available(api, "snapshots", "monday", 2)
    alice.sees("/project/snapshots/", "monday", "ledger")
    alice.sees(f"/project/snapshots/{snapshot}", "monday", "ledger")
    back_up(api, alice, admin, volume)

    alice.submits("/project/volumes/create/", name="system", size=1, volume_source_type="image_source", image_source=image)
    system = available(api, "volumes", "system", 1)
    alice.sees(f"/project/volumes/{system}/", "system", "small-image")
    alice.submits(f"/project/volumes/{system}/create_transfer/", name="gift")
    alice.sees("/project/volumes/", "system", "Awaiting Transfer")

    alice.sees("/project/volume_groups/", "No items")
    alice.sees("/project/vg_snapshots/", "No items")
    admin.sees("/admin/volumes/", "ledger", "shop", "@files")
    admin.sees("/admin/snapshots/", "monday", "shop")
    admin.sees("/admin/info/", "cinder-volume", "node1@files")
