"""Configuration files in both syntaxes, edited line by line as a person does, and Pacemaker's first CIB."""
import re

# Sections that are lists, with what an item needs.
ITEMS = {
    "totem.interface": {"linknumber": 0},
    "totem.interface.member": {"memberaddr": "10.77.0.1"},
    "logging.logger_subsys": {"subsys": "QUORUM"},
    "uidgid": {"uid": "nobody"},
    "services": {"name": "extra", "program": "/usr/bin/true", "id": 50},
}


def depth_of(line):
    return len(line) - len(line.lstrip(" -"))


def with_key(text, key, value):
    """Sets a key outside the node list, and makes the sections that are missing. Of a list it takes the first item."""
    yaml, lines = "totem {" not in text, text.splitlines()
    begin, end, depth, parts = 0, len(lines), 0, key.split(".")
    for count, part in enumerate(parts, 1):
        found = [at for at in range(begin, end) if depth_of(lines[at]) == depth and re.match(rf"{part}(:| {{)", lines[at][depth:])]
        if count == len(parts):
            at = found[0] if found else end
            lines[at : at + len(found)] = [(lines[at][:depth] if found else " " * depth) + f"{part}: {value}"]
            break
        item = ITEMS.get(".".join(parts[:count]), {})
        inner = depth + (4 if yaml and item else 2)
        if not found:
            body = [" " * inner + f"{name}: {given}" for name, given in item.items()]
            body[:1] = [" " * depth + "  - " + line.lstrip() if yaml else line for line in body[:1]]
            lines[end:end] = [" " * depth + part + (":" if yaml else " {"), *body] + [" " * depth + "}"] * (not yaml)
        begin = end = (found[0] if found else end) + 1
        while end < len(lines) and depth_of(lines[end]) > depth:
            end += 1
        depth = depth_of(lines[begin]) if begin < end else inner
    return "\n".join(lines) + "\n"


def with_node_key(text, number, name, value):
    """Of the node whose addresses end with this number."""
    parts = re.split(r"(?m)^(?= *- | *node {|\w)", text)
    for at, part in enumerate(parts):
        if address := re.search(rf"(?m)^( *)ring0_addr: .*\.{number}\W?\n", part):
            changed, count = re.subn(rf"\b{name}: .*", f"{name}: {value}", part)
            parts[at] = changed if count else part.replace(address[0], f"{address[0]}{address[1]}{name}: {value}\n")
    return "".join(parts)


def with_watcher(text, role):
    """The user watcher becomes the only item of uidgid. Without a role there is none."""
    text = re.sub(r"(?m)^uidgid.*\n( .*\n)*(}\n)?", "", text)
    return with_key(with_key(text, "uidgid.uid", "watcher"), "uidgid.role", role) if role else text


def first_file(cluster):
    text = "totem:\n  version: 2\nnodelist:\n" if cluster.yaml else "totem {\n  version: 2\n}\nnodelist {\n"
    for machine in cluster.listed:
        number = cluster.number[machine]
        keys = f"nodeid: {number}\n    name: {machine}\n    ring0_addr: 10.77.0.{number}\n    ring1_addr: 10.78.0.{number}\n"
        text += f"  - {keys}" if cluster.yaml else f"  node {{\n    {keys}  }}\n"
    text += "" if cluster.yaml else "}\n"
    keys = {"totem.cluster_name": "drawn", "totem.transport": cluster.transport, "quorum.provider": "corosync_votequorum"}
    if cluster.transport == "knet":
        keys |= {"totem.crypto_cipher": "aes256", "totem.crypto_hash": "sha256"}
    if cluster.shape == "device":
        keys |= {f"quorum.device.{key}": value for key, value in (("model", "net"), ("votes", 1), ("net.host", "third"))}
        keys |= {"quorum.device.net.algorithm": "ffsplit", "quorum.device.net.tls": "off"}
    elif len(cluster.listed) == 2:
        keys["quorum.two_node"] = 1
    for key, value in keys.items():
        text = with_key(text, key, value)
    return with_watcher(text, cluster.first_role)


def first_cib(cluster):
    """A group, a single resource, a clone and a primary; and what else the cluster has drawn."""

    def remark(xml):
        """What an administrator has switched off by making it a comment."""
        return f"<!-- until 2020: {xml} -->" * cluster.has_comments

    def values(kind, owner, **pairs):
        each = [(name if name.startswith("pcmk") else name.replace("_", "-"), value) for name, value in pairs.items()]
        body = "".join(f'<nvpair id="{owner}-{name}" name="{name}" value="{value}"/>' for name, value in each)
        return f'<{kind} id="{owner}">{body}</{kind}>'

    def service(name):
        return f'<primitive id="{name}" class="ocf" provider="test" type="Service"/>'

    def keep_off(name, kind):
        rule = f'<expression id="{name}-kind" attribute="#kind" operation="eq" value="{kind}"/>'
        return f'<rsc_location id="{name}-place" rsc="{name}"><rule id="{name}-rule" score="-INFINITY">{rule}</rule></rsc_location>'

    clones = ["web", "store"] + ["locking"] * cluster.has_lockspace
    hosts = " ".join(f"{name} {name}-new" for name in cluster.machines if name != cluster.unfenced)
    targets = remark(values("instance_attributes", "earlier", pcmk_host_list=" ".join(cluster.machines)))
    targets += values("instance_attributes", "targets", pcmk_host_list=hosts)
    resources = remark(service("ghost")) + f'<primitive id="power" class="stonith" type="fence_lab">{targets}</primitive>'
    resources += f'<group id="stack">{service("disk")}{service("database")}</group>{service("single")}'
    for name in clones:
        promotable = values("meta_attributes", f"{name}-meta", promotable=str(name == "store").lower())
        resources += f'<clone id="{name}-clone">{promotable}{service(name)}</clone>'
    places = "".join(keep_off(name, "remote") for name in ("stack", "single", *(f"{name}-clone" for name in clones)))
    if cluster.remote:
        resources += f'<primitive id="{cluster.remote}" class="ocf" provider="pacemaker" type="remote"/>{service("distant")}'
        places += keep_off("distant", "cluster")
    # Shorter than Pacemaker's own times, which are 20 s and 20 minutes.
    options = values("cluster_property_set", "cib-bootstrap-options", dc_deadtime="6s", shutdown_escalation="90s", load_threshold="5000%")
    options = remark(values("cluster_property_set", "first", stonith_enabled="false", maintenance_mode="true")) + options
    nodes = remark('<node id="1" uname="ghost"/>')
    return (
        '<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" num_updates="0"><configuration>'
        f"<crm_config>{options}</crm_config><nodes>{nodes}</nodes><resources>{resources}</resources><constraints>{places}</constraints>"
        f'<rsc_defaults>{values("meta_attributes", "sticky", resource_stickiness=100)}</rsc_defaults>'
        f'<op_defaults>{values("meta_attributes", "patient", timeout="60s")}</op_defaults></configuration><status/></cib>'
    )
