"""A cloud moves from Cinder to Lockstep and back, twice, while its servers write to their volumes in Ceph."""
import argparse

import mover
import nodes
import services
from lab import Lab, expect, say
from nodes import TARGET
from story_move import Cloud


def from_the_primary_site(cloud: Cloud) -> None:
    say("a Cinder at its primary site moves in, and keeps its options with rbddriver.py")
    cloud.move_in()
    cloud.work()
    cloud.lose("default", to=TARGET)
    cloud.fail_back()
    cloud.move_out()


def after_a_failover(cloud: Cloud) -> None:
    """The storage has the marks of the first deployment. Cinder returns at another site than it has left."""
    say("a Cinder that has failed over moves in, and changes to lockstep-driver-rbd")
    cloud.fail_cinder_over()
    cloud.mover.native = True
    cloud.move_in()
    cloud.work()
    cloud.reprotect("default")
    cloud.lose(TARGET, to="default")
    cloud.move_out()


def run(lab: Lab, _: argparse.Namespace) -> None:
    expect(lab.ceph, "this suite needs Ceph: run make move")
    operator = mover.Mover(services.start(lab, [], computes=2, barbican=True), nodes.Ceph(lab))
    operator.start_cinder(*mover.CINDER)
    cloud = Cloud(operator)
    from_the_primary_site(cloud)
    after_a_failover(cloud)
