"""A BMC for one simulated host, which is on while a file exists. Arguments: that file, the address, and the password's file."""
import sys
from pathlib import Path

from pyghmi.ipmi import bmc

POWER = Path(sys.argv[1])


class Host(bmc.Bmc):
    def get_power_state(self) -> str:
        return "on" if POWER.exists() else "off"

    def power_off(self) -> None:
        POWER.unlink(missing_ok=True)


Host({"fence": Path(sys.argv[3]).read_text()}, address="::ffff:" + sys.argv[2]).listen()
