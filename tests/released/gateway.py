"""gateway - the dtetcd of a chosen version, and etcd's keys written and read through it."""

import base64
import contextlib
import os
from collections.abc import Iterator
from typing import Any

import release  # noqa: F401  where etcd_lib is
import etcd_lib
import lib

PROGRAM = "dtkv/etcd/dtetcd"
LEASE_S = 10**5  # outlives every test


def is_built(build: str) -> bool:
    """A build leaves the gateway out if its libraries are missing."""
    return os.path.exists(os.path.join(build, PROGRAM))


def _base64(data: bytes) -> str:
    return base64.b64encode(data).decode()


class Gateway(etcd_lib.Gateway):
    """The dtetcd of a build directory."""

    def __init__(self, workspace: lib.Workspace, build: str, endpoints: str, *flags: str) -> None:
        super().__init__(workspace, endpoints, "dtetcd", *flags)
        self.build = build

    def arguments(self) -> list[str]:
        return [
            os.path.join(self.build, PROGRAM),
            "--endpoint",
            self.endpoints,
            "--listen",
            self.url,
            *self.flags,
        ]

    def fill(self, prefix: str) -> None:
        """Write keys whose names need escaping, a key twice, a key with a lease, and remove a key."""

        def key(name: bytes) -> str:
            return _base64(prefix.encode() + name)

        for name in (b"/a/b", b"/a/b", b"/a.b", b"/a", b"/100%", b"/\x00\xff", b"/removed"):
            self.call("/v3/kv/put", {"key": key(name), "value": _base64(name + b"\xfe")})
        self.call("/v3/kv/deleterange", {"key": key(b"/removed")})
        lease = self.call("/v3/lease/grant", {"TTL": LEASE_S})["ID"]
        self.call("/v3/kv/put", {"key": key(b"/leased"), "value": _base64(b"1"), "lease": lease})

    def keys(self) -> list[Any]:
        """All keys with their values, revisions, versions and leases."""
        return list(
            self.call("/v3/kv/range", {"key": _base64(b"\0"), "range_end": _base64(b"\0")}).get(
                "kvs", []
            )
        )


@contextlib.contextmanager
def running(workspace: lib.Workspace, build: str, endpoints: str, *flags: str) -> Iterator[Gateway]:
    """A gateway that runs for the length of a `with` block."""
    gateway = Gateway(workspace, build, endpoints, *flags)
    gateway.start()
    try:
        yield gateway
    finally:
        gateway.kill()
