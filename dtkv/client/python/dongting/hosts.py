"""The IP addresses behind an endpoint: which one to try next, and when to look the host name up. Pure.

libzmq looks names up on its only I/O thread, where one slow name server stalls every connection, and it tries only
the first address. So it is given IP addresses only. The rules are those of the C library:

- A name is looked up before its first connection, and again while its connection does not work.
- The addresses of a lookup stay in use until another lookup finds some, so a name server outage cuts nobody off.
- Every address gets its turn. An address that has worked is tried once more first.
- The first lookup asks for IPv4 only, because some name servers are slow to answer for IPv6.
"""

import ipaddress
from typing import List, Optional

from .kernel import backoff

LOOKUP_PAUSE_S = (0.25, 5.0)  # between lookups while the connection does not work; it doubles
PATIENCE_S = (0.5, 5.0)  # for one of several addresses; it doubles with each round through them


def _is_ip_address(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True


class Host:
    def __init__(self, endpoint: str) -> None:
        self.name = ""  # the host name to look up; empty if the endpoint has none
        self.looking = False  # a lookup is running
        self._endpoint = endpoint
        self._addresses: List[str] = []  # the one in use comes first; IPv6 ones are in brackets
        self._lookups = 0  # since the connection last worked
        self._failures = 0  # likewise
        self._lookup_due = 0.0  # no lookup begins before this time while an address is known
        self._source = self._port = ""
        if endpoint.startswith("tcp://"):
            # ZeroMQ allows SOURCE;HOST:PORT.
            source, semicolon, target = endpoint[len("tcp://") :].rpartition(";")
            host, _, self._port = target.rpartition(":")
            self._source = source + semicolon
            self.name = "" if _is_ip_address(host.strip("[]")) else host.strip("[]")

    def target(self) -> Optional[str]:
        """The endpoint to connect to, with an IP address. None: no address is known yet."""
        if not self.name:
            return self._endpoint
        return f"tcp://{self._source}{self._addresses[0]}:{self._port}" if self._addresses else None

    def patience(self) -> float:
        """How many seconds a connection may take before the next address gets its turn."""
        count = len(self._addresses)
        return backoff(PATIENCE_S, self._failures // count) if count > 1 else PATIENCE_S[1]

    def worked(self) -> None:
        """The handshake with the address in use succeeded."""
        self._lookups = self._failures = 0

    def failed(self) -> None:
        """No connection to the address in use came about."""
        self._failures += 1
        self._addresses = self._addresses[1:] + self._addresses[:1]

    def needs_lookup(self, now: float) -> bool:
        """Asked before each attempt to connect."""
        is_due = now >= self._lookup_due or not self._addresses
        return bool(self.name) and not self.looking and is_due

    def begin_lookup(self) -> bool:
        """Returns whether to ask for IPv6 addresses even if the name has IPv4 addresses."""
        self.looking = True
        return self._lookups > 0 or any(address.startswith("[") for address in self._addresses)

    def end_lookup(self, addresses: List[str], now: float) -> None:
        """Take the addresses that were found. Name servers vary their order, so the known ones keep their turns."""
        self.looking = False
        self._lookup_due = now + backoff(LOOKUP_PAUSE_S, self._lookups)
        self._lookups += 1
        if addresses:
            kept = [address for address in self._addresses if address in addresses]
            self._addresses = list(dict.fromkeys(kept + addresses))
