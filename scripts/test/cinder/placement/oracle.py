"""Lets Cinder's own scheduler judge the cases of 'make placement'. JSON comes in and goes out on the standard streams."""
import datetime
import functools
import json
import logging
import sys
import types
from typing import Any
from unittest import mock

from cinder import objects
from oslo_config import cfg

objects.register_all()  # the other modules of Cinder need it when they load

from cinder.scheduler import host_manager  # noqa: E402
from cinder.scheduler.evaluator import evaluator  # noqa: E402
from cinder.scheduler.filters import affinity_filter  # noqa: E402
from cinder.scheduler.weights import volume_number  # noqa: E402

Case = dict[str, Any]

CONTEXT = types.SimpleNamespace(elevated=lambda: None)


def value(text: str, variables: Case) -> Case:
    try:
        found = evaluator.evaluate(text, **variables)
    except Exception as error:
        return {"Kind": "error", "Text": repr(error)}
    kind = {bool: "bool", int: "number", float: "number", str: "string"}.get(type(found), type(found).__name__)
    return {"Kind": kind, "Text": str(found).lower() if kind == "bool" else str(found)}


def pools_of(backend: Case) -> dict[str, Any]:
    state = host_manager.BackendState(backend["host"], None)
    pools = [{key: one for key, one in pool.items() if one != ""} for pool in backend["pools"]]
    state.update_from_volume_capability({"timestamp": datetime.datetime.now(), "pools": pools}, {"availability_zone": backend["zone"]})
    return state.pools


def weights(manager: Any, rules: Case, pools: list[Any], asked: Case) -> dict[str, float]:
    """Return the weight of each pool that passes the filters."""
    kind = {"extra_specs": asked["Specs"]}
    spec = {"volume_properties": {"size": asked["Size"]}, "availability_zones": asked["Zone"] and [asked["Zone"]]}
    properties = {"context": CONTEXT, "size": asked["Size"], "request_spec": spec, "volume_type": kind, "resource_type": kind,
                  "scheduler_hints": asked["Hints"]}
    filters = manager._choose_backend_filters(rules["Filters"])
    passed = [pool for pool in pools if all(passes(one(), pool, properties) for one in filters)]
    weighers = manager._choose_backend_weighers(rules["Weighers"])
    if all(isinstance(pool.free_capacity_gb, str) or isinstance(pool.total_capacity_gb, str) for pool in passed):
        weighers = [one for one in weighers if one.__name__ != "CapacityWeigher"]  # they are equal, and a negative multiplier crashes it
    return {one.obj.pool_name: one.weight for one in manager.weight_handler.get_weighed_objects(weighers, passed, properties)}


def passes(one: Any, pool: Any, properties: Case) -> bool:
    try:
        return bool(one.backend_passes(pool, properties))
    except ZeroDivisionError:  # for a thin pool that is all reserved, Cinder fails the whole request
        return False


def decisions(manager: Any, story: Case) -> list[dict[str, float]]:
    """Judge each request after the earlier ones have gone where Lockstep has put them. A dictionary stands in for the database."""
    rules = story["Rules"]
    hosts: dict[str, str] = {}
    affinity_filter.volume.API = lambda: types.SimpleNamespace(get_all=lambda _, filters: [one for one in filters["id"] if hosts.get(one) == filters["host"]])
    volume_number.db = mock.Mock(volume_data_get_for_host=lambda context, host, count_only: list(hosts.values()).count(host))
    for option, key in ("capacity_weight", "Capacity"), ("allocated_capacity_weight", "Allocated"), ("volume_number", "Number"):
        cfg.CONF.set_override(f"{option}_multiplier", rules[f"{key}Multiplier"])
    pools = {name: pool for backend in story["Backends"] for name, pool in pools_of(backend).items()}
    answers = []
    for asked in story["Decisions"]:
        answers.append(weights(manager, rules, list(pools.values()), asked))
        if pool := pools.get(asked["Pool"]):
            pool.consume_from_volume({"size": asked["Size"]})
            hosts[asked["ID"]] = pool.host
            if not isinstance(pool.free_capacity_gb, str):
                pool.free_capacity_gb = max(0, pool.free_capacity_gb)  # Cinder's estimate goes on below zero
    return answers


def main() -> None:
    logging.disable()
    cases = json.load(sys.stdin)
    if sys.argv[1] == "formulas":
        json.dump([value(text, cases["variables"]) for text in cases["texts"]], sys.stdout)
    else:
        with mock.patch.object(host_manager.HostManager, "_update_backend_state_map"):
            manager = host_manager.HostManager()
        parser = evaluator._def_parser()
        parse = functools.cache(parser.parse_string)  # it is slow, and pools share their functions
        evaluator._parser = types.SimpleNamespace(parseString=parse, parse_string=parse)
        json.dump([decisions(manager, story) for story in cases], sys.stdout)


if __name__ == "__main__":
    main()
