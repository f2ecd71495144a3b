"""Parses the text of a client key file, in every form that the C library accepts (transport/security/key_file.h). Pure.

    line  = [ name [ "=" value ] ] [ "#" comment ]
    value = text in double or single quotes, or text without quotes up to a "#", or keys in Z85 without quotes

A name without a value begins a section. The client's key pair is in the section `curve`. No message shows a key.
"""

import codecs
import re
import struct
from typing import Dict, List, NamedTuple, Optional, Tuple

from .endpoints import split_endpoints

BYTES_MAX = 16 * 1024
CLUSTER_KEYS_MAX = 2  # the old and the new one, while the cluster key is changed
BLANKS = " \t\xa0"  # text that is copied from a web page brings no-break spaces with it
Z85 = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-:+=^!/*?&<>()[]{}@%$#"


class Key(NamedTuple):
    public: bytes  # all keys are in Z85, as ZeroMQ wants them
    secret: bytes
    cluster: List[bytes]  # a node proves that it has one of these
    endpoints: List[str]  # where the nodes are, if the file says so


def _decode(data: bytes) -> str:
    """UTF-8, or UTF-16, which is recognised by its byte order mark."""
    try:
        if data[:2] in (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE):
            text = data.decode("utf-16")
        else:
            text = data.decode("utf-8-sig", "replace")  # a comment may be in any encoding
    except UnicodeError:
        text = "\0"
    if "\0" in text:
        raise ValueError(
            "unknown text encoding; save the file as UTF-8, or as UTF-16 with a byte order mark"
        )
    return text


def _read_value(name: str, text: str) -> str:
    if text[:1] in ("'", '"'):
        value, quote, rest = text[1:].partition(text[0])
        if not quote:
            raise ValueError("the closing quote is missing")
        if rest.lstrip(BLANKS)[:1] not in ("", "#"):
            raise ValueError("there is text after the closing quote")
        return value
    if "\u2018" <= text[:1] <= "\u201f":
        raise ValueError('these are typographic quotes; write " instead')
    if name.endswith("-key") and all(
        len(word) == 40 and set(word) <= set(Z85) for word in re.split(", *", text)
    ):
        return text  # "#" is a digit of Z85 here, not the start of a comment
    return text.partition("#")[0].rstrip(BLANKS)


def _read_line(line: str) -> Tuple[str, Optional[str]]:
    """The name and the value. A line that begins a section has no value."""
    if re.search(r"[\x00-\x08\x0a-\x1f]", line):
        raise ValueError("it has a control character")
    found = re.fullmatch(f"([^{BLANKS}=#\"']+)[{BLANKS}]*(?:=[{BLANKS}]*(.*)|#.*)?", line)
    if not found:
        raise ValueError("expected: name = value")
    return found[1], None if found[2] is None else _read_value(found[1], found[2])


def _read_key(name: str, text: str) -> bytes:
    """A key in Z85 or in hexadecimal digits, returned in Z85."""
    if re.fullmatch("[0-9a-fA-F]{64}", text):
        words = struct.unpack(">8I", bytes.fromhex(text))
        return "".join(
            Z85[word // 85**power % 85] for word in words for power in range(4, -1, -1)
        ).encode()
    if len(text) != 40:
        raise ValueError(
            f"{name} has {len(text)} characters, but a key must be 40 characters or 64 hexadecimal digits"
        )
    for start in range(0, 40, 5):
        digits = [Z85.find(letter) for letter in reversed(text[start : start + 5])]
        word = sum(digit * 85**power for power, digit in enumerate(digits))
        if -1 in digits or word >= 1 << 32:
            raise ValueError(f"{name} is not a valid key: at least one character is wrong")
    return text.encode()


class _Settings:
    """What the lines read so far have said."""

    def __init__(self) -> None:
        self.section = "curve"
        self.pair: Dict[str, bytes] = {}
        self.cluster: List[bytes] = []
        self.endpoints: List[str] = []

    def take(self, name: str, value: Optional[str]) -> None:
        if value is None:
            self.section = name
        elif name == "kind" and value == "cluster":
            raise ValueError(
                "this is a cluster key, which only nodes may have; "
                "make a client key with: dtctl key new FILE --cluster KEY"
            )
        elif name == "kind" and value != "client":
            raise ValueError("kind must be cluster or client")
        elif name == "cluster-key":
            self.cluster += [_read_key(name, word) for word in re.findall(r"[^, \t]+", value)]
            if len(self.cluster) > CLUSTER_KEYS_MAX:
                raise ValueError(
                    f"there are more than {CLUSTER_KEYS_MAX} cluster keys; remove those that are no longer used"
                )
        elif name == "endpoints":
            self.endpoints = split_endpoints(value)
        elif name in ("public-key", "secret-key") and self.section == "curve":
            key = _read_key(name, value)
            if self.pair.setdefault(name, key) != key:
                raise ValueError(
                    f"a different {name} appears earlier in the file; were two files joined?"
                )


def parse_key(data: bytes) -> Key:
    """The key in the bytes of a file. ValueError says what is wrong, and in which line."""
    if len(data) > BYTES_MAX:
        raise ValueError(f"it is not a key file: it is larger than {BYTES_MAX} bytes")
    settings = _Settings()
    for number, line in enumerate(re.split(r"\r\n|\r|\n", _decode(data)), 1):
        line = line.strip(BLANKS)
        try:
            if line and not line.startswith("#"):
                settings.take(*_read_line(line))
        except ValueError as error:
            raise ValueError(f"line {number}: {error}") from None
    if "public-key" not in settings.pair:
        raise ValueError(
            "it has a secret-key but no public-key"
            if settings.pair
            else "there is no key in it; make one with: dtctl key new FILE --cluster KEY"
        )
    if "secret-key" not in settings.pair:
        raise ValueError("it is only the public half of a key: it has no secret-key")
    if not settings.cluster:
        raise ValueError("it has no cluster-key; add one with: dtctl key trust FILE KEY")
    public, secret = settings.pair["public-key"], settings.pair["secret-key"]
    return Key(public, secret, settings.cluster, settings.endpoints)
