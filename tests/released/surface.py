"""surface - what scripts, clients and monitoring rely on, as plain lines: taken from programs, documents and a node.

usage: surface.py

Writes surface-VERSION.txt from the last release. test_surface.py looks for each of its lines in today's.
"""

import glob
import os
import re
import urllib.request
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import yaml

import gateway
import release
from contents import admin_socket
from lib import Cluster, Node, Workspace, run, until
from helpers.console import JSON, Http

PATH = os.path.join(release.HERE, f"surface-{release.VERSION}.txt")

# Tables of docs/internals/PROTOCOL.md that give numbers to names, by their first two headings.
PROTOCOL = (
    ("number", "operation"),
    ("bit", "name"),
    ("code", "name"),
    ("number", "header"),
    ("limit", "value"),
)

# One after the other, on a new node; what they tell in JSON.
ASKED = (
    "put k 1",
    "put -p a.b.c 2",
    "put --previous k 3",
    "put -s a.s- 1",
    "put --ttl 10h t 1",
    "mkdir a.d",
    "incr n 5",
    "mv n m",
    "cas --absent c 1",
    "get k",
    "ls -lRv",
    "tree",
    "rm m",
    "txn -|get k",
    "batch -|get k\nput k 4",
    "session open --ttl 10h",
    "ttl t 9h",
    "diff . 4",
    "watch . --from 4 --previous -n 2",
    "watch a -i -w 300ms",
    "import FILES --to i",
    "export a FOLDER",
    "snapshot take",
    "snapshot save FILE",
    "group add 7",
    "mount there 7",
    "mounts",
    "unmount there",
    "group ls",
    "group show 7",
    "group status 7",
    "group set 7 read-lease=no",
    "group rm 7",
    "status",
    "info",
    "members",
    "cluster",
    "ping -c 1",
    "version",
    "get none",
    "lock held -- SELF lock --list held",
    "unlock held",
    "quota set a --keys 100 --bytes 1MiB",
    "quota show",
    "session open --id 4711 --ttl 10h",
    "session ls -l",
    "ls a --from b",
    "ls -l .",
    "ttl t",
    "txn -|if version k > 0\nthen incr sum 1\nthen ls a",
    "put --trace k 5",
    "node settings",
    "snapshot status FILE",
    "snapshot restore FILE a --to back",
    "forget 4",
)
# These need the catalog.
ASKED_LATER = (
    "versions conf --count 5 --age 1d",
    'apply - --to conf --format json -m why|{"port": 1}',
    'apply - --to conf --format json --dry-run|{"port": "any"}',
    "log conf",
    "topic add q.t --keep 1d",
    "topic add q.feed --source conf",
    "topic add q.p --partitions 2",
    "topic partition q.p -k k",
    "topic set q.t --max-messages 100",
    "publish q.t one -k k -H a=1",
    "publish q.t --producer p|two\nthree",
    "producer list q.t",
    "timer set q.t later v --delay 10h",
    "timer list q.t",
    "timer show q.t later",
    "timer cancel q.t none",
    "read q.t --consumer reader -n 1",
    "position set q.t reader first",
    "queue add q.t w --max-attempts 1",
    "work q.t --consumer w -n 1 -- false",
    "queue show q.t w",
    "queue dead q.t w --values",
    "queue redrive q.t w --all",
    "queue jobs q.t w",
    "topic show q.t",
    "topic list",
    "topic trim q.t --before 1",
    "topic rm q.feed --yes",
    "catalog set moves-max 3",
    "catalog show",
    "node ls",
    "level show",
    "move-subtree a --to new",
    "plan ls",
    "backup save BACKUP",
    "backup verify BACKUP",
    "backup restore BACKUP i --to again",
    "raise-index --by 1000",
)
ASKED_OF_A_SHARDED_TREE = (
    "put --type number conf.size 1",
    "secret conf.size",
    'apply - --to ordered --format json --keep-order|{"z": 1, "a": 2}',
    "watch . -i --cursor -w 1s",
    "queue set q.t w --fair yes --rate 100/s --jitter 50%",
    "queue cancel q.t w 2",
    "timer set q.t yearly v --cron @yearly --zone Asia/Tokyo",
    "timer show q.t yearly",
    "set guessed 1",
    "del guessed",
    "topic add -p deep.er.t",
    "queue add -p deep.jobs w",
    'apply -p - --to deep.down.conf --format json|{"port": 1}',
    "import -p FILES --to deep.files.i",
    "log guessed --removed",
    "prepare --dir PREPARED --in-place --etcd db1 db2 db3",
    "log ordered",
    "untrack none",
    "forget --versions --yes guessed",
    "group set 1 history-bytes-max=32MiB",
)
# The second command lists the first one's transaction only until the coordinator's next tick.
ASKED_ACROSS = ("txn -|then put a.across 1\nput across 1", "transactions")
ASKED_ABOUT_RULES = (
    "access init --open",
    "access add alice",
    "access grant alice read a",
    "access show",
    "access check alice write a",
    "access revoke alice read a",
    "access rm alice",
)

