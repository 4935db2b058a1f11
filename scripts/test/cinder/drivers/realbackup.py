"""Starts cinder-backup in this process."""
import time


def start() -> None:
    """It needs no root, because the volumes of the labs are files and images of Ceph."""
    from cinder import context, service
    from cinder.volume import volume_utils

    volume_utils.brick_get_connector_properties = lambda *_, **__: {"host": "backup"}
    server = service.Service.create(binary="cinder-backup", service_name="backup")
    server.manager.is_working = lambda: server.manager.is_initialized  # Cinder 28 would ping itself, which fails on a bus in memory
    server.start()
    while not server.manager.is_working():  # the lab has the deadline
        time.sleep(0.05)
    server.manager.publish_service_capabilities(context.get_admin_context())  # the next report would come after a minute
