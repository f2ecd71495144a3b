"""The Java client against real nodes: the shared cases, Scenarios.java, the manual and the jar."""

from __future__ import annotations

import re
import shutil
import signal
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "e2e"))

import jvm  # noqa: E402
import lib  # noqa: E402
from helpers.access import Guarded  # noqa: E402
from helpers.console import new_token  # noqa: E402
from https import Authority, console_url  # noqa: E402
from lib import check, check_equal  # noqa: E402

PORT = "tcp://127.0.0.1:*"
QUICK_CASES = """basics bytes wrong_names the_root numbers conditions locks queue_overtaken queue_waiting
    topic_messages topic_gaps watches watches_with_state watches_from_an_index_never_reached"""
SLOW_CASES = "slow_write slow_start slow_read slow_watch slow_burst slow_neighbour slow_or_frozen"
MANUAL = (jvm.CLIENT / "README.md").read_text(encoding="utf-8")
MANUAL_PROGRAM = """
import dongting.*;
import java.nio.file.*;
import java.time.*;

public class Manual {
    public static void main(String[] urls) throws Exception {
        try (Dongting client = Dongting.builder(urls).trust(Path.of("ca.crt"))
                .token(Files.readString(Path.of("shop.token"))).build()) {
            %s
        }
    }
}
"""
MANUAL_OUTPUT = [
    "10.0.0.5 is up",
    "10.0.0.6 is starting",
    "up",
    "Database[host=db1, port=6432]",
    "sold 1",
    "shop.flags was written",
    "shop.flags.sale was written",
    "on",
    "web1 leads",
    "0: welcome",
    "1: reminder",
]


