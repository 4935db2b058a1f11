"""What a Ceph pool remembers about the calls that it has seen.

driverhost/rbd keeps the same record. So a pool refuses old tokens whichever driver sends them.
"""
import json
import time

import rados

from lockstep_driver import Failed, allowed, pb

OBJECT = "lockstep"  # in the pool
VERSION = 1  # the newest that this release reads; a record without the field has version 1
LONGEST = 1024  # bytes; more than a record can have
DIFFERS = 4095  # errno of a comparison that differs in the first byte; each equal byte adds 1
EVEN_IF_FULL = 64 | 128  # librados' FULL_TRY and FULL_FORCE, with which a write may grow a full pool; only for small records


def read(io):
    """Return the record of a pool, and its bytes, which are None if there is no record."""
    try:
        raw = io.read(OBJECT, LONGEST)
    except rados.ObjectNotFound:
        return {"token": fields((0, 0)), "open": False, "since": fields((0, 0))}, None
    record = json.loads(raw)
    if record.get("version", 1) > VERSION:
        raise Failed(f"the record of the site has version {record['version']}, and this release reads up to {VERSION}: "
                     "a newer release wrote it: upgrade this node")
    return record, raw


def admit(io, token, opens=None, anew=False):
    """Refuse a token that is lower than one that the pool has seen, and note a greater one.

    opens says whether the volumes accept writes at this site from now on. None leaves that as
    it is. With anew, an open site counts as opened by this token. The result is the record from before.
    """
    while True:
        was, raw = read(io)
        seen = was["token"]["epoch"], was["token"]["claim"]
        if token < seen:
            raise Failed("the site has epoch {} claim {}, the call {} and {}".format(*seen, *token), pb.CODE_FENCED)
        now = {**was, "token": fields(token)}
        if opens is not None:
            now["open"] = opens
        if opens and (anew or not was["open"]):
            now["since"] = fields(token)
        allowed()
        if raw and now == was or replace(io, raw, now):
            return was


def fields(token):
    return {"epoch": token[0], "claim": token[1]}


def replace(io, old, record):
    """Write a record if the pool still has the old one. The OSD compares and writes in one step."""
    with rados.WriteOpCtx() as change:
        if old is None:
            change.new(rados.LIBRADOS_CREATE_EXCLUSIVE)
        else:
            change.cmpext(old)
        change.write_full(json.dumps(record).encode())
        try:
            io.operate_write_op(change, OBJECT, mtime=int(time.time()), flags=EVEN_IF_FULL)  # Pool.earlier reads it; the default is 1970
        except rados.ObjectExists:
            return False
        except (rados.ExtendMismatch, rados.OSError) as error:
            if error.errno < DIFFERS:
                raise
            return False
    return True
