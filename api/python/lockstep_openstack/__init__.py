"""Commands of openstack for the owners of instances in a cloud with Lockstep.

The nodes choose the points, apply the limits and word the answers. This package only asks them, and shows what they say.
"""
