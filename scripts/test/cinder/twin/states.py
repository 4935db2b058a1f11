"""What the twins try: a matrix of states and actions, the steps of random walks, and reads."""
import re
from collections.abc import Iterable

from actions import ATTACHING, ATTACHMENT, BACKUP, GROUP, LIMITS, SETUP, SIZES, SNAPSHOT, TRANSFER, VOLUME

CALLERS = "other", "owner", "admin"  # each has a project of its own
MARKS = {"owner": "", "admin": "!", "other": "?"}  # before an action in a way

ALL = [*VOLUME, *ATTACHING, *ATTACHMENT, *SNAPSHOT, *GROUP, *TRANSFER]
SHARING = [*ATTACHING, *ATTACHMENT]
WHOLE = [*"delete delete-cascade delete-force delete-force-cascade os-force_delete unmanage extend retype transfer".split(), *SNAPSHOT, *GROUP, *TRANSFER]
GROWING = "clone extend retype snapshot from-snapshot g-snapshot g-clone g-member group".split()
COPYING = "backup backup-in-use backup-increment restore restore-new from-backup".split()
USED, MEMBER = "create reserve connect complete", "create group g-add"


def usual_caller(action: str) -> str:
    return "admin" if re.search("reset|force|unmanage|rename-type|export", action) else "other" if action == "accept" else "owner"


# Each state has the way that leads to it, and the actions to try there.
STATES: dict[str, tuple[str, Iterable[str]]] = {
    "available": ("create", [*ALL, *SIZES]),
    "sized": ("create-sized snapshot", SIZES),
    "read-only": ("create readonly", [*SHARING, "os-attach-ro", "clone", "extend"]),
    **{status: (f"create !reset-{status}", ALL) for status in ("error", "maintenance", "creating", "error_deleting")},

    "reserved": ("create reserve", ALL),
    "connected": ("create reserve connect", ALL),
    "in-use": (USED, ALL),
    "detaching": (f"{USED} os-begin_detaching", ALL),
    "attached-error": (f"{USED} !reset-error", ALL),
    "attached-available": (f"{USED} !reset-available", ALL),
    "attached-maintenance": (f"{USED} !reset-maintenance", SHARING),
    "migration-reserved": (f"{USED} reserve", ATTACHMENT),
    "migrating": (f"{USED} attach-rw complete", SHARING),
    "reserved-ro": ("create reserve-ro", ATTACHMENT),
    "read-only-reserved": ("create readonly reserve", ATTACHMENT),
    "old-reserved": ("create os-reserve", SHARING),
    "old-attached": ("create os-reserve os-attach", ALL),
    "old-attached-ro": ("create os-reserve os-attach-ro", ["os-initialize"]),
    "multi-reserved": ("create-multi reserve", SHARING),
    "multi-connected": ("create-multi reserve connect", SHARING),
    "multi-in-use": ("create-multi reserve connect complete", [*SHARING, "retype", "extend"]),
    "multi-twice": ("create-multi reserve connect complete reserve-other connect-h2 complete", SHARING),

    "offered": ("create snapshot transfer", ALL),
    "offered-to-full": ("create snapshot transfer !other-full", TRANSFER),
    "given-bare": ("create snapshot transfer-bare ?accept", WHOLE),

    "snapshot": ("create snapshot", WHOLE),
    "two-snapshots": ("create snapshot snapshot", ["revert"]),
    "grown": ("create snapshot extend", SNAPSHOT),
    "foreign-snapshot": ("create !snapshot", WHOLE),
    "in-use-snapshot": (f"{USED} snapshot", WHOLE),
    "maintenance-snapshot": ("create snapshot !reset-maintenance", SNAPSHOT),
    **{f"snapshot-{status}": (f"create snapshot !s-reset-{status}", WHOLE) for status in ("error", "creating")},

    "empty-group": ("create group", GROUP),
    "member": (MEMBER, WHOLE),
    "member-in-use": (f"{USED} group g-add", GROUP),
    "member-reserved": (f"{MEMBER} reserve", GROUP),
    "member-snapshot": (f"{MEMBER} snapshot", GROUP),
    "member-error": (f"{MEMBER} !reset-error", GROUP),
    "member-maintenance": (f"{MEMBER} !reset-maintenance", GROUP),
    "foreign-member": ("group !g-member", GROUP),
    "group-error": (f"{MEMBER} !g-reset-error", GROUP),
    "group-snapshot": (f"{MEMBER} g-snapshot", WHOLE),
    "group-snapshot-error": (f"{MEMBER} g-snapshot !k-reset-error", GROUP),
    "left-group": (f"{MEMBER} g-snapshot g-remove", WHOLE),

    "backup-none": ("create snapshot", BACKUP),
    "backup": ("create snapshot backup", [*BACKUP, "delete-cascade", "transfer"]),
    "backup-chain": ("create backup backup-increment", BACKUP),
    "backup-error": ("create backup !b-reset-error", BACKUP),
    "backup-in-use": (f"{USED} snapshot backup-in-use", BACKUP),
    "backup-of-error": ("create backup !reset-error", COPYING),
    "backup-of-larger": ("create extend backup create", COPYING),
    "backup-of-deleted": ("create backup delete", COPYING),
    "backup-of-given": ("create backup transfer ?accept", COPYING),
    **{f"backup-{name}": (f"create backup !{name}", ["backup", "backup-increment"]) for name in ("one-backups", "one-backup_gigabytes")},
    "backup-one-volume": ("create backup !one-volumes", ["restore-new", "from-backup"]),

    **{name: (f"{MEMBER} {'snapshot' * (name == 'one-snapshots')} !{name}", GROWING) for name in LIMITS},
    "no-gold-snapshots": ("create snapshot !no-gold-snapshots", ["retype"]),
    "renamed-type": ("!type !none-of-type !rename-type", ["create-of-type"]),
    "used-type": ("!type create-of-type", ["rename-type"]),
}
# Every caller tries each action in these states, and elsewhere only the usual caller.
SHARED = "available in-use offered given-bare foreign-snapshot foreign-member group-snapshot backup".split()
SHORT = "foreign-.*|given-bare|reserved-ro|sized|renamed-type"  # where a fault would cost data, access or money

