"""The key file of a store: who the client is, and whose nodes it trusts. It is read again when a node refuses it."""

import os
import stat
from typing import Optional, Tuple

import zmq

from .key_text import BYTES_MAX, Key, parse_key


def _is_open_to_others(file: os.stat_result) -> bool:
    """The owner of a file chooses its group: a key that belongs to root and is read through a group is kept well."""
    if not hasattr(os, "geteuid"):  # Windows has access lists, and reports every file as open
        return False
    others = stat.S_IRWXO | (stat.S_IRWXG if file.st_uid == os.geteuid() else 0)
    return stat.S_ISREG(file.st_mode) and bool(file.st_mode & others)


def read_key(path: str) -> Key:
    """Read a key file. OSError: it cannot be read. ValueError: it cannot be used; the message says what to do."""
    with open(path, "rb") as file:
        if _is_open_to_others(os.fstat(file.fileno())):
            raise ValueError(f"{path}: others can read the secret key; run: chmod 600 {path}")
        data = file.read(BYTES_MAX + 1)
    try:
        key = parse_key(data)
    except ValueError as error:
        raise ValueError(f"{path}: {error}") from None
    if zmq.curve_public(key.secret) != key.public:
        raise ValueError(f"{path}: its public-key does not belong to its secret-key")
    return key


class KeyFile:
    """The last usable key that a file held."""

    def __init__(self, path: str) -> None:
        # The program may change its directory later. Links are not resolved, because a renewal may replace them.
        path = os.path.expanduser(path)
        self._path = path if os.path.isabs(path) else os.path.join(os.getcwd(), path)
        self._is_regular = os.path.isfile(path)  # a pipe can be read only once
        self.key = read_key(path)
        self.trouble = ""  # why the last reload failed; empty if it succeeded

    def reload(self) -> bool:
        """Read the file again, and return whether its key has changed. A missing or half-written file changes nothing."""
        before = self.key
        try:
            self.key = read_key(self._path) if self._is_regular else before
            self.trouble = ""
        except (OSError, ValueError) as error:
            self.trouble = f"cannot reload the key file: {error}"
        return self.key != before


def refusal(
    encrypts: bool, event: str, value: int, mechanism: Optional[str] = None
) -> Tuple[str, bool]:
    """Why a connection failed, and whether the failure is final.

    A closed connection does not reveal its cause, so that is taken from the `mechanism` of the port's greeting.
    """
    if event == "auth" and value == 400:
        return (
            "the node does not know this client's key; ask an administrator to add it (dtctl access add)"
            if encrypts
            else "the node denies access to this user"
        ), True
    if event == "mechanism" or (event, mechanism) == ("detail", "NULL" if encrypts else "CURVE"):
        return (
            "the node's connections are not encrypted; leave the key out when you connect"
            if encrypts
            else "the node's connections are encrypted; a key is needed"
        ), event == "mechanism"
    if event != "detail":
        return "no connection", False
    if mechanism == "":
        return (
            "no node greets at this address: the node behind a tunnel or load balancer may be down, "
            "or this is not a node's client endpoint"
        ), False
    if mechanism == "CURVE":
        return "the key may be wrong: the key file's cluster-key does not match this node's", False
    if encrypts:
        return "the connection was closed: the node may be down, or the key may be wrong", False
    return "the connection was closed: the node may be down, or a key is needed", False