def blocks(language: str) -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)^```", MANUAL, re.M | re.S)


def run_scenarios(
    workspace: lib.Workspace,
    nodes: list[lib.Node],
    *names: str,
    ctl: Callable[..., lib.Ran] | None = None,
) -> None:
    """Runs them in one JVM, and carries out the commands that they print."""
    command = jvm.command("Scenarios", ",".join(names), *map(console_url, nodes))
    process = subprocess.Popen(
        command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, cwd=workspace.path
    )
    workspace.processes.append(process)
    assert process.stdin and process.stdout
    for line in process.stdout:
        action, *arguments = line.split()
        if action == "ctl":
            (ctl or nodes[0].ctl)(*arguments)
        else:
            getattr(nodes[int(arguments[0]) - 1], action)()
        print("done", file=process.stdin, flush=True)
    check_equal(process.wait(), 0, f"exit code of {names}")


def start_cluster(workspace: lib.Workspace) -> lib.Cluster:
    """A node keeps its HTTP port when it restarts."""
    cluster = lib.Cluster(workspace)
    for node, port in zip(cluster.nodes.values(), lib.free_ports(3)):
        node.settings["console"] = f"tcp://127.0.0.1:{port}"
    return cluster.start()


def run_cases(workspace: lib.Workspace, names: str = "") -> None:
    """Runs these shared cases, or else all ordinary ones that are not in skipped.txt."""
    suite = [sys.executable, "-B", f"{lib.ROOT}/tests/clients/suite.py", "--build", workspace.build]
    options = ["--http", "--skip", str(jvm.HERE / "skipped.txt")]
    options += [f"--case={name}" for name in names.split()]
    ran = subprocess.run([*suite, *options, *jvm.command("Runner")], check=False)
    check_equal(ran.returncode, 0, "exit code of the suite")


def test_quick_shared_cases(workspace: lib.Workspace) -> None:
    run_cases(workspace, QUICK_CASES)


def test_all_shared_cases(workspace: lib.Workspace) -> None:
    run_cases(workspace)


def test_shared_cases_on_slow_links(workspace: lib.Workspace) -> None:
    run_cases(workspace, SLOW_CASES)


def test_keys_locks_and_workers(workspace: lib.Workspace) -> None:
    run_scenarios(
        workspace,
        [workspace.node(console=PORT)],
        "namesNeverWiden",
        "transactionsDocumentsAndTimers",
        "objectsAreExactOrRefused",
        "mistakesAreExplained",
        "anInterruptStrandsNoLock",
        "statedWaitsAreKeptInAnOutage",
        "aHandlerClosesItsWorkerOrClient",
        "lostRepliesRepeatNoWrite",
        "aLostLockInterruptsItsHolder",
        "contendersExcludeEachOther",
        "aDeposedLeaderCampaignsAgain",
        "aShutdownFinishesOrReleasesJobs",
        "leasesAreExtendedAndLostJobsInterrupted",
    )


def test_a_worker_keeps_the_jvm_alive_until_its_handler_exits(workspace: lib.Workspace) -> None:
    command = jvm.command("Exits", console_url(workspace.node(console=PORT)))
    workspace.processes.append(subprocess.Popen(command))
    check_equal(workspace.processes[-1].wait(lib.WAIT_S), 3, "exit code")


def test_a_replaced_token_ends_nothing(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace, console=PORT)
    guarded.add("shop")
    guarded.admin("team", "add", "shop", "--dir", "shop")
    for name in ("old", "new"):
        workspace.file(f"{name}.token", new_token(guarded, "shop", "--name", name)["token"])
    nodes = [guarded.cluster.nodes[1]]
    run_scenarios(workspace, nodes, "aReplacedTokenEndsNothing", ctl=guarded.admin)


def test_a_mirror_resumes(workspace: lib.Workspace) -> None:
    run_scenarios(workspace, [workspace.node(console=PORT)], "aMirrorResumes")


def test_a_mirror_loads_a_large_subtree(workspace: lib.Workspace) -> None:
    run_scenarios(workspace, [workspace.node(console=PORT)], "aLargeStateIsListed")


def test_calls_leave_paused_and_killed_nodes(workspace: lib.Workspace) -> None:
    run_scenarios(workspace, list(start_cluster(workspace).nodes.values()), "failover")


def test_a_team_runs_the_manual_over_tls(workspace: lib.Workspace) -> None:
    authority = Authority(workspace)
    guarded = Guarded(workspace, console=PORT, **authority.issue("node"))
    guarded.add("shop")
    guarded.admin("team", "add", "shop", "--dir", "shop")
    workspace.file("shop.token", new_token(guarded, "shop")["token"] + "\n")
    shutil.copy(authority.root, Path(workspace.path, "ca.crt"))
    node = guarded.cluster.nodes[1]

    *examples, program = blocks("java")
    check_equal(program, (jvm.CLIENT / "examples/Totals.java").read_text(), "the last example")
    source = workspace.file("Manual.java", MANUAL_PROGRAM % "\n".join(examples))
    jvm.javac([Path(source)], workspace.path, jvm.class_path())
    command = jvm.command("Manual", console_url(node), extra_classes=workspace.path)
    check_equal(lib.run(command, cwd=workspace.path).lines, MANUAL_OUTPUT)
    run_scenarios(workspace, [node], "aTeamOverTls")


def test_totals_stay_exact(workspace: lib.Workspace) -> None:
    """Both programs are those of the manuals. The producer is in Go."""
    if not shutil.which("go"):
        raise lib.Skipped("Go is not installed")
    producer = Path(workspace.path, "producer")
    build = ["go", "build", "-buildvcs=false", "-o", str(producer), "./examples/producer"]
    lib.run(build, cwd=Path(lib.ROOT, "dtkv/client/go"))
    cluster = start_cluster(workspace)
    cluster.ctl("mkdir", "shop")
    cluster.ctl("topic", "add", "shop.orders")
    urls = [console_url(node) for node in cluster.nodes.values()]

    def start(command: list[str]) -> subprocess.Popen[bytes]:
        workspace.processes.append(subprocess.Popen(command))
        return workspace.processes[-1]

    def count() -> int:
        return int(cluster.ctl("get", "shop.count", code=None).text or 0)

    def queue(figure: str) -> int:
        shown = cluster.ctl("queue", "show", "shop.orders", "totals", "-o", "json")
        return int(shown.record()[figure])

    def progress() -> None:
        goal = count() + 100
        lib.until(lambda: count() >= goal, "orders are published and counted", wait_s=60)

    workers = [start(jvm.totals_command(urls)) for _ in range(2)]
    publishing = start([str(producer), str(10**9), *urls])
    progress()
    for node in cluster.nodes.values():
        node.kill()
        progress()
        node.start()
    cluster.nodes[2].pause()
    progress()
    cluster.nodes[2].resume()
    cluster.ctl("move-subtree", "shop", "--to", "new", timeout="60s")
    progress()
    check_equal(publishing.poll(), None, "the producer's exit code")
    publishing.kill()
    for worker in workers:
        worker.terminate()
        check_equal(worker.wait(lib.WAIT_S), 128 + signal.SIGTERM, "exit code")
    check_equal(queue("held"), 0, "jobs that the workers have left held")
    check_equal(queue("failures"), 0, "attempts that the faults have cost")
    published = len(cluster.ctl("read", "shop.orders").lines)
    start(jvm.totals_command(urls))
    lib.until(lambda: count() >= published, "all orders are counted", wait_s=60)
    check_equal(count(), published)
    check_equal(int(cluster.ctl("get", "shop.total").text), sum(range(published + 1)))


def test_another_project_uses_the_installed_jar(workspace: lib.Workspace) -> None:
    if not shutil.which("mvn") or not Path("/usr/share/maven-repo").exists():
        raise lib.Skipped("there is no Maven with Debian's repository")
    package = Path(shutil.copytree(jvm.CLIENT, Path(workspace.path, "package")))
    check_equal((package / "LICENSE").read_text(), Path(lib.ROOT, "LICENSE").read_text())
    environment = {"MAVEN_OPTS": " ".join(jvm.QUICK_START)}
    lib.run(["sh", "-ec", blocks("sh")[0]], cwd=package, env=environment)

    pom = (package / "pom.xml").read_text()
    pom = pom.replace("<artifactId>dongting<", "<artifactId>shop<")
    pom = re.sub("<dependency>.*</dependency>", blocks("xml")[0], pom, flags=re.S)
    project = Path(workspace.file("shop/pom.xml", pom)).parent
    workspace.file("shop/src/main/java/Totals.java", blocks("java")[-1])
    repository = package / "repository"
    maven = ["mvn", "--offline", f"-Dmaven.repo.local={repository}", "compile"]
    lib.run(maven, cwd=project, env=environment)

    node = workspace.node(console=PORT)
    node.ctl("mkdir", "shop")
    node.ctl("topic", "add", "shop.orders")
    node.ctl("publish", "shop.orders", '{"id": 1, "amount": 7}')
    (jar,) = repository.glob("dongting/dongting/*/*.jar")
    check(jar.with_suffix(".pom").exists(), "the POM is installed beside the jar")
    path = f"{project}/target/classes:{jar}:{jvm.GSON}"
    command = ["java", *jvm.QUICK_START, "-cp", path, "Totals", console_url(node)]
    workspace.processes.append(subprocess.Popen(command))
    lib.until(lambda: node.ctl("get", "shop.total", code=None).text.strip() == "7", "it counts")


if __name__ == "__main__":
    if not jvm.is_installed():
        lib.leave_out("the Java client", "there is no JDK or no Gson")
        sys.exit(lib.SKIPPED)
    lib.main(globals())
