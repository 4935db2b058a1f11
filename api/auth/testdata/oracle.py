"""Answers questions about policy files with a real Cinder and oslo.policy, one line of JSON each."""
import json
import logging
import sys
import warnings
from typing import Any

from cinder import context, policies, policy
from keystoneauth1 import access
from keystonemiddleware.auth_token import _request
from oslo_config import cfg


def context_of(token: Any, service: Any) -> Any:
    """Return the context that Cinder's middleware makes of Keystone's descriptions of two tokens."""
    request = _request._AuthTokenRequest.blank("/")
    if service:  # first, because the middleware lets it erase the user's system scope, which is a fault
        request.set_service_headers(access.create(body=service))
    request.set_user_headers(access.create(body=token))
    return context.RequestContext.from_environ(request.environ)


def allows(caller: Any, name: str, record: Any) -> bool:
    if name == "context_is_admin":
        return bool(caller.is_admin)
    if name == "volume:update_volume_admin_metadata":
        caller = caller.elevated()
    try:
        return bool(caller.authorize(name, target=record, fatal=False))
    except (TypeError, AttributeError):  # a rule of one operator is parsed, but cannot be called
        return False


def answer(world: Any) -> list[list[bool]]:
    for key in ("policy_file", "policy_dirs", "enforce_new_defaults"):
        cfg.CONF.set_override(key, world[key], group="oslo_policy")
    policy.reset()
    policy.init(suppress_deprecation_warnings=True)
    policy._ENFORCER.use_conf = False  # it would look at the files for each question
    callers = [(context_of(c["token"], c["service"]), c["asks"]) for c in world["callers"]]
    return [[allows(caller, ask["policy"], ask["target"]) for ask in asks] for caller, asks in callers]


def main() -> None:
    warnings.simplefilter("ignore")
    logging.disable()
    cfg.CONF([], default_config_files=[], default_config_dirs=[])
    print(json.dumps([
        {"name": r.name, "rule": r.check_str, "old": r.deprecated_rule.name if r.deprecated_rule else ""} for r in policies.list_rules()
    ]), flush=True)
    for line in sys.stdin:
        print(json.dumps(answer(json.loads(line))), flush=True)


main()
