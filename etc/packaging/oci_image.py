#!/usr/bin/env python3
"""oci_image.py PROGRAM ARCH VERSION ARCHIVE: an image that holds the static witness and its directory, and nothing else.

The archive has the OCI layout, and beside it the manifest.json that Docker's own store reads. The same program gives the same bytes.
"""

from __future__ import annotations

import hashlib
import io
import json
import re
import sys
import tarfile
from pathlib import Path

PLATFORMS = {
    "amd64": {"architecture": "amd64"},
    "arm64": {"architecture": "arm64"},
    "armhf": {"architecture": "arm", "variant": "v7"},
}
DIRECTORY = "var/lib/motet-witness"
USER = 65534


def archive(entries: list[tuple[str, bytes | None, int, int]]) -> bytes:
    """Each has its name, its contents or None for a folder, its mode and its owner."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.USTAR_FORMAT) as tar:
        for name, contents, mode, owner in entries:
            entry = tarfile.TarInfo(name)
            entry.type = tarfile.DIRTYPE if contents is None else tarfile.REGTYPE
            entry.size, entry.mode, entry.uid, entry.gid = len(contents or b""), mode, owner, owner
            tar.addfile(entry, io.BytesIO(contents or b""))
    return out.getvalue()


def encoded(value: object) -> bytes:
    return json.dumps(value).encode()


def path_of(blob: bytes) -> str:
    return "blobs/sha256/" + hashlib.sha256(blob).hexdigest()


def described(kind: str, blob: bytes) -> dict[str, object]:
    return {"mediaType": "application/vnd.oci.image." + kind, "digest": "sha256:" + hashlib.sha256(blob).hexdigest(), "size": len(blob)}


def image(program: bytes, arch: str, version: str) -> bytes:
    tag = re.sub(r"[^\w.-]", "-", version)
    platform: dict[str, object] = {**PLATFORMS[arch], "os": "linux"}
    folders: list[tuple[str, bytes | None, int, int]] = [("var", None, 0o755, 0), ("var/lib", None, 0o755, 0)]
    layer = archive([("motet-witness", program, 0o755, 0), *folders, (DIRECTORY, None, 0o700, USER)])
    process = {
        "User": f"{USER}:{USER}",
        "Entrypoint": ["/motet-witness"],
        "Volumes": {"/" + DIRECTORY: {}},
        "ExposedPorts": {"5402/udp": {}},
    }
    layers = [described("layer.v1.tar", layer)]
    config = encoded({**platform, "config": process, "rootfs": {"type": "layers", "diff_ids": [layers[0]["digest"]]}})
    kind = "application/vnd.oci.image.manifest.v1+json"
    manifest = encoded({"schemaVersion": 2, "mediaType": kind, "config": described("config.v1+json", config), "layers": layers})
    names = {"org.opencontainers.image.ref.name": tag, "io.containerd.image.name": "localhost/motet-witness:" + tag}
    listed = described("manifest.v1+json", manifest)
    listed.update(platform=platform, annotations=names)
    index = {"schemaVersion": 2, "manifests": [listed]}
    files = {
        "oci-layout": encoded({"imageLayoutVersion": "1.0.0"}),
        "index.json": encoded(index),
        "manifest.json": encoded([{"Config": path_of(config), "RepoTags": ["localhost/motet-witness:" + tag], "Layers": [path_of(layer)]}]),
        **{path_of(blob): blob for blob in (layer, config, manifest)},
    }
    folders = [("blobs", None, 0o755, 0), ("blobs/sha256", None, 0o755, 0)]
    return archive([*folders, *((name, data, 0o644, 0) for name, data in files.items())])


if __name__ == "__main__":
    Path(sys.argv[4]).write_bytes(image(Path(sys.argv[1]).read_bytes(), sys.argv[2], sys.argv[3]))
