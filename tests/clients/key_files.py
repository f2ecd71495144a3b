"""key_files - writes the key files that the cases describe. See README.md."""

import os
import re
from typing import Any

import lib

Z85 = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-:+=^!/*?&<>()[]{}@%$#"
NOBODY = 65534
USUAL = """metadata
    kind = "client"
    cluster-key = "<cluster>"
curve
    public-key = "<public>"
    secret-key = "<secret>"
"""


def pair(path: str) -> tuple[str, str]:
    """The public and the secret key in a file that dtctl wrote, as Z85."""
    with open(path, encoding="ascii") as file:
        found = dict(re.findall(r'(public|secret)-key = "(.*)"', file.read()))
    return found["public"], found["secret"]


def as_hex(key: str) -> str:
    """A Z85 key as 64 hex digits."""
    words = [key[start : start + 5] for start in range(0, len(key), 5)]
    return "".join(
        f"{sum(Z85.index(digit) * 85 ** place for place, digit in enumerate(word[::-1])):08x}"
        for word in words
    )


def write(path: str, form: dict[str, Any], keys: dict[str, str]) -> None:
    """Replace the file in one step. `keys` has what the placeholders stand for."""
    known = dict(keys)
    for name, key in keys.items():
        known.update({f"{name} hex": as_hex(key), f"{name} HEX": as_hex(key).upper()})
    text = form.get("text", USUAL)
    for old, new in form.get("replace", {}).items():
        lib.check(old in text, f"the key file has no {old!r} to replace")
        text = text.replace(old, new)
    text = re.sub(r"<([\w ]+)>", lambda found: known[found.group(1)], text) + "#" * form.get(
        "padding", 0
    )
    if form.get("owner") == "other" and os.geteuid() != 0:
        raise lib.Skipped("giving a file to another user needs root")
    with open(path + ".new", "wb") as file:
        file.write(text.encode(form.get("encoding", "utf-8")))
    os.chmod(path + ".new", int(form.get("mode", "600"), 8))
    if form.get("owner") == "other":
        os.chown(path + ".new", NOBODY, os.getegid())
    os.rename(path + ".new", path)
