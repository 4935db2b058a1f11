"""openstack server protection: what a site loss would do to a server."""
from argparse import ArgumentParser, Namespace
from collections.abc import Iterator, Sequence

from osc_lib.command import command

from .command import Command, Lister, Row, Table, table
from .display import Age, Records, cell, clock
from .node import Cause, Disk, Instance, NotFound


def cause_lines(causes: list[Cause]) -> Iterator[str]:
    for cause in causes:
        yield cause["message"]
        if cause["remedy"]:
            yield "Remedy: " + cause["remedy"]


def disk_line(disk: Disk) -> str:
    facts = [f"{disk['size']} GiB", disk["verdict"]]
    if "data_at" in disk:
        facts.append(Age(disk["data_at"]).human_readable() + " old")
    if "drilled_at" in disk:
        facts.append("passed a drill at " + clock(disk["drilled_at"]))
    return f"{disk['name']}: {', '.join(facts)}"


class ListProtection(Lister):
    """List whether your servers would survive a site loss, and how old their data would be"""

    def take_action(self, parsed_args: Namespace) -> Table:
        servers = self.app.client_manager.sdk_connection.compute.servers(details=False)
        rows = [self._row(server.id, server.name) for server in servers]
        return table(parsed_args, rows, ["ID", "Name", "Verdict", "Data Age"], ["Data At", "Causes"])

    def _row(self, server: str, name: str) -> Row:
        instance: Instance
        try:
            instance = self.node.instance(server)
        except NotFound as error:
            cause: Cause = {"code": "not_found", "message": str(error), "remedy": ""}
            instance = {"id": server, "name": name, "verdict": "unknown", "causes": [cause], "disks": []}
        return {
            "ID": server,
            "Name": name,
            "Verdict": instance["verdict"],
            "Data Age": Age(instance.get("data_at")),
            "Data At": clock(instance.get("data_at")),
            "Causes": Records(instance["causes"], cause_lines(instance["causes"])),
        }


class ShowProtection(Command, command.ShowOne):
    """Show whether a server would survive a site loss, how old its data would be, and what to do about a problem"""

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("server", metavar="<server>", help="Server (name or ID)")

    def take_action(self, parsed_args: Namespace) -> tuple[Sequence[str], Sequence[object]]:
        instance = self.node.instance(self.subject(parsed_args.server))
        fields: Row = {
            "id": instance["id"],
            "name": instance["name"],
            "verdict": instance["verdict"],
            "data_age": Age(instance.get("data_at")),
            "data_at": clock(instance.get("data_at")),
            "disks": Records(instance["disks"], map(disk_line, instance["disks"])),
            "causes": Records(instance["causes"], cause_lines(instance["causes"])),
        }
        return list(fields), [cell(value) for value in fields.values()]
