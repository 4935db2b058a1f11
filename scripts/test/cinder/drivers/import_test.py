#!/usr/bin/python3
"""Compares `lockstep config import`, and the file that the drivers' host writes, with this machine's oslo.config.

It needs bin/lockstep, or the program that LOCKSTEP names. SEEDS=N tries more random files.
"""
import json
import os
import pathlib
import random
import re
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[4]
sys.path[:0] = [str(ROOT / "driverhost/cinder"), str(ROOT / "driverhost/python")]

import yaml  # noqa: E402
from cinder import objects  # noqa: E402
from oslo_config import cfg, types  # noqa: E402

objects.register_all()  # the other modules of Cinder need it when they load

import surroundings  # noqa: E402
from cinder.volume import configuration  # noqa: E402

LOCKSTEP = os.environ.get("LOCKSTEP", str(ROOT / "bin/lockstep"))
SEEDS = int(os.environ.get("SEEDS", "400"))

# A value refers only to the options before it, so no references form a circle.
TEXTS = ["t_login", "t_password", "t_url", "t_jwt", "t_other_password", "t_private_key"]
OPTIONS = [*map(cfg.StrOpt, TEXTS), cfg.ListOpt("t_ports"), cfg.MultiStrOpt("vmware_cluster_name"), cfg.MultiOpt("replication_device", types.Dict())]
CREDENTIALS, MARK = ("t_password", "t_jwt", "t_other_password"), "S3CR3T"
PIECES = ["a", "Zz", "007", "1e3", "true", "null", "~", " ", "  ", "\t", "\u00a0", "\x1f", "\x0c", "\x85", "\u2028", "ü", "🔑", '"', '"', "'", "\\", "\\n",
          "#", " #", ";", ":", ": ", "=", ",", "[", "]", "{", "}", "- ", "*", "&", "!", "|", ">", "%s", "`", '"""',
          "$$", "\\$", "$-", "${-", "${t_top}", "$t_top/"]
MISTAKES = ["no separator", "= value", "[array", "[]", "[array] # remark", "\n indented = 1"]

# In another process, because loading every driver changes how threads and sockets work.
LIST_OPTIONS = """
import json
from cinder import opts
groups = ("backend_defaults", "fc-zone-manager")
print(json.dumps([(one.dest, one.multi, one.secret) for group, some in opts.list_opts() if group in groups for one in some]))
"""


def noise(rng, pieces=PIECES):
    return "".join(rng.choices(pieces, k=rng.randrange(5)))


def assignment(rng, name, value, pieces=None):
    """Return an option in one of its spellings. With pieces, it may have further lines."""
    quote = rng.choice(["", "", "", '"', "'"])
    line = name + rng.choice(["=", " = ", ":", " : ", "\t=\t"]) + quote + value + quote + rng.choice(["", "", " ", "\t"])
    return [line, *(rng.choice([" ", "\t", "    "]) + rng.choice("x#[") + noise(rng, pieces) for _ in range(rng.choice([0, 0, 0, 1, 2]) if pieces else 0))]


def option(rng, section, sites):
    name = rng.choice(OPTIONS).name
    if name == "replication_device":
        pieces = [piece for piece in PIECES if "," not in piece and "t_top" not in piece]
        sites.append(f"site{len(sites)}")
        space = rng.choice(["", " "])
        line = f"{name} = backend_id:{space}{sites[-1]},"
        return [line + rng.choice(["", " ", "\n  "]) + f"address{space}:{noise(rng, pieces)},password:{space}{MARK}{noise(rng, pieces)}"]
    before = TEXTS[:TEXTS.index(name)] if name in TEXTS else TEXTS
    pieces = PIECES + [form.format(other, section.lower()) for other in before for form in ("${{{0}}}", "${{{1}.{0}}}")]
    return assignment(rng, name, noise(rng, pieces) + (f"-{MARK}" if name in CREDENTIALS else "") + noise(rng, pieces), pieces)


def files(rng):
    """Return the texts of a random cinder.conf, and of the files in its cinder.conf.d."""
    sites, texts = [], []
    for number in range(rng.randint(1, 3)):
        lines = []
        if number == 0:
            lines += ["[DEFAULT]", *assignment(rng, "enabled_backends", rng.choice(["array", "array,", " array "]))]
            lines += assignment(rng, "t_top", noise(rng, [piece for piece in PIECES if "t_top" not in piece]))
            for section in "array", "backend_defaults":
                lines += [f"[{section}]", *(f"{name} = {name[2]}" for name in TEXTS if rng.random() < 0.9)]
        for _ in range(rng.randint(1, 4)):
            section = rng.choice(["array", "array", "Array", "ARRAY", "backend_defaults", "Backend_Defaults", "array.ssd", " array", "default"])
            lines.append(f"[{section}]")
            for _ in range(rng.randrange(5)):
                lines += option(rng, section, sites) + rng.choice([[], [], [""], [" "], ["# t_login = no"], [";remark"]])
        if rng.random() < 0.05:
            lines.insert(rng.randrange(len(lines)), rng.choice(MISTAKES))
        texts.append("\n".join(lines).replace("\n", rng.choice(["\n", "\n", "\r\n", "\r"])) + rng.choice(["", "\n"]))
    return texts


def values(group):
    """Return what a driver of a section gets. The agent drops the line ends at the end of a secret."""
    def trimmed(value):
        return [trimmed(one) for one in value] if isinstance(value, list) else value.rstrip("\n") if isinstance(value, str) else value
    seen = configuration.Configuration(OPTIONS, config_group=group)
    return {one.name: trimmed(getattr(seen, one.name)) for one in OPTIONS}


