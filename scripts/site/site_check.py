"""Finds what MkDocs lets pass: links to missing headings, use of the network, and a wrong layout."""

import os
import re
from collections.abc import Iterator
from html import unescape
from itertools import zip_longest
from pathlib import Path
from urllib.parse import unquote

from markdown_it import MarkdownIt

BLOCK = re.compile(r"<(li|ul|ol|pre|td|h\d)\b[^>]*>(?=(.{0,60}))", re.S)
REMOTE = re.compile(r'<(?:script|img|link)\b[^>]*(?:src|href)="((?:\w+:)?//[^"]*)')


def faults(pages: Path, site: Path) -> Iterator[str]:
    built = {path: path.read_text("utf-8") for path in site.rglob("*.html")}
    commonmark = MarkdownIt().enable("table")
    for source in sorted(pages.rglob("*.md")):
        name = source.relative_to(pages)
        path = site / name.with_name("index.html" if name.stem == "README" else f"{name.stem}.html")
        article = built[path].partition("<article")[2].partition("</article>")[0]
        for address in REMOTE.findall(built[path]):
            yield f"{name}: loads {address} from the network"
        for link, anchor in re.findall(r'<a href="([^":#]*)#([^"]+)"', article):
            target = Path(os.path.normpath(path.parent / link)) if link else path
            if f'id="{unquote(anchor)}"' not in built.get(target, ""):
                yield f"{name}: the link {link}#{anchor} is broken"
        for line in re.findall(r"<pre>(?:<span></span>)?<code>( \S.*)", article):
            yield f"{name}: a reader would copy a leading space with {unescape(line)!r}"
        expected = BLOCK.findall(commonmark.render(source.read_text("utf-8")))
        for want, got in zip_longest(expected, BLOCK.findall(article), fillvalue=("", "")):
            if want[0] != got[0]:
                near = unescape(want[1] or got[1])
                yield f"{name}: MkDocs makes <{got[0]}> of <{want[0]}> at {near!r}"
                break
