"""Finds out whether a Cinder driver could open, without opening it."""
import importlib
import tempfile
from typing import Any

from loading import load_cinder
from lockstep_driver import Failed

ALONE = "this driver cannot serve a cluster, because it expects no other service at its storage"


def check(host: Any, options: dict[str, Any], request: Any) -> None:
    """Load the driver's code and its options, and raise what would keep it from opening."""
    for site in host.sites(options) if "identities" in options else [request.active_backend_id]:
        host.read_site(options, site)
    own = load_cinder(options)
    from oslo_config import cfg

    import surroundings
    with tempfile.TemporaryDirectory() as directory:
        configuration = surroundings.configure("preview", own, directory)
    module, _, name = own.get("volume_driver", "").rpartition(".")
    try:
        driver = getattr(importlib.import_module(module), name)
    except (ImportError, AttributeError, ValueError) as error:
        raise Failed(f"volume_driver {module}.{name} does not load: {error}: install it for the Python of the driver's program") from None
    if request.shared and not driver.SUPPORTS_ACTIVE_ACTIVE:
        raise Failed(ALONE + ": give the backend to one node only")
    for option in declared(driver):
        configuration.append_config_values([option])
        try:
            getattr(configuration, option.dest)
        except cfg.ConfigFileValueError:  # its text quotes the value
            raise Failed(f"the option {option.dest} has a value that the driver does not take: correct it") from None
        except cfg.Error:  # it refers to an option that only the open driver knows
            continue


def declared(driver: Any) -> list[Any]:
    """Return the options of a driver, if it names them."""
    try:
        return list(driver.get_driver_options() or [])
    except (AttributeError, NotImplementedError, TypeError):
        return []
