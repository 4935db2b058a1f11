"""Starts the cloud: OpenStack's services, and the nodes behind a load balancer."""
import base64
import getpass
import os

import nodes
from lab import HERE, PATIENCE, Lab, python, say
from user import User, answers, endpoint

FLAVOR = "small"
THREADED = not os.path.exists("/usr/lib/python3/dist-packages/nova/cmd/api.py")  # newer releases have no nova-api


def start(lab: Lab, backends: list[nodes.Backend], computes: int, hypervisor: str = "hypervisor", barbican: bool = False, neutron: bool = False,
          retains: bool = False) -> User:
    """Returns the administrator when all services answer. Without backends, no node starts. The hypervisor is a module with a Driver.
    With retains, the nodes keep the retention policy of a new deployment. Otherwise, deletions reach the storage at once."""
    say("starting Keystone, Glance, Placement and Nova")
    start_keystone(lab)
    lab.values.setdefault("cross_az_attach", True)
    lab.values.setdefault("one_host_per_site", False)
    lab.values["neutron_url"] = lab.url("neutron" if neutron else "neutron_stand_in")
    lab.values.setdefault("store", "rbd" if lab.ceph else "file")
    lab.values.setdefault("multiple_locations", False)
    lab.values.setdefault("images_user", "lockstep")
    lab.values.setdefault("images_pool", nodes.POOL)
    for name in "paste.ini", "placement.conf", "nova.conf":
        lab.render(name)
    lab.render("glance.conf", ceph=lab.ceph, more_image_stores=",images-b:file" if lab.values.get("image_stores") else "")
    lab.start("nginx", "nginx", "-e", "stderr", "-p", lab.dir, "-c", lab.render("nginx.conf"))
    start_database(lab)
    start_bus(lab)
    if THREADED:
        lab.start("nova", *python("serve_threaded.py", "nova-control"))
        lab.start("nova-api", *python("serve_threaded.py", "nova-api", lab.port("nova_api")))
        lab.start("glance", *python("serve_threaded.py", "glance", lab.port("glance_api")))
    else:
        lab.start("nova", *python("serve_nova.py", "control"))
        lab.start("nova-api", *python("serve_nova.py", "api"))
        lab.start("glance", *python("serve_glance.py", "--config-file", "glance.conf"))
    lab.start("placement", *python("serve_placement.py", lab.port("placement")), OS_PLACEMENT_CONFIG_DIR=str(lab.dir))
    if barbican:
        start_barbican(lab)
    if neutron:
        start_neutron(lab)
    for n in range(1, computes + 1):
        lab.start(f"compute{n}", *python("serve_nova.py", f"compute{n}"), HYPERVISOR=hypervisor)

    admin = lab.wait("Keystone", lambda: User(lab, "admin", "admin"))
    fill_keystone(admin, neutron)
    say("Keystone answers")
    lab.wait("Placement", lambda: answers(lab.url("placement")))
    lab.wait("RabbitMQ", lambda: "Server startup complete" in lab.log("rabbitmq"))
    (lab.dir / "start-control").touch()
    if backends:
        nodes.configure(lab, backends)
        nodes.start(admin, len(backends))
        if not retains:
            admin.must("lockstep", "PUT", "/v1/retention", {"scope": "none"})
        say("the nodes serve")
    lab.wait("Glance", lambda: admin.ask("glance", "GET", "/v2/images").ok)
    lab.wait("Nova", lambda: answers(lab.url("nova")))
    admin.must("nova", "POST", "/flavors", {"flavor": {"id": FLAVOR, "name": FLAVOR, "ram": 64, "vcpus": 1, "disk": 1}})
    lab.wait("the computes", lambda: len(admin.get("nova", "/os-hypervisors")["hypervisors"]) == computes)
    lab.wait("their resources", lambda: len(admin.get("placement", "/resource_providers?resources=VCPU:1")["resource_providers"]) == computes)
    lab.wait("Barbican", lambda: not barbican or answers(lab.url("barbican")))
    lab.wait("Neutron", lambda: not neutron or answers(lab.url("neutron")))
    say("Glance and Nova answer")
    return admin


def start_keystone(lab: Lab) -> None:
    """Starts Keystone, and renders the settings by which clients and services reach it."""
    lab.values["account"] = lab.render("account.conf").read_text()
    lab.values["common"] = lab.render("common.conf").read_text()
    lab.render("openrc")
    lab.start("keystone", HERE.parent / "keystone/run", "sleep", "infinity", KEYSTONE_PASSWORD=lab.password, KEYSTONE_CACHE="true",
              KEYSTONE_PORTS=f"{lab.port('keystone')} {lab.port('brief_keystone')}", KEYSTONE_SHORT_SECONDS="3",
              KEYSTONE_LONG_SECONDS=str(lab.values.get("token_seconds", "")))


