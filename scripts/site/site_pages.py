"""Collects the pages of the site. They keep their paths, so that their links hold."""

import json
import os
import re
import subprocess
from pathlib import Path
from typing import Any

import site_headers

LINK = re.compile(r"(```.*?```|`[^`\n]+`)|\]\(([^):#\s]+)(?=[#)])", re.S)
HEADERS = {
    "Client": ("dtkv/client",),
    "Embedded node": ("raft/engine", "raft/machine"),
}
TYPES = "dtkv/client/dt_client_types.h"


def write(path: Path, content: bytes) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)


def target_of(root: Path, page: str, link: str) -> str:
    return os.path.relpath((root / page).parent.joinpath(link).resolve(), root)


def adapt(text: str) -> str:
    """MkDocs needs the title first, four spaces inside a numbered item, and bare pipes in a table's code."""

    def indent(item: re.Match[str]) -> str:
        return item[0].replace("\n ", "\n  ") + "\n" * ("\n\n" in item[0])

    def unescape(row: re.Match[str]) -> str:
        return re.sub(r"`[^`]*`", lambda code: code[0].replace("\\|", "|"), row[0])

    text = re.sub(r"\A<!--.*?-->\s*", "", text, flags=re.S)
    text = re.sub(r"^\d\. .*(\n+   .*)+", indent, text, flags=re.M)
    return re.sub(r"^\|.*", unescape, text, flags=re.M)


def add(root: Path, pages: Path, name: str) -> str:
    """Copy a file and all that it links to, and return its name among the pages."""
    source = root / name
    if (source / "README.md").exists():
        return add(root, pages, f"{name}/README.md")
    page = name.removesuffix(".in").lstrip(".")  # MkDocs leaves out hidden folders.
    page += "" if source.suffix in (".md", ".png") else ".md"
    if (pages / page).exists() or not source.exists():
        return page

    def follow(link: re.Match[str]) -> str:
        if link[1]:
            return link[0]
        target = add(root, pages, target_of(root, name, link[2]))
        return "](" + os.path.relpath(pages / target, (pages / page).parent)

    listing = "".join(f"{each.name}\n" for each in sorted(source.glob("*")))
    content = listing.encode() if source.is_dir() else source.read_bytes()
    write(pages / page, content)
    if source.suffix == ".md":
        write(pages / page, LINK.sub(follow, adapt(content.decode())).encode())
    elif source.suffix != ".png":
        head = f"# {name}\n\n````{source.suffix[1:]}\n"
        write(pages / page, head.encode() + content + b"````\n")
    return page


def add_headers(root: Path, pages: Path) -> list[Any]:
    scratch = pages.parent
    places = f"-DPROJECT_SOURCE_DIR={root}", f"-DPROJECT_BINARY_DIR={scratch}"
    subprocess.run(["cmake", *places, "-P", root / "cmake/client_header.cmake"], check=True)
    sections = []
    for title, folders in HEADERS.items():
        names = []
        for path in sorted(path for each in folders for path in root.glob(f"{each}/dt_*.h*")):
            name = str(path.relative_to(root)).removesuffix(".in")
            source = (scratch / "include" / name if name == TYPES else path).read_text("utf-8")
            if 'extern "C"' in source:
                names.append(f"{name}.md")
                write(pages / names[-1], site_headers.page(Path(name).name, source).encode())
        sections.append({title: names})
    return sections


def book(root: Path, index: str, folder: str) -> list[str]:
    """The pages of a folder, in the order in which the tables of an index page link to them."""
    links = LINK.findall((root / index).read_text("utf-8").split("\n|", 1)[-1])
    linked = [target_of(root, index, link) for _, link in links if link]
    own = sorted(str(path.relative_to(root)) for path in root.glob(f"{folder}/*.md"))
    return sorted(own, key=[index, *linked, *own].index)


def collect(root: Path, pages: Path) -> list[Any]:
    """Fill the folder `pages`, and return the navigation."""
    headers = add_headers(root, pages)
    add(root, pages, "README.md")
    books = {
        name: book(root, f"docs/{name}/README.md", f"docs/{name}")
        for name in ("use", "operate", "reference", "internals")
    }
    clients = [
        {"C": "dtkv/client/MANUAL.md"},
        {"Python": ["dtkv/client/python/README.md"]},
        {"JavaScript": ["dtkv/client/js/README.md"]},
        {"Go": ["dtkv/client/go/README.md"]},
        {"Java": ["dtkv/client/java/README.md"]},
    ]
    further: list[Any] = [
        {"Checked models": ["tests/model/README.md"]},
        {"Design notes": book(root, "docs/design/README.md", "docs/design")},
    ]
    return [
        {"Start": ["README.md", *book(root, "docs/README.md", "docs/start"), "CHANGELOG.md"]},
        {"Use": [*books["use"], {"Demos": ["demos/README.md"]}]},
        {"Operate": books["operate"]},
        {"Reference": books["reference"]},
        {"Clients": clients},
        {"C headers": headers},
        {"Internals": books["internals"] + further},
    ]


def embed_search(site: Path) -> None:
    """Write the script that theme/offline.js needs."""
    index = (site / "search/search_index.json").read_text("utf-8")
    (worker,) = site.glob("assets/javascripts/workers/search*.js")
    code = json.dumps(worker.read_text("utf-8"))
    (site / "search/search_index.js").write_text(f"var __index = {index}, __worker = {code};\n")
