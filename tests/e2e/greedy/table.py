"""The table of operations and the result codes, as read from the source."""

from __future__ import annotations

import re
import runpy
from pathlib import Path
from typing import Any, NamedTuple

import lib

CODES = runpy.run_path(f"{lib.ROOT}/dtkv/client/python/dongting/codes.py")
CODE_NAMES = {number: name for name, number in CODES.items() if name.isupper()}


class Array(NamedTuple):
    """A part of a body's form. An element is an Array or the name of an argument."""

    elements: list[Any]
    repeats: bool


class Operation(NamedTuple):
    number: int
    name: str
    kind: str
    right: str
    inside: str
    charge: str
    form: Array | None
    limits: str  # What follows the semicolon.


def _array(words: list[str]) -> Array:
    """Consume the words up to the closing bracket."""
    elements: list[Any] = []
    while (word := words.pop(0)) != "]":
        elements.append(_array(words) if word == "[" else word)
    return Array(elements[:-1], True) if elements[-1:] == ["..."] else Array(elements, False)


def _operations() -> dict[str, Operation]:
    text = Path(lib.ROOT, "transport/protocol/protocol_operation.h").read_text(encoding="utf-8")
    text = text.replace("\\\n", "")
    found = {}
    for head, strings in re.findall(r'\bX \(([A-Z_]+, *\d+,[\w, ]+)((?:"[^"]*" *)+)', text):
        _, number, name, kind, right, *_, inside, _, _, charge = head.replace(",", " ").split()
        form, _, limits = "".join(re.findall('"([^"]*)"', strings)).partition(";")
        first, *words = re.findall(r"[][]|\.\.\.|[\w-]+", form.replace(" or nil", ""))
        array = _array(words) if first == "[" else None
        found[name] = Operation(int(number), name, kind, right, inside, charge, array, limits)
    lib.check_equal(len(found), len(re.findall(r"\bX \(", text)) - 1, "rows that were understood")
    return found


OPERATIONS = _operations()
