"""openstack server recovery point: save all disks of a server, and get them back."""
from argparse import ArgumentParser, Namespace
from functools import partial

from osc_lib.command import command

from .command import Command, Lister, Row, Table, add_server, table
from .display import clock
from .node import Copy
from .tasks import follow


def add_point(parser: ArgumentParser) -> None:
    parser.add_argument("point", metavar="<point>",
                        help='Recovery point: its name or ID, a time in UTC such as "2027-01-31 14:05", or a duration ago such as 2h')
    parser.add_argument("--allow-gap", action="store_true", help="Accept a point that is much older than the given time")


def add_wait(parser: ArgumentParser, until: str) -> None:
    parser.add_argument("--wait", action="store_true", help=f"Wait until {until}; an interrupt ends only the waiting")


def point_row(copy: Copy) -> Row:
    return {
        "Point": copy["name"] or copy["id"],
        "Kind": copy["kind"].replace("_", " "),
        "Time": clock(copy.get("at")),
        "Sites": copy["sites"],
        "Note": copy["note"],
        "ID": copy["id"],
        "State": copy["state"],
        "Disks": copy["disks"],
        "Stays": copy["end"],
        "Command": copy["command"],
    }


class ListPoints(Lister):
    """List the recovery points of a server, and its other copies, such as snapshots and backups"""

    def add_arguments(self, parser: ArgumentParser) -> None:
        super().add_arguments(parser)
        add_server(parser)

    def take_action(self, parsed_args: Namespace) -> Table:
        rows = [point_row(copy) for copy in self.node.copies(self.subject(parsed_args.server))]
        return table(parsed_args, rows, ["Point", "Kind", "Time", "Sites", "Note"], ["ID", "State", "Disks", "Stays", "Command"])


class CreatePoint(Command):
    """Save all disks of a server at one moment, under a name"""

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("server", metavar="<server>", help="Server (name or ID), or the ID of one of its volumes")
        parser.add_argument("--name", metavar="<name>", required=True, help="Name of the new point; must not be a time or a duration")
        parser.add_argument("--allow-partial", action="store_true", help="Leave out the disks that cannot be saved")
        add_wait(parser, "the point is saved")

    def take_action(self, parsed_args: Namespace) -> None:
        subject = self.subject(parsed_args.server)
        save = partial(self.node.save, subject, parsed_args.name, allow_partial=parsed_args.allow_partial)
        follow(self.node, subject, save, self.say, wait=parsed_args.wait)


class RestorePoint(Command):
    """Return the disks of a stopped server to a recovery point, and keep their present data as another point"""

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("server", metavar="<server>", help="Server (name or ID), or the ID of one of its volumes")
        add_point(parser)
        parser.add_argument("--allow-partial", action="store_true", help="Leave the disks that the point lacks as they are")
        add_wait(parser, "the server can be started")

    def take_action(self, parsed_args: Namespace) -> None:
        subject = self.subject(parsed_args.server)
        restore = partial(self.node.restore, subject, parsed_args.point, allow_gap=parsed_args.allow_gap, allow_partial=parsed_args.allow_partial)
        follow(self.node, subject, restore, self.say, wait=parsed_args.wait)


class CopyPoint(Command, command.Lister):
    """Create a new volume from each disk of a recovery point"""

    def add_arguments(self, parser: ArgumentParser) -> None:
        add_server(parser)
        add_point(parser)
        parser.add_argument("--volume", metavar="<volume>", dest="volumes", action="append", default=[],
                            help="Copy only this disk (name or ID); repeat the option for several disks")
        add_wait(parser, "the volumes are created")

    def take_action(self, parsed_args: Namespace) -> Table:
        subject = self.subject(parsed_args.server)
        copy = partial(self.node.copy, subject, parsed_args.point, parsed_args.volumes, allow_gap=parsed_args.allow_gap)
        tasks = follow(self.node, subject, copy, self.say, wait=parsed_args.wait)
        return ["ID", "State"], [[task["id"], task["state"]] for task in tasks]


class DeletePoint(Command):
    """Delete a saved point, or the data that a restore or a failover has kept"""

    def add_arguments(self, parser: ArgumentParser) -> None:
        add_server(parser)
        parser.add_argument("point", metavar="<point>", help="Recovery point (name or ID)")

    def take_action(self, parsed_args: Namespace) -> None:
        self.node.discard(self.subject(parsed_args.server), parsed_args.point)
