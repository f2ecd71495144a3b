"""Endpoints as people write them, turned into the form that ZeroMQ expects. Pure."""

import re
from typing import List

PORT = 9332


def split_endpoints(text: str) -> List[str]:
    """The endpoints of a list with commas or spaces between them. The path of a unix socket may contain spaces."""
    return [found.strip() for found in re.findall(r"ipc://[^,]*|[^,\s]+", text)]


def to_address(endpoint: str) -> str:
    """Accepts HOST or HOST:PORT, optionally after tcp:// or http://, and ipc://PATH.

    An IPv6 address needs brackets if a port follows it.
    """
    address = endpoint.strip()
    if address.startswith("ipc://") and "," not in address:
        return address
    scheme = re.match("(tcp|http)://", address, re.IGNORECASE)  # other stores' clients want http://
    if scheme:
        address = address[scheme.end() :].rstrip("/")
    if not address or re.search(r"[\s,/]", address):
        raise ValueError(
            f"{endpoint!r} is not an endpoint: write HOST:PORT, with the port on which a node serves clients"
        )
    if re.fullmatch(r"[0-9a-fA-F.]*(:[0-9a-fA-F.]*){2,}(%[^:]+)?", address):
        address = f"[{address}]"
    host, colon, port = address.rpartition(":")
    if address.endswith("]") or not colon:
        return f"tcp://{address}:{PORT}"
    if not host:
        raise ValueError(f"{endpoint!r} is not an endpoint: it has no host")
    if not port.isdigit() or not 0 < int(port) < 65536:
        raise ValueError(f"{endpoint!r} is not an endpoint: {port!r} is not a port from 1 to 65535")
    return f"tcp://{address}"
