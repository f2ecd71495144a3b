"""Looks up host names, each on a thread of its own, so that nothing else waits for a name server."""

import socket
import threading
from typing import Any, Callable, List, Tuple

ADDRESSES_MAX = 8  # of one name and address family


def _ask(name: str, family: int) -> Tuple[List[str], str]:
    """The addresses of one family, or the reason why there are none."""
    try:
        found = socket.getaddrinfo(name, None, family, socket.SOCK_STREAM)
    except (OSError, ValueError) as error:
        if name.lower() == "localhost":  # small containers have no hosts file
            return ["127.0.0.1" if family == socket.AF_INET else "[::1]"], ""
        return [], getattr(error, "strerror", None) or str(error)
    return [_to_text(item[4]) for item in found if item[0] == family][:ADDRESSES_MAX], ""


def _to_text(address: Tuple[Any, ...]) -> str:
    if len(address) == 2:
        return str(address[0])
    return f"[{address[0]}%{address[3]}]" if address[3] else f"[{address[0]}]"


def look_up(name: str, both_families: bool, answer: Callable[[List[str], str], None]) -> None:
    """Begin a lookup. `answer` is called once, on any thread, with the addresses or the reason why there are none."""

    def run() -> None:
        addresses, why = _ask(name, socket.AF_INET)
        if both_families or not addresses:
            addresses += _ask(name, socket.AF_INET6)[0]
        answer(addresses, why)

    try:
        # A lookup cannot be interrupted. As a daemon, its thread does not delay the end of the program.
        threading.Thread(target=run, name="dongting-lookup", daemon=True).start()
    except RuntimeError as error:  # the process may start no more threads
        answer([], str(error))