# The fields of these commands are listed for each action.
WITH_ACTIONS = "group|topic|timer|queue|producer|catalog|backup"

# Requests to the console, one after the other: method, path and body.
ROUTES = (
    "PUT /v1/keys/web/k 1",
    "PUT /v1/keys/web/k 2",
    "PUT /v1/keys/web/d/",
    "GET /v1/keys/web/k",
    "GET /v1/keys/web/k?meta",
    "GET /v1/keys/t?meta",
    "GET /v1/keys/web",
    "GET /v1/keys/web/?values",
    "GET /v1/keys/web/?names",
    "GET /v1/keys/web/?recursive",
    "GET /v1/keys/web/?limit=1",
    "GET /v1/keys/web/?count",
    "GET /v1/keys/web/?match=k",
    "GET /v1/keys/none",
    "GET /v1/history/web/k",
    "DELETE /v1/keys/web/k",
    "DELETE /v1/keys/web/",
    "DELETE /v1/keys/web",
    "DELETE /v1/keys/web?recursive",
    "GET /v1/cluster",
    "GET /v1/locks/",
    "GET /v1/sessions",
    'POST /v1/sessions {"do":"open","ttl_ms":36000000}',
    "GET /v1/quotas/",
    'POST /v1/cluster/leader {"group":1,"dry_run":true}',
    'POST /v1/cluster/members {"group":1,"do":"demote","node":3,"dry_run":true}',
    "GET /",
    "GET /v1/slow",
)


def _program(build: str, name: str) -> str:
    places = {
        "dtd": "dtkv/dtd",
        "dtctl": "dtkv/cli/dtctl",
        "dtutl": "storage/dtutl",
        "dtbench": "dtkv/bench/dtbench",
    }
    return os.path.join(build, places[name])


def _flags(who: str, text: str) -> Iterable[str]:
    """Each flag of a help, and whether it takes a value."""
    for short, long, value in re.findall(
        r"^ +(-\w)?,? *(--[a-z][a-z0-9-]*)?((?: (?:[A-Z]\w*|\w+\|\w+))?)", text, re.M
    ):
        yield from (
            f"flag {who} {flag}{' VALUE' if value else ''}" for flag in (short, long) if flag
        )


def of_programs(build: str, old_defaults: dict[str, str] | None = None) -> Iterable[str]:
    """Flags, commands, exit codes, settings with their defaults, and variables of the environment."""
    for name in ("dtd", "dtctl", "dtutl", "dtbench"):
        program = _program(build, name)
        text = run([program, "--help"]).text
        yield from _flags(name, text)
        codes = re.search(r"^exit codes?\b(.*?)(?:\n\n[a-zA-Z]|\Z)", text, re.I | re.M | re.S)
        for code in re.findall(r"(?<![\w-])(\d+)(?=,| +[a-z])", codes.group(1) if codes else ""):
            yield f"exit {name} {code}"
        words = run(["strings", "-d", program]).text
        for variable in re.findall(
            r"(?:^|export )((?:DTCTL|DONGTING)_[A-Z_]+)(?:$|=)", words, re.M
        ):
            yield f"environment {name} {variable}"
    dtctl = _program(build, "dtctl")
    for command in re.findall(
        r"^  ([a-z][a-z-]*) +\S", run([dtctl, "--help"]).text.split("Global flags")[0], re.M
    ):
        yield f"command {command}"
        if command != "help":
            yield from _flags(f"dtctl {command}", run([dtctl, command, "--help"]).text)
    for name in ("GROUP", "OUTPUT", "CONSISTENCY", "MAX_AGE", "MIN_INDEX", "GUARD", "SESSION"):
        code = run(
            [dtctl, "-e", "tcp://127.0.0.1:1", "-t", "1ms", "get", "k"],
            env={f"DTCTL_{name}": "?"},
            code=None,
        ).code
        yield f"environment dtctl DTCTL_{name}=?: {code}"
    yield from _settings(_program(build, "dtd"), old_defaults)


