"""nova_volume.py VOLUME prints a volume's name and status, as Nova's periodic tasks would find them.

It uses the [cinder] settings that Kolla-Ansible gives Nova, with the password in ./keystone-password.
"""
import os
import pathlib
import sys

import nova.conf
from nova import context
from nova.volume import cinder


def show(volume_id: str) -> None:
    config = pathlib.Path("nova.conf")
    config.write_text(f"""[cinder]
catalog_info = block-storage::internalURL
os_region_name = RegionOne
auth_url = {os.environ["KEYSTONE_URL"]}
auth_type = password
project_domain_name = Default
user_domain_id = default
project_name = service
username = cinder
password = {pathlib.Path("keystone-password").read_text()}
""")
    # Nova 26 forbids a hyphen in the service type. The releases that Kolla-Ansible deploys allow it.
    option = next(option for option in nova.conf.cinder.cinder_opts if option.name == "catalog_info")
    option.type.regex = None
    nova.conf.CONF([], project="nova", default_config_files=[str(config)], default_config_dirs=[])
    volume = cinder.API().get(context.get_admin_context(), volume_id)
    print(volume["display_name"], volume["status"])


if __name__ == "__main__":
    show(sys.argv[1])
