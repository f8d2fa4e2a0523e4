#!/usr/bin/env python3
"""Each key of the schema has in cmap the type that it has with Corosync: programs ask for a key by its type, and ignore it otherwise."""

import re
import sys

sys.path[0] += "/.."
from harness import Checks, Cluster, schema
from harness.build import corosync_release, need_corosync

# Corosync does not know these, so it shows them as text; or a file with them starts only one of the two engines.
OWN = ("allow_unencrypted", "services.", "workers.", "sam.", "ipc.", "metrics.", "totem.rdma_", "totem.transport_next", "quorum.witness.")
NEWER_THAN_3_1_7 = ("totem.ip_dscp",)
REFUSED = ("nozzle.", "uidgid.", "totem.interface.member.")


def settings():
    """Every number, and the words that may be numbers. Other words and texts are text with both."""
    found = {"totem.cluster_name": "types", "quorum.provider": "corosync_votequorum", "quorum.device.net.force_ip_version": 4}
    for name, key in schema.keys().items():
        if re.match(r"a number|\d", key["value"]) and not name.startswith(OWN + NEWER_THAN_3_1_7 + REFUSED) and name not in found:
            found[name] = key["default"] or (schema.another_value(key) if key["value"].startswith("a number") else key["value"])
    del found["totem.interface.0.linknumber"]
    ignored = found.pop("totem.rrp_x")
    if corosync_release() < (3, 2):  # which no longer knows the key
        found["totem.rrp_token_expired_timeout"] = ignored
    found |= {"totem.nodeid": 1, "totem.netmtu": 1500, "totem.interface.0.mcastport": 5405, "quorum.expected_votes": 1}
    return found | {"nodelist.node.0.nodeid": 1, "nodelist.node.0.ring0_addr": "10.77.0.1", "totem.consensus": 4000}


def types(kind, wanted):
    with Cluster(kind, "knet") as cluster:
        node = cluster.node(1)
        node.stop()
        with open(node.config, "w") as file:
            file.write(schema.file_text(wanted))
        node.start().wait_members(1)
        shown = schema.cmap(node)
    return {name: shown.get(name, (None,))[0] for name in wanted}


need_corosync()
checks = Checks()
wanted = settings()
theirs, ours = types("c", wanted), types("m", wanted)
checks.that("the file has all numbers", len(wanted) > 60 and None not in ours.values(), ours)
different = {name: (theirs[name], ours[name]) for name in wanted if theirs[name] != ours[name]}
checks.that("each has Corosync's type", not different, different)
checks.end()