def _settings(dtd: str, old_defaults: dict[str, str] | None = None) -> Iterable[str]:
    """Settings with their defaults, and where else they are looked for. Old defaults are set instead."""
    text = given = run([dtd, "--print-config"]).text
    for name, value in (old_defaults or {}).items():
        given = re.sub(rf'^({name} *= )".*?"', rf'\1"{value}"', given, flags=re.M)
    settings = re.findall(r'^(\S+) *= "(.*?)"', given, re.M)
    environment = {
        f"DTD_{name.upper().replace('-', '_')}": value for name, value in settings if value
    }
    told = (
        text
        + run([dtd, "--print-config"], env=environment).text
        + run([dtd, "--config", "/dev/stdin", "--print-config"], stdin=given.encode()).text
    )
    yield from (
        f"setting {name} = {value} by {source}"
        for name, value, source in re.findall(r'^(\S+) *= (".*?") *# (\w+)', told, re.M)
    )


def of_protocol(source: str) -> Iterable[str]:
    """Numbers and names, as the document tells them; other tests hold the programs to that."""
    pages = (
        Path(source, f"docs/{name}.md") for name in ("internals/PROTOCOL", "reference/OPERATIONS")
    )
    text = "".join(page.read_text(encoding="utf-8") for page in pages)
    tables = re.findall(r"^(\|.*\|)\n\|[-|]+\|\n((?:\|.*\|\n)+)", text, re.M)
    for head, rows in tables:
        headings = [cell.strip() for cell in head.strip("|").split("|")]
        if tuple(headings[:2]) not in PROTOCOL:
            continue
        for row in rows.splitlines():
            cells = [cell.strip() for cell in row.strip("|").split("|")]
            if headings[1] == "header":
                yield from (
                    f"option {cells[0]} of {where}: {name}"
                    for where, name in zip(headings[1:], cells[1:])
                    if name
                )
            elif headings[:2] == headings[2:4]:  # several rows side by side
                yield from (
                    f"code {cells[at]} {cells[at + 1]}"
                    for at in range(0, len(cells), 2)
                    if cells[at]
                )
            else:
                yield f"{headings[0] if headings[0] != 'number' else 'operation'} {cells[0]} {cells[1]}"


def of_openapi(source: str) -> Iterable[str]:
    """Routes and fields as the description of the HTTP API has them; another test holds the node to that."""
    (path,) = glob.glob(os.path.join(source, "dtkv/**/page/openapi.yaml"), recursive=True)
    with open(path, encoding="utf-8") as file:
        document = yaml.load(file, yaml.CSafeLoader)
    components = document["components"]
    for path, methods in document["paths"].items():
        common = methods.pop("parameters", [])
        for method, operation in methods.items():
            route = f"openapi {method.upper()} {path}"
            yield from (f"{route}: status {status}" for status in operation["responses"])
            for parameter in common + operation.get("parameters", []):
                shared = components["parameters"].get(parameter.get("$ref", "").split("/")[-1])
                yield f"{route}: parameter {(shared or parameter)['name']}"
    for name, schema in components["schemas"].items():
        for field, described in schema.get("properties", {}).items():
            yield f"openapi {name}.{field} {described.get('type', '')}".strip()
            yield from (f"openapi {name}.{field} = {word}" for word in described.get("enum", []))


def _fields(name: str, value: Any) -> Iterable[str]:
    if isinstance(value, dict):
        for key, inner in value.items():
            yield from _fields(f"{name}.{key}" if name else key, inner)
    elif isinstance(value, list):
        for inner in value:
            yield from _fields(f"{name}[]", inner)
    else:
        yield f"{name} {type(value).__name__}"


def _metric_names(kind: str, text: str) -> Iterable[str]:
    types = dict(re.findall(r"^# TYPE (\w+) (\w+)$", text, re.M))
    for name, labels in re.findall(r"^(\w+)(?:\{(.*)\})? ", text, re.M):
        family = (
            name if name in types else re.sub("_(bucket|sum|count)$", "", name)
        )  # of a histogram
        yield " ".join((kind, name, types[family], *re.findall(r"(\w+)=", labels)))


def _metrics(node: Node) -> Iterable[str]:
    address = node.wait_log(r"metrics at (http://[^/]+)").group(1)
    for page in ("livez", "readyz", "metrics"):
        with urllib.request.urlopen(f"{address}/{page}", timeout=10) as answer:
            text = answer.read().decode()
            yield f"page /{page} {answer.status} {answer.headers.get_content_type()}"
    yield from _metric_names("metric", text)


def _routes(node: Node) -> Iterable[str]:
    """Status, content type, ETag and JSON fields of the console's answers."""
    console = Http(node)
    for route in ROUTES:
        method, path, *body = route.split()
        answer = console.ask(
            method,
            path,
            "".join(body).encode() or None,
            {"Content-Type": JSON} if method == "POST" else {},
        )
        yield f"http {route}: {answer.status} {answer.headers.get_content_type()}"
        if "ETag" in answer.headers:
            yield f"http {route}: ETag"
        # Which requests were slow, and which fields are null, depends on the moment.
        if answer.headers["Content-Type"] == JSON and path != "/v1/slow":
            yield from (
                f"http {route}: {field}"
                for field in _fields("", answer.json())
                if not field.endswith(" NoneType")
            )


