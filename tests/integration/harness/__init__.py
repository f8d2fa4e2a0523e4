"""What the integration tests share (docs/internals/testing.md).

The names below serve most tests. Helpers for one service are imported from their modules, so that `make check TEST=name` builds a
module's client program only for the tests that use it.
"""

from . import verdict
from .build import BUILD, CLIENTS, LIBRARIES, TOP, binary, has_corosync, has_knet, need_corosync, need_knet, need_namespaces, skip
from .cluster import UNHURRIED, Cluster, freeze
from .node import Node
from .processes import alive, fd_count, rss_kib, tree
from .traffic import Member, check_traffic, load, wait_flowing
from .verdict import Checks, Late, wait_for

__all__ = [
    "BUILD",
    "CLIENTS",
    "LIBRARIES",
    "TOP",
    "UNHURRIED",
    "Checks",
    "Cluster",
    "Late",
    "Member",
    "Node",
    "alive",
    "binary",
    "check_traffic",
    "fd_count",
    "freeze",
    "has_corosync",
    "has_knet",
    "load",
    "need_corosync",
    "need_knet",
    "need_namespaces",
    "rss_kib",
    "skip",
    "tree",
    "verdict",
    "wait_flowing",
    "wait_for",
]
