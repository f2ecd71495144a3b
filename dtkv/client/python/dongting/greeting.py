"""Reads the greeting of a port that has closed a connection, because libzmq does not say how far it came."""

import socket
import threading
from typing import Callable, Optional

from .links import OPEN_S

PROMPT = b"\xff" + bytes(8) + b"\x7f\x03"  # ZeroMQ's signature and major version
MECHANISM = slice(12, 32)  # in the greeting


def _read(endpoint: str) -> Optional[str]:
    host, _, port = endpoint[len("tcp://") :].rpartition(";")[2].rpartition(":")
    try:
        with socket.create_connection((host.strip("[]"), int(port)), OPEN_S) as connection:
            connection.sendall(PROMPT)
            with connection.makefile("rb") as stream:
                greeting = stream.read(MECHANISM.stop)
    except ConnectionError:
        return ""
    except (OSError, ValueError):
        return None
    return greeting[MECHANISM].rstrip(b"\0").decode("latin-1") if greeting[:1] == b"\xff" else ""


def ask(endpoint: str, answer: Callable[[Optional[str]], None]) -> None:
    """`answer` is called once, on any thread, with "CURVE" or "NULL". "": no node greets there. None: not known."""
    if not endpoint.startswith("tcp://"):
        answer(None)
        return
    try:
        threading.Thread(
            target=lambda: answer(_read(endpoint)), name="dongting-greeting", daemon=True
        ).start()
    except RuntimeError:  # the process may start no more threads
        answer(None)
