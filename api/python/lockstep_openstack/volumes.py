"""openstack volume deleted list, and openstack volume undelete."""
from argparse import ArgumentParser, Namespace

from .command import Command, Lister, Row, Table, is_uuid, table
from .display import clock
from .node import Copy, Error


def deleted_row(volume: Copy) -> Row:
    return {
        "ID": volume["id"],
        "Name": volume["name"],
        "Deleted At": clock(volume.get("at")),
        "Note": volume["note"],
        "State": volume["state"],
        "Stays": volume["end"],
    }


class ListDeletedVolumes(Lister):
    """List the deleted volumes of your project whose data is still retained"""

    def take_action(self, parsed_args: Namespace) -> Table:
        rows = [deleted_row(volume) for volume in self.node.deleted_volumes()]
        return table(parsed_args, rows, ["ID", "Name", "Deleted At", "Note"], ["State", "Stays"])


class UndeleteVolume(Command):
    """Bring back a deleted volume, with its ID and its data"""

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("volume", metavar="<volume>", help="Deleted volume (name or ID)")

    def take_action(self, parsed_args: Namespace) -> None:
        self.node.undelete(parsed_args.volume if is_uuid(parsed_args.volume) else self._find(parsed_args.volume))

    def _find(self, name: str) -> str:
        # An unset variable of a script must not match a volume without a name.
        matches = [volume["id"] for volume in self.node.deleted_volumes() if name and name in (volume["id"], volume["name"])]
        if not matches:
            raise Error(f'no deleted volume is named "{name}"; type: openstack volume deleted list')
        if len(matches) > 1:
            raise Error(f'{len(matches)} deleted volumes are named "{name}"; to choose one by its ID, type: openstack volume deleted list')
        return matches[0]
