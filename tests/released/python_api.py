"""python_api - prints the public interface of the Python package `dongting`, one fact a line.

usage: python_api.py FOLDER

FOLDER contains the package. A program that relies only on these lines runs with any version that has all of them,
and that has no further `required` line for a function that it calls.
"""

import importlib
import inspect
import sys
from collections.abc import Iterator
from typing import Any

PROTOCOLS = (
    "__init__",
    "__enter__",
    "__exit__",
    "__aenter__",
    "__aexit__",
    "__iter__",
    "__next__",
    "__aiter__",
    "__anext__",
    "__await__",
)


def _parameters(name: str, function: Any) -> Iterator[str]:
    for position, parameter in enumerate(inspect.signature(function).parameters.values()):
        if parameter.kind in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD):
            continue
        if parameter.kind != parameter.KEYWORD_ONLY:
            yield f"position {name} {position} {parameter.name}"
        if parameter.kind != parameter.POSITIONAL_ONLY:
            yield f"keyword {name} {parameter.name}"
        if parameter.default is parameter.empty:
            yield f"required {name} {parameter.name}"
        elif isinstance(parameter.default, (int, float, str, bytes, type(None))):
            yield f"default {name} {parameter.name} {parameter.default!r}"


def _describe(name: str, value: Any) -> Iterator[str]:
    yield f"name {name}"
    if inspect.isclass(value):
        if issubclass(value, BaseException):
            yield from (f"base {name} {base.__name__}" for base in value.__mro__)
        yield from (
            f"field {name} {position} {field}"
            for position, field in enumerate(getattr(value, "_fields", ()))
        )
        for member, inner in inspect.getmembers(value):
            if member[0] != "_" or (member in PROTOCOLS and inspect.isfunction(inner)):
                yield f"name {name}.{member}"
                # Programs get stores, locks and watches from functions and do not construct them.
                if (
                    inspect.isroutine(inner)
                    and not inspect.isbuiltin(inner)
                    and not inspect.ismethoddescriptor(inner)
                    and member[0] != "_"
                ):
                    yield from _parameters(f"{name}.{member}", inner)
    elif inspect.isfunction(value):
        yield from _parameters(name, value)


def main() -> None:
    sys.path.insert(0, sys.argv[1])
    package = importlib.import_module("dongting")
    aio = importlib.import_module("dongting.aio")
    public = {name: getattr(package, name) for name in package.__all__}
    public |= {f"aio.{name}": getattr(aio, name) for name in ("connect", "Store", "Lock", "Watch")}
    # The operations of a transaction have the names of the store's methods.
    public |= {
        f"do.{name}": value
        for name, value in vars(package.do).items()
        if name[0] != "_" and hasattr(package.Store, name)
    }
    for name, value in public.items():
        print(*_describe(name, value), sep="\n")


if __name__ == "__main__":
    main()