def start_barbican(lab: Lab) -> None:
    (lab.dir / "barbican-policy.yaml").touch()
    lab.render("barbican.conf", kek=base64.urlsafe_b64encode(os.urandom(32)).decode())
    lab.start("barbican", *python("serve_barbican.py", lab.port("barbican")))


def start_ovn(lab: Lab) -> None:
    lab.output("ovn", "env", f"STATE={lab.dir}/ovn", f"LOGS={lab.logs}", "sh", "-c", '"$0" central >&2', HERE / "stack_ovn")


def start_neutron(lab: Lab) -> None:
    start_ovn(lab)
    conf = lab.render("neutron.conf")
    if THREADED:
        lab.start("neutron", *python("serve_threaded.py", "neutron", lab.port("neutron")))
    else:
        lab.start("neutron", *python("serve_neutron.py", "--config-file", conf))


def start_database(lab: Lab) -> None:
    """Starts MariaDB without accounts: only the owner of the lab's folder reaches its socket."""
    for database in "cinder", "placement", "glance", "neutron", "nova", "nova_api", "nova_cell0":
        os.makedirs(lab.dir / "mariadb" / database)
    lab.start("mariadb", "mariadbd", f"--defaults-file={lab.render('mariadb.conf', user=getpass.getuser())}")
    lab.wait("MariaDB", lambda: "ready for connections" in lab.log("mariadb"))

    # A new data directory survives a kill only after its first checkpoint, which a clean shutdown writes.
    lab.running["mariadb"].terminate()
    lab.running["mariadb"].wait(PATIENCE)
    lab.revive("mariadb")
    lab.wait("MariaDB", lambda: lab.log("mariadb").count("ready for connections") == 2)


def start_bus(lab: Lab) -> None:
    lab.start("epmd", "epmd", "-address", "127.0.0.1", "-port", lab.port("epmd"))
    lab.start("rabbitmq", "/usr/lib/rabbitmq/bin/rabbitmq-server",
              ERL_EPMD_PORT=lab.port("epmd"), ERL_EPMD_ADDRESS="127.0.0.1", RABBITMQ_DIST_PORT=lab.port("erlang"),
              ERL_FLAGS="+S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none -start_epmd false -kernel inet_dist_use_interface {127,0,0,1}",
              RABBITMQ_NODENAME="lab@localhost", RABBITMQ_CONF_ENV_FILE="/dev/null", RABBITMQ_CONFIG_FILE=str(lab.render("rabbitmq.conf")),
              RABBITMQ_MNESIA_BASE=f"{lab.dir}/rabbitmq", RABBITMQ_ENABLED_PLUGINS_FILE=f"{lab.dir}/plugins",
              RABBITMQ_LOG_BASE=str(lab.dir), RABBITMQ_LOGS="-")


def fill_keystone(admin: User, neutron: bool = False) -> None:
    """Adds the users and the catalog, which has both forms of the volume service's endpoint."""
    def create(kind: str, **fields: str) -> str:
        return admin.must("keystone", "POST", f"/{kind}s", {kind: fields})[kind]["id"]

    roles = {role["name"]: role["id"] for role in admin.get("keystone", "/roles")["roles"]}
    roles |= {name: create("role", name=name) for name in {"service", "creator"} - set(roles)}
    projects = {name: create("project", name=name, domain_id="default") for name in ("service", "shop", "farm")}
    for name, project, has in (("services", "service", ["admin", "service"]), ("keeper", "shop", ["admin"]),
                               ("alice", "shop", ["member", "creator"]), ("bob", "farm", ["member", "creator"])):
        user = create("user", name=name, password=admin.lab.password, domain_id="default")
        for role in has:
            admin.must("keystone", "PUT", f"/projects/{projects[project]}/users/{user}/roles/{roles[role]}")
    names = {"placement": "placement", "image": "glance", "compute": "nova", "block-storage": "cinder"}
    urls = {kind: endpoint(admin.lab, name) for kind, name in names.items()}
    urls["volumev3"] = urls["block-storage"] + "/$(project_id)s"
    urls["key-manager"] = admin.lab.url("barbican")
    if neutron:
        urls["network"] = admin.lab.url("neutron")
    for kind, url in urls.items():
        create("endpoint", service_id=create("service", type=kind, name=kind), interface="public", url=url, region_id="test")
