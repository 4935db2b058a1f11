"""Loads every active/active driver of Cinder, and compares what happens with the table in docs/reference/cinder-drivers.md."""
import contextlib
import importlib.metadata
import os
import pathlib
import re
import socket
import unittest

import driver  # finds the library
import cinder
from cinder import objects
from lockstep_driver import lease, pb

objects.register_all()

from cinder.interface import util

PAGE = pathlib.Path(__file__).resolve().parent.parent.parent / "docs/reference/cinder-drivers.md"
NEEDED = {"powermax_array": "000197800123", "powermax_srp": "SRP_1", "powermax_port_groups": "[a]", "lightos_api_address": "127.0.0.1", "lightos_jwt": "x",
          "netapp_login": "login", "netapp_password": "password", "netapp_server_hostname": "127.0.0.1", "netapp_vserver": "v",
          "pool_name": "p", "host_group": "g", "export_ports": "p00"}  # without them, drivers stop before they ask their arrays


class Reached(BaseException):
    """The driver asks its storage, which does not exist. No driver catches this and tries again."""


def ask(*_, **__):
    raise Reached("needs the array")


def load(name):
    """Return how far a driver gets without its storage. Each needs a process, because Cinder reads options only once."""
    reader, writer = os.pipe()
    if os.fork() == 0:
        socket.socket.connect = ask
        try:
            driver.CinderDriver(pb.OpenRequest(host="node@backend", cluster="prod@backend"), {
                "volume_driver": name, "san_ip": "127.0.0.1", "san_login": "login", "san_password": "password", **NEEDED})
        except BaseException as error:
            os.write(writer, str(error).encode())
        os._exit(0)
    os.close(writer)
    os.wait()
    with os.fdopen(reader) as end:
        return end.read()


class Table(unittest.TestCase):
    def test_what_loads(self):
        lease.begin()
        lease.wall.extend(lease.boottime() + 600 * 10**9)
        with contextlib.chdir(pathlib.Path(cinder.__file__).parent.parent):  # Cinder looks for its drivers from here
            kinds = [kind.class_fqn for kind in util.get_volume_drivers() if kind.cls.SUPPORTS_ACTIVE_ACTIVE]
        rows = {}
        table = PAGE.read_text().split("| driver | result |")[1].split("\n\n")[0]  # other tables name drivers too
        for names, result in re.findall(r"^\| (`\w.*Driver`.*?) \| (.*) \|$", table, re.M):
            if "not active/active" not in names:
                rows.update(dict.fromkeys(re.findall(r"(\w+Driver)`", names), result))
        names = {name.split(".")[-1] for name in kinds}
        self.assertLessEqual(names, set(rows))
        if importlib.metadata.version("cinder").startswith("28."):  # the table is that of this version
            self.assertLessEqual({name for name, result in rows.items() if not result.startswith("added after Cinder 28")}, names)
        for name in kinds:
            with self.subTest(name):
                said, result = load(name), rows[name.split(".")[-1]]
                missing = re.search(r"Missing '([\w-]+)' python module", said)
                self.assertEqual(bool(missing), result.startswith("refused"), said)
                self.assertIn(f"`{missing[1]}`" if missing else "", result)
                if "array" in result:
                    self.assertEqual(said, "needs the array")
                self.assertNotRegex(said, "database|message bus|locks across nodes")


if __name__ == "__main__":
    unittest.main()
