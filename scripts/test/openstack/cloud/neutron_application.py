"""Neutron's API for uWSGI, with the change that serve_neutron.py explains."""
from neutron.wsgi.api import application  # first, since it chooses how threads work

from neutron.plugins.ml2.plugin import Ml2Plugin
from oslo_concurrency import lockutils

__all__ = ["application"]

Ml2Plugin.activate = lockutils.synchronized("activate-binding")(Ml2Plugin.activate)
