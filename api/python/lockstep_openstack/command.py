"""What the commands share: the connection, the search for a server, and the form of lists."""
import re
from argparse import ArgumentParser, Namespace
from collections.abc import Sequence
from functools import cached_property

from osc_lib import exceptions
from osc_lib.command import command

from .display import cell, visible
from .node import Error, Node, Unavailable

SERVICE_TYPE = "block-storage"  # the catalog also tries its older names, such as volumev3
PATIENCE = 60  # seconds; it outlasts the restart of a node and the election of a leader

Row = dict[str, object]
Table = tuple[Sequence[str], Sequence[Sequence[object]]]


def is_uuid(text: str) -> bool:
    return re.fullmatch(r"[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}", text) is not None


def add_server(parser: ArgumentParser) -> None:
    parser.add_argument("server", metavar="<server>", help="Server (name or ID), or the ID of a volume or of a deleted server")


def table(args: Namespace, rows: list[Row], columns: Sequence[str], long_columns: Sequence[str]) -> Table:
    """Returns the result of a Lister. A default table has only the first columns, so that it fits a terminal."""
    if args.long or args.columns or args.formatter != "table":
        columns = [*columns, *long_columns]
    else:
        columns = [name for name in columns if name != "Note" or any(row[name] for row in rows)]
    return columns, [[cell(row[name]) for name in columns] for row in rows]


class Command(command.Command):
    """A command that asks Lockstep, with the login of the client."""

    def get_parser(self, prog_name: str) -> ArgumentParser:
        parser = super().get_parser(prog_name)
        parser.set_defaults(fit_width=True)  # newer clients do that by themselves
        self.add_arguments(parser)
        return parser

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Adds the arguments of one command."""

    def run(self, parsed_args: Namespace) -> int:
        try:
            return super().run(parsed_args)
        except Error as error:
            raise exceptions.CommandError(visible(str(error))) from error

    def say(self, text: str) -> None:
        """Reports progress. Standard output is left to the result."""
        print(visible(text), file=self.app.stderr, flush=True)

    @cached_property
    def node(self) -> Node:
        clients = self.app.client_manager
        config = clients.sdk_connection.config
        endpoint = config.get_endpoint(SERVICE_TYPE) or clients.session.get_endpoint(
            service_type=SERVICE_TYPE, region_name=config.get_region_name(SERVICE_TYPE), interface=config.get_interface(SERVICE_TYPE))
        if not endpoint:
            raise Error("your login has no block storage endpoint; to check it, type: openstack catalog list")
        return Node(clients.session, endpoint, PATIENCE, self._report_outage)

    def _report_outage(self, outage: Unavailable) -> None:
        self.say(f"Retrying for {PATIENCE} seconds: {outage}")

    def subject(self, server: str) -> str:
        """Returns the ID for an argument <server>. Nova is not asked about an ID, because it may not be that of a present server."""
        if is_uuid(server):
            return server
        found = self.app.client_manager.sdk_connection.compute.find_server(server) if server else None
        if found is None:
            raise Error(f'your project has no server named "{server}"; give the ID of a deleted server or a volume, or type: openstack server list')
        return found.id


class Lister(Command, command.Lister):
    """A command whose result comes from table."""

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("--long", action="store_true", help="List additional fields in output")
