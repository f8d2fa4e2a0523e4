"""Order on Motet alone: nobody reads "quorate" while a quorate ring stands without it, but as docs/reference/promises.md allows. Pure."""

from __future__ import annotations

from history import DEVICE_SYNC_TIMEOUT, Pause

# The clients only listen, so a quorum service that the machine keeps waiting can be this late without having logged it.
SLACK_SECONDS = 0.25
# After a pause the client may run before the service that is to tell it.
WAKING_SECONDS = 0.5


def breaches(history, run, index):
    """Sentences about the step with this index."""
    scene, step = run.scenes[index], history.steps[index]
    before, after = history.worlds()[index : index + 2]
    claims = [word for word in run.words if word.quorate and word.read < scene.end and word.still > scene.begin]
    found = []
    for old in claims:
        begin = scene.acted + WAKING_SECONDS if isinstance(step, Pause) and old.node in step.nodes else scene.begin
        for new in claims:
            disjoint = not set(old.members) & set(new.members)
            if old.node in new.members or not (disjoint or old.ring < new.ring):
                continue
            seconds = min(old.still, new.still, scene.end) - max(old.read, new.read, begin)
            if seconds > SLACK_SECONDS and not _excepted(before, after, old, new, seconds):
                found.append(f"for {seconds:.1f} s both stood: {old}; {new}")
    return found


def _excepted(before, after, old, new, seconds):
    own = [file for world in (before, after) for node in {old.node, new.node} & world.running for file in world.own_files(node)]
    if any("two_node" in file.options for file in own):
        return True
    if any(file.device for file in own) and seconds <= DEVICE_SYNC_TIMEOUT:
        return True
    # One side has missed a change, and has met nobody who knows of it.
    return _newest_known(before, after, set(old.members) - set(new.members)) != _newest_known(before, after, new.members)


def _newest_known(before, after, nodes):
    """What the nodes met only in this step does not count: they may have had quorum a moment earlier."""
    files = [file for node in nodes for file in before.met.get(node, ())]
    files += [world.loaded[node] for world in (before, after) for node in nodes if node in world.running]
    return max((file.edition for file in files), default=0)