def _gateway(workspace: Workspace, build: str, endpoints: str) -> Iterable[str]:
    """Settings with their defaults, and metrics."""
    text = run([os.path.join(build, gateway.PROGRAM), "--help"]).text
    yield from (
        f"gateway setting {name} = {default}"
        for name, default in re.findall(r"^  --([a-z-]+) .*\(default:? (.*)\)$", text, re.M)
    )
    with gateway.running(workspace, build, endpoints) as running:
        running.fill("surface")
        with urllib.request.urlopen(f"{running.url}/metrics", timeout=10) as answer:
            yield from _metric_names("gateway metric", answer.read().decode())


def commands(
    workspace: Workspace, build: str, endpoints: str, lines: Iterable[str]
) -> Iterable[str]:
    env = {
        "DTCTL_ENDPOINT": endpoints,
        "DTCTL_TIMEOUT": "20s",
        "DTCTL_OUTPUT": "json",
        "HOME": workspace.directory("home"),
    }
    places = {
        "FILES": release.HERE,
        "FOLDER": os.path.join(workspace.path, "folder"),
        "FILE": os.path.join(workspace.path, "file"),
        "BACKUP": os.path.join(workspace.path, "backup"),
        "PREPARED": os.path.join(workspace.path, "prepared"),
        "SELF": _program(build, "dtctl"),
    }
    for line in lines:
        words, _, text = line.partition("|")
        arguments = [places.get(word, word) for word in words.split()]
        ran = run([_program(build, "dtctl"), *arguments], stdin=text.encode(), env=env, code=None)
        yield f"ends {words}: {ran.code}"
        command = re.findall(rf"^(?:(?:{WITH_ACTIONS}) )?\S+", words)[0]
        for record in ran.records():
            yield from (f"json {command}: {field}" for field in _fields("", record))


def _all_have_reported(build: str, endpoints: str) -> bool:
    nodes = release.ctl(endpoints, "node", "ls", "-o", "json", code=None, build=build).records()
    return [(node["state"], node["load"] is not None) for node in nodes] == [("active", True)] * 3


def _across(workspace: Workspace, build: str, endpoints: str) -> list[str]:
    """Empty if the transaction was already forgotten."""
    lines = list(commands(workspace, build, endpoints, ASKED_ACROSS))
    return lines if any(line.startswith("json transactions:") for line in lines) else []


def of_nodes(workspace: Workspace, build: str) -> Iterable[str]:
    """Fields of JSON output, exit codes, HTTP routes, pages for monitoring and metrics."""
    cluster = Cluster(
        workspace, metrics="tcp://127.0.0.1:*", console="tcp://127.0.0.1:*", election_time="2s"
    )  # one leader all the time: it tells most
    for node in cluster.nodes.values():
        node.build = build
    cluster.start()
    leader = cluster.nodes[cluster.leader()]
    endpoints = ",".join([leader.endpoint, cluster.endpoints])
    yield from commands(workspace, build, endpoints, ASKED)
    yield from _routes(leader)
    if gateway.is_built(build):
        yield from _gateway(workspace, build, endpoints)
    until(lambda: _all_have_reported(build, endpoints), "the catalog has all nodes", period_s=0.1)
    yield from commands(workspace, build, endpoints, ASKED_LATER)
    yield from until(lambda: _across(workspace, build, endpoints), "a listed transaction")
    yield from commands(workspace, build, endpoints, ASKED_OF_A_SHARDED_TREE)
    yield from commands(workspace, build, admin_socket(leader), ASKED_ABOUT_RULES)

    def metrics() -> set[str]:
        """Any node may be the reconciler, which has some metrics only while it knows the cluster's health."""
        lines = {line for node in cluster.nodes.values() for line in _metrics(node)}
        has_health = "metric dongting_cluster_groups gauge" in lines
        return lines if has_health else set()

    yield from until(metrics, "the reconciler knows the cluster's health", period_s=0.2)


def main() -> None:
    workspace = Workspace(release.BUILD)
    lines = {
        *of_programs(release.BUILD),
        *of_protocol(release.SOURCE),
        *of_openapi(release.SOURCE),
        *of_nodes(workspace, release.BUILD),
    }
    workspace.close(False)
    with open(PATH, "w", encoding="utf-8") as file:
        file.writelines(f"{line}\n" for line in sorted(lines))


if __name__ == "__main__":
    main()