class Import(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cfg.CONF.register_opt(cfg.StrOpt("t_top"))
        configuration.Configuration(OPTIONS, config_group="array")

    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def convert(self, *texts):
        """Save a cinder.conf and the files of its directory, and import them."""
        here = pathlib.Path(tempfile.mkdtemp(dir=self.directory))
        self.conf = here / "cinder.conf"
        (here / "cinder.conf.d").mkdir()
        for path, text in zip([self.conf, here / "cinder.conf.d/10.conf", here / "cinder.conf.d/9.conf"], texts):
            path.write_bytes(text.encode())
        command = [LOCKSTEP, "config", "import", self.conf, "--driver", "/bin/true", "--secrets", here / "secrets"]
        return subprocess.run(command, capture_output=True, text=True)

    def read_as_cinder(self):
        cfg.CONF.clear()
        cfg.CONF([], project="cinder", default_config_files=[str(self.conf)], default_config_dirs=[f"{self.conf}.d"])

    def host(self, options):
        cfg.CONF.clear()
        surroundings.configure("array", surroundings.with_secrets(options), str(self.directory))

    def host_output(self, output):
        """Give the host what the agent makes of an import's output."""
        backend = yaml.safe_load(output)["backends"][0]
        del backend["options"]["identities"]
        secrets = {name: pathlib.Path(path).read_bytes().decode().rstrip("\r\n") for name, path in backend.get("secrets", {}).items()}
        self.host({**backend["options"], **secrets})

    def compare(self, texts):
        """Return how the comparison of one configuration ended."""
        done = self.convert(*texts)
        self.assertNotIn(MARK, done.stdout + done.stderr)
        try:
            self.read_as_cinder()
        except cfg.ConfigFileParseError as error:
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(f"{error.config_file}: line ", done.stderr)
            if "must be started" not in error.msg:  # oslo.config notices that only when the value ends
                self.assertIn(f": line {re.search(r':([0-9]+), ', error.msg)[1]} ", done.stderr)
            return "refused"
        self.assertEqual(done.returncode, 0, done.stderr)
        if "refers to an option that no file sets" in done.stderr:  # only Cinder knows its default
            return "warned"
        want = values("array")
        self.host_output(done.stdout)
        self.assertEqual(values("array"), want)
        return "equal"

    def test_a_driver_gets_the_values_that_it_got_in_cinder(self):
        ends = []
        for seed in range(SEEDS):
            texts = files(random.Random(seed))
            with self.subTest(seed=seed, texts=texts):
                ends.append(self.compare(texts))
        print({end: ends.count(end) for end in sorted(set(ends))}, file=sys.stderr)
        self.assertGreater(ends.count("equal"), SEEDS * 2 // 3)
        self.assertIn("refused", ends)

    def test_the_host_passes_on_any_text(self):
        pieces = PIECES + ["\n", "\n", "\n\n", "\n[array]\n", "$t_login"]
        for seed in range(SEEDS):
            rng = random.Random(seed)
            password, login, *names = (noise(rng, pieces) + noise(rng, pieces) for _ in range(4))
            with self.subTest(seed=seed):
                self.host({"t_password": password, "t_login": login.replace("$", r"\$"), "vmware_cluster_name": [name.replace("$", r"\$") for name in names]})
                got = values("array")
                self.assertEqual([got["t_password"], got["t_login"], *got["vmware_cluster_name"]], [one.rstrip("\n") for one in (password, login, *names)])

    def test_the_host_names_what_cinder_cannot_read(self):
        for options, want in (({"t_password": f"a\r{MARK}"}, "t_password has a carriage return"),
                              ({"replication_device": [{"backend_id": "b"}], "b.password": f"a,{MARK}"}, "password in .* has a comma")):
            with self.subTest(want), self.assertRaisesRegex(surroundings.Failed, want) as caught:
                self.host(options)
            self.assertNotIn(MARK, str(caught.exception))

    def test_other_sections_reach_the_driver(self):
        done = self.convert(f"[DEFAULT]\nenabled_backends = array\nvolume_name_template = east-%s\nzoning_mode = fabric\n"
                            f"[array]\nreplication_device = backend_id:far.b,password:{MARK}\nreplication_device = backend_id:far\n"
                            f"[backend_defaults]\nt_login = all\n[far]\nt_password = {MARK}$$1\nreplication_device = backend_id:array,password:{MARK}2\n"
                            f"[fc-zone-manager]\nfc_fabric_names = A\n[a]\nt_password = {MARK}3\n")
        self.assertNotIn(MARK, done.stdout + done.stderr)
        self.read_as_cinder()
        want = values("array"), values("far"), values("A")["t_password"], "east-%s"
        self.host_output(done.stdout)
        self.assertEqual((values("array"), values("far"), values("A")["t_password"], cfg.CONF.volume_name_template), want)

    def test_every_repeated_and_every_secret_option_of_cinder_is_known(self):
        listed = subprocess.run([sys.executable, "-c", LIST_OPTIONS], capture_output=True, text=True)
        self.assertEqual(listed.returncode, 0, listed.stderr)
        known = json.loads(listed.stdout.splitlines()[-1])
        repeated = {name for name, multi, _ in known if multi}
        self.assertEqual(repeated, set(surroundings.SEVERAL))
        repeated.remove("replication_device")
        hidden = {name for name, multi, secret in known if secret and not multi and not name.endswith("_file")}
        done = self.convert("\n".join(["[DEFAULT]\nenabled_backends = array\n[array]", *(f"{name} = {MARK}" for name in hidden),
                                       *(f"{name} = {line}" for name in repeated for line in "ab")]))
        self.assertNotIn(MARK, done.stdout + done.stderr)
        options = yaml.safe_load(done.stdout)["backends"][0]["options"]
        self.assertEqual({name: options[name] for name in repeated}, dict.fromkeys(repeated, ["a", "b"]))


if __name__ == "__main__":
    unittest.main()
