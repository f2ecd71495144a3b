"""The Go client against real nodes: its Go tests, its manual, and the manual's producer under faults."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "e2e"))

import https  # noqa: E402
import lib  # noqa: E402
from helpers.access import Guarded  # noqa: E402

PACKAGE = Path(lib.ROOT, "dtkv/client/go")
PORT = "tcp://127.0.0.1:*"
GO = {"GO111MODULE": "on", "GOFLAGS": "-buildvcs=false", "GOPROXY": "off", "CGO_ENABLED": "0"}

EXAMPLES = """package main

import (
	"context"; "crypto/tls"; "crypto/x509"; "encoding/json"; "fmt"; "log"
	"os"; "os/signal"; "strings"; "syscall"; "time"
	"dongting"
)

var client *dongting.Client

func main() {
	for i, example := range []func(ctx context.Context) error{%s} {
		if err := example(context.Background()); err != nil {
			log.Fatalf("example %%d: %%v", i+1, err)
		}
	}
}
"""


def go(*arguments: str, cwd: Path | str = HERE, **env: str) -> lib.Ran:
    if not shutil.which("go"):
        raise lib.Skipped("Go is not installed")
    return lib.run(["go", *arguments], cwd=cwd, env={**GO, **env})


def manual(language: str) -> list[str]:
    text = (PACKAGE / "README.md").read_text(encoding="utf-8")
    return re.findall(f"^```{language}\n(.*?)^```$", text, re.M | re.S)


def guarded_node(workspace: lib.Workspace, *team: str) -> tuple[Guarded, dict[str, str]]:
    """A node with TLS and the team "shop". Also returns the environment of the team's programs."""
    authority = https.Authority(workspace)
    guarded = Guarded(workspace, console=PORT, **authority.issue("node"))
    key = os.path.join(workspace.path, "shop.key")
    guarded.run("key", "new", key, "--cluster", guarded.cluster_key)
    guarded.admin("team", "add", "shop", key, *team)
    url = https.console_url(guarded.cluster.nodes[1])
    token = guarded.admin("token", "new", "shop", "--ttl", "1h").text.strip()
    caller = https.Client(url, token, authority.root)
    lib.until(lambda: caller.ask("GET", "/v1/self").status == 200, "the node knows the token")
    return guarded, {"DONGTING_URL": url, "DONGTING_TOKEN": token, "DONGTING_CA": authority.root}


def run_cases(workspace: lib.Workspace, *cases: str) -> None:
    runner = os.path.join(workspace.path, "runner")
    go("build", "-o", runner, "./runner")
    suite = [sys.executable, "-B", str(HERE.parent / "clients/suite.py"), "--http"]
    suite += ["--build", workspace.build, "--skip", str(HERE / "skipped.txt")]
    suite += [f"--case={name}" for name in cases]
    lib.check_equal(subprocess.call([*suite, runner]), 0, "exit code of the suite")


def test_shared_cases_without_faults(workspace: lib.Workspace) -> None:
    files = sorted((HERE.parent / "clients/cases").iterdir())
    names = [
        case["name"]
        for file in files
        for case in json.loads(file.read_bytes())
        if case.get("rights") != "subtree" and not any("fault" in step for step in case["steps"])
    ]
    names.remove("many_names")  # It takes as long as all others together.
    run_cases(workspace, *names)


def test_all_shared_cases(workspace: lib.Workspace) -> None:
    run_cases(workspace)


def test_shared_cases_on_slow_links(workspace: lib.Workspace) -> None:
    cases = json.loads((HERE.parent / "clients/cases/slow.json").read_bytes())
    run_cases(workspace, *(case["name"] for case in cases))


def test_go_tests(workspace: lib.Workspace) -> None:
    url = https.console_url(workspace.node(console=PORT))
    go("test", "-count=1", "-vet=off", "-parallel=8", "./e2e", DONGTING_URL=url)


