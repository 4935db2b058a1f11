"""The programs that tenants and operators run: the commands of the manual, and the requests of Terraform's provider."""
import json
from typing import Any

from lab import HERE, Lab, expect
from tenant import Tenant, disk

AS_ADMIN = ". ./openrc"
AS_TENANT = ". ./openrc && export OS_USERNAME=alice OS_PROJECT_NAME=shop"
ZONE = "az1"  # that the tenant declares


def manual_commands(page: str, beginning: str, cluster: str = "prod@ceph") -> list[str]:
    """Returns the commands of a page that have this beginning."""
    lines = (HERE.parents[3] / "docs" / page).read_text().replace("\\\n", "").replace("prod@ceph", cluster).splitlines()
    commands = [line for line in lines if line.startswith("    " + beginning)]
    expect(commands, f"{page} has no command that begins with {beginning}")
    return commands


def type_from_manual(lab: Lab, page: str, beginning: str, login: str = AS_ADMIN, flags: str = "", cluster: str = "prod@ceph") -> str:
    """Runs the commands of a page that have this beginning, and returns their output."""
    commands = [f"{line} {flags}" for line in manual_commands(page, beginning, cluster)]
    printed = ""
    for command in commands:
        script = f'PATH="$0:$PATH" && {login} && {command}'
        printed += lab.output("manual", "sh", "-c", script, lab.programs).decode()
    with open(lab.logs / "manual.log", "a") as log:
        print(*commands, printed, sep="\n", file=log)
    return printed


class Terraform:
    """A server with a root volume and a data volume, which all declare their zone."""

    def __init__(self, tenant: Tenant, **volume_fields: object) -> None:
        self.lab = tenant.lab
        declared: dict[str, object] = {"volume_type": tenant.replicated, "availability_zone": ZONE, "metadata": {"team": "shop"}, **volume_fields}
        self.root = tenant.volume(name="root", **declared)
        self.data = tenant.volume(name="db", description="orders", **declared)
        tenant.change(self.root, "os-set_bootable", bootable=True)
        self.server = tenant.server(disk(self.root, 0, delete_on_termination=True), name="app", availability_zone=ZONE,
                                    metadata={"team": "shop"}, tags=["production"])
        tenant.attach(self.server, self.data)
        self.saved_state: Any = json.loads(self.run("refresh"))

    def run(self, verb: str) -> bytes:
        return self.lab.output("terraform", "sh", "-c", AS_TENANT + ' && OS_DOMAIN_NAME=Default exec "$0" "$@"',
                               self.lab.programs / "terraform-requests", verb, self.server, self.root, self.data)

    def expect_changes(self, *wanted: str) -> None:
        """Expects that just these fields differ from the saved state."""
        now = json.loads(self.run("refresh"))
        changes = {f"{resource}.{name}": (value, now[resource][name])
                   for resource, fields in self.saved_state.items() for name, value in fields.items() if now[resource][name] != value}
        expect(set(changes) == set(wanted), f"Terraform sees the changes {changes}")