# A walk prefers the steps that build something up.
WALK = [name for name in [*ALL, *SETUP] if "show" not in name for _ in range(1 if re.search("delete|reset|unmanage|os-", name) else 3)]

# Clients poll after these actions, and fail on a status that Cinder never shows.
BEFORE_WAITS = "create snapshot backup"
WAITS = "create clone from-snapshot from-backup restore restore-new extend retype revert snapshot backup s-delete b-delete delete-cascade".split()

FILLED = f"{USED} rename metadata bootable image-metadata snapshot group g-add g-snapshot !create clone backup-in-use"
LISTS = {"volumes": (0, 70), "snapshots": (0, 70), "attachments": (27, 70), "groups": (13, 70), "backups": (0, 70)}  # with the microversions to ask in
FILTERS = ("project_id=$o project_id=$p all_tenants=1 all_tenants=1&project_id=$o all_tenants=False all_tenants=1&tenant_id=$o status=available"
           " name=new name~=ne display_name=new volume_id=$v sort=name:asc sort_key=status&sort_dir=asc limit=1&offset=1 limit=0"
           " with_count=true&limit=1 colour=red").split()
VOLUME_FILTERS = ("bootable=true size=2 group_id=$g availability_zone=nova metadata={'a':'b'} marker=$V created_at=gt:2020-01-01T00:00:00"
                  " sort=bootable:asc,size:desc user_id=owner volume_type=plain status=['available','in-use'] consumes_quota=true").split()
VOLUME_FILTERS += ("id=['$v','$V'] id=('$v',) id=[] source_volid=['$v'] snapshot_id=['$s'] group_id=['$g'] size=[2,3] name=['new']"
                   " availability_zone=['nova','mars'] user_id=['owner'] all_tenants=1&project_id=['$o','$p']").split()
PAGES = ("volumes/$v snapshots/$s attachments/$a attachments/detail groups/$g?list_volume=true group_snapshots/$k volumes/summary limits backups/$b"
         " os-quota-sets/$o?usage=true os-quota-sets/$p os-quota-sets/$o/defaults types/default types?is_public=None types?colour=red"
         " group_types scheduler-stats/get_pools os-services?binary=cinder-volume").split()

# Each read is a microversion and a path. The owner and the administrator ask, after the way FILLED.
READS = [(version, f"/{path}?{one}") for path, versions in LISTS.items() for version in versions for one in FILTERS]
READS += [(version, path) for version in (0, 70) for path in [*(f"/volumes?{one}" for one in VOLUME_FILTERS), *(f"/{one}" for one in PAGES)]]