def test_a_team_over_tls(workspace: lib.Workspace) -> None:
    guarded, env = guarded_node(workspace)
    tests = os.path.join(workspace.path, "tests")
    go("test", "-c", "-vet=off", "-o", tests, "./e2e")
    lib.run([tests, "-test.run=TestTeam$"], env=env)
    env["DONGTING_BRIEF_TOKEN"] = guarded.admin("token", "new", "shop", "--ttl", "3s").text.strip()
    lib.run([tests, "-test.run=TestTeamReplacesItsToken"], env=env)


def test_the_manual_in_a_module_outside_the_checkout(workspace: lib.Workspace) -> None:
    origin, module = workspace.directory("origin"), workspace.directory("module")
    shutil.copytree(PACKAGE, Path(origin, "dtkv/client/go"))
    for command in "init -q", "add .", "-c user.name=t -c user.email=t@localhost commit -qm all":
        lib.run(["git", *command.split()], cwd=origin)
    go("mod", "init", "shop", cwd=module)
    (install,) = manual("sh")
    lib.run(["sh", "-ec", install], cwd=module, env={**GO, "DONGTING_GIT": f"file://{origin}"})

    producer, *examples = manual("go")
    lib.check_equal(producer, (PACKAGE / "examples/producer/main.go").read_text(encoding="utf-8"))
    functions = "".join(f"func(ctx context.Context) error {{\n{text}}}," for text in examples)
    workspace.file("module/examples/main.go", EXAMPLES % functions)
    go("build", "-o", "run", "./examples", cwd=module)

    guarded, env = guarded_node(workspace, "--dir", "shop")
    guarded.admin("topic", "add", "shop.orders")
    orders = "".join(json.dumps({"id": i, "amount": i}) + "\n" for i in range(1, 101))
    endpoints = guarded.cluster.endpoints
    guarded.run("--endpoint", endpoints, "publish", "shop.orders", stdin=orders.encode())
    printed = lib.run([os.path.join(module, "run")], env=env).lines
    lib.check_equal(printed, re.findall("// prints: (.*)", "".join(examples)))
    lib.check_equal(guarded.admin("get", "shop.total").text.strip(), "5050")


def test_the_producer_while_nodes_fail_and_its_topic_moves(workspace: lib.Workspace) -> None:
    """The producer cannot be held back, so it gets more orders than it can publish and is stopped."""
    producer = os.path.join(workspace.path, "producer")
    go("build", "-o", producer, "./examples/producer", cwd=PACKAGE)
    cluster = lib.Cluster(workspace, console=PORT).start()
    cluster.ctl("mkdir", "shop")
    cluster.ctl("topic", "add", "shop.orders")
    urls = [https.console_url(node) for node in cluster.nodes.values()]
    reader = https.Client(urls[2])
    process = subprocess.Popen([producer, str(10**9), *urls])
    workspace.processes.append(process)

    def end() -> int:
        lib.check(process.poll() is None, "the producer has ended")
        return int(json.loads(reader.ask("GET", "/v1/topics/shop/orders").body).get("end", 0))

    def progress() -> None:
        goal = lib.until(end, "the topic has messages") + 20
        lib.until(lambda: end() >= goal, "the producer continues")

    progress()
    cluster.nodes[1].pause()
    progress()
    cluster.nodes[1].resume()
    cluster.ctl("move-subtree", "shop", "--to", "new", timeout="60s")
    progress()
    cluster.nodes[2].kill()
    progress()
    process.kill()

    values: list[object] = []
    while True:
        page = reader.ask("GET", f"/v1/messages/shop/orders?limit=1000&from={len(values)}")
        if not (items := json.loads(page.body)["items"]):
            break
        values += [json.loads(item["value"]["text"]) for item in items]
    lib.check(values == [{"id": i, "amount": i} for i in range(1, len(values) + 1)], "exactly once")
    lib.run([producer, "3", *urls[1:]])


if __name__ == "__main__":
    lib.main(globals())
