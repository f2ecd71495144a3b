"""Each benchmark script runs to its end and prints its figures. The runs are too short to measure anything."""

import os
import re
import shutil
from pathlib import Path

import lib
import queue_servers
from lib import check, check_equal

NUMBER = r"[\d,.]+"


def output_of(workspace, script, *arguments):
    build_flag = "--build-dir" if script == "bench" else "--build"
    command = [os.path.join(lib.ROOT, "scripts", script), build_flag, workspace.build, *arguments]
    return lib.run(command, env={"TMPDIR": workspace.path}, wait_s=550).text


def check_lines(text, pattern, count=1):
    check_equal(len(re.findall(pattern, text, re.M)), count, f"lines /{pattern}/ in\n{text}\n")


def test_bench(workspace):
    short = ("--seconds", "1", "--warmup", "0", "--keys", "10000")
    row = r"^\| (put|get)[^|]*\| [1-9][\d,]*/s \|"
    text = output_of(workspace, "bench", *short)
    check_lines(text, row, 6)
    check_lines(text, r"^values of \d+ bytes, \d+ in flight: .* [1-9][\d,]* us$", 2)
    check_lines(text, r"^restart after kill -9, .* \d+ ms")
    text = output_of(workspace, "bench", "--beside", workspace.build, "--turns", "1", *short)
    check_lines(text, r"^\| put[^|]*(\| [1-9]\d*/s ){2}\| [\d.]+ \|$", 2)
    check_lines(text, r"^put, 100 clients that share a connection: [1-9]\d*/s")
    text = output_of(workspace, "bench", "--nodes", "3", *short)
    check_lines(text, row, 5)
    check_lines(text, r"catches up with 10000 keys in \d+ ms", 2)


def test_bench_past(workspace):
    text = output_of(workspace, "bench-past", "--keys", "10000", "--turns", "1", "--seconds", "1")
    check_lines(text, rf"^revert of 2,000 keys after 10,000 other writes: {NUMBER} s$")
    check_lines(text, rf"^all turns together: {NUMBER}$")
    check_lines(text, rf"^restart with {NUMBER} MiB of past: {NUMBER} s; without: {NUMBER} s$")


def test_bench_zmq_api(workspace):
    script = os.path.join(lib.ROOT, "tests/bench/zmq_api_bench.py")
    text = lib.run([script, workspace.build, "--rounds", "1", "--seconds", "0.1"]).text
    check_lines(text, r"^  simple +[1-9]\d* a second", 4)
    check_lines(text, r"^processor time of a put, .* numbered [1-9]\d* us", 2)


def test_bench_features(workspace):
    text = output_of(workspace, "bench-features", "--size", "1000", "--seconds", "0.01")
    check_lines(text, rf"^\| \w+ \| \w+ \| (C|Python) (\| {NUMBER} ){{3}}\|$", 96)


def test_bench_go(workspace):
    if not shutil.which("go"):
        raise lib.Skipped("Go is not installed")
    text = output_of(workspace, "bench-go", "--seconds", "0.2", "--turns", "1")
    check_lines(text, r"^\| (put|get|lock|jobs) \| \d+ \| [1-9]", 7)


def test_bench_polls(workspace):
    script = os.path.join(lib.ROOT, "tests/bench/poll_bench.py")
    text = lib.run([script, workspace.build, "--rounds=1", "--pollers=20", "--polls=40"]).text
    check_lines(text, r" at once +[\d.]+ us$", 6)


def test_bench_busy_groups(workspace):
    short = ("--groups", "26", "--pending", "100", "--runs", "1", "--seconds", "1", "--warmup", "0")
    text = output_of(workspace, "bench-busy-groups", *short)
    check_lines(text, rf"^100 in flight: one group {NUMBER} puts/s, 26 groups {NUMBER}")
    if "not measured" in text:
        lib.leave_out("a stalled disk", "freezing a disk needs root and loop devices")
    else:
        check_lines(text, rf"p50 {NUMBER} ms, p99 {NUMBER} ms", 4)


def test_bench_etcd(workspace):
    if not (shutil.which("etcd") and os.path.isdir("/usr/share/gocode/src/go.etcd.io/etcd")):
        raise lib.Skipped("etcd-server or golang-etcd-server-dev is not installed")
    text = output_of(workspace, "bench-etcd", "--rounds", "1", "--seconds", "1", "--keys", "1000")
    check_lines(text, rf"{NUMBER} times as many as etcd", 6)
    check_lines(text, rf"connections?: {NUMBER} s, etcd {NUMBER} s$", 4)
    check_lines(text, rf"^  (etcd|Dongting) +{NUMBER} MiB", 2)
    text = output_of(workspace, "bench-etcd", "--kubernetes", "2000", "--seconds", "1")
    check_lines(text, rf"^  (etcd|Dongting) +CPU time {NUMBER} s; .* page p50 {NUMBER} ms", 2)


def test_bench_failover(workspace):
    text = output_of(workspace, "bench-failover", "--kills", "2")
    check_lines(text, rf"^2 kills, .* longest {NUMBER}$")


def test_bench_counter(workspace):
    if not Path(workspace.build, "dtkv/bench/counter_bench_libraft").exists():
        raise lib.Skipped("libraft-dev was not installed when the build was configured")
    short = ("--seconds", "0.2", "--rounds", "1")
    text = output_of(workspace, "bench-counter", "--shared", "--dir", workspace.path, *short)
    check_lines(text, rf"^\| [^|]*command[^|]*(\| [1-9][^|]*){{5}}\| ({NUMBER};? ){{4}}\|$", 6)


def test_bench_sqlite(workspace):
    if not Path(workspace.build, "dtkv/bench/sqlite_bench").exists():
        raise lib.Skipped("libdqlite-dev was not installed when the build was configured")
    short = ("--seconds", "0.5", "--rounds", "1", "--sizes", "5")
    text = output_of(workspace, "bench-sqlite", "--dir", workspace.path, *short)
    check_lines(text, rf"^\| \d+ at once (\| [1-9][^|]*){{2}}\| {NUMBER} \|$", 2)
    check_lines(text, r"^\| restart until the first read, ms \| [1-9]")


def test_bench_apply(workspace):
    text = output_of(workspace, "bench-apply", "--keys", "100", "--rounds", "1")
    check_lines(text, rf"^\| 1000? (\| {NUMBER} s ){{5}}\|$", 2)


def test_bench_groups(workspace):
    text = output_of(workspace, "bench-groups", "--groups", "10", "--seconds", "1")
    check_lines(text, r"^first (write|read) of a sleeping group", 2)
    check_lines(text, rf"^after kill -9 .* all after {NUMBER} s")


def test_bench_lanes(workspace):
    short = (
        "--groups",
        "4",
        "--pending",
        "100",
        "--rounds",
        "1",
        "--seconds",
        "1",
        "--warmup",
        "1",
    )
    text = output_of(workspace, "bench-lanes", "--lanes", "1", "2", *short)
    check_lines(text, rf"^[12] lanes: .* {NUMBER} puts/s at most", 2)


def test_bench_redis(workspace):
    if not shutil.which("redis-server"):
        raise lib.Skipped("redis-server is not installed")
    text = output_of(workspace, "bench-redis", "--rounds", "1", "--seconds", "1")
    check_lines(text, rf"connections: {NUMBER} times Redis", 5)
    check(" 0.00 times" not in text, text)


def test_bench_topics(workspace):
    text = output_of(workspace, "bench-topics", "--rounds", "2", "--messages", "5000")
    check_lines(text, r"^(publish|read) in bulk: [1-9]", 2)
    check_lines(text, rf"^take and acknowledge [a-z ]+: {NUMBER} /s", 2)
    check_lines(text, rf"{NUMBER} times one put$", 3)
    check_lines(text, r"^from publish to a waiting worker: .* times one put after a pause$")
    row = rf".* servers +{NUMBER} us, driver +{NUMBER} us, [1-9][\d,]* messages"
    check_lines(text, rf"^  Dongting {row}", 9)
    for peer in "Redis", "NATS", "RabbitMQ":
        is_missing = f"{peer.lower()} is left out: " in text
        check_lines(text, rf"^  {peer} {row}", 0 if is_missing else 5)
    text = output_of(workspace, "bench-topics", "--gib", "0.02", "--messages", "20000")
    check_lines(text, r"^read everything: [1-9]")


def test_bench_report(workspace):
    short = ("--turns", "1", "--seconds", "0.1", "--keys", "1000")
    costs = rf"^\| \D[^|]*\|[^|]+\|( ({NUMBER}|not counted) \|){{6}}$"
    beside = ("--rows", "floor-put", "--beside", workspace.build)
    text = output_of(workspace, "bench-report", *short, *beside)
    check_lines(text, costs, 3)
    check_lines(text, r"\| the other build \|")
    try:
        queue_servers.nats(workspace, 1)
    except lib.Skipped:  # Debian 12's is too old. These parts do not need it.
        queue_servers.redis(workspace, 1)
        text = output_of(workspace, "bench-report", *short, "--only", "headline", "costs", "pauses")
        check_lines(text, costs, 13)
        check_lines(text, rf"(\| {NUMBER} ms ){{2}}\|$", 7)
        raise
    queue_servers.redis(workspace, 1)
    pages = []
    for name in "README.md", "docs/reference/PERFORMANCE.md":
        places = re.findall(r"<!-- .* -->\n", Path(lib.ROOT, name).read_text())
        pages.append(Path(workspace.file(name, "".join(places))))
    output_of(workspace, "bench-report", *short, "--write", workspace.path)
    for page, rows in zip(pages, (9, 28)):
        check_lines(
            page.read_text(),
            r"\| ([1-9][\d,.]*)? \| (etcd|NATS|Redis) [^|]+\| [\d.]+ \|($|([^|]+\|){4}$)",
            rows,
        )
        check_lines(page.read_text(), r"-->\n+<!-- end", 0)
    check_equal(len(list(pages[1].parent.glob("*.png"))), 2, "charts")
    check_lines(pages[1].read_text(), costs, 13)
    check_lines(pages[1].read_text(), rf"^\| \D[^|]+( \| {NUMBER}){{3}} \|", 7)
    check_lines(pages[1].read_text(), r"\| Dongting \| [1-9]", 19)


def test_bench_watches(workspace):
    jobs = ("one_key", "one_stream", "ranges", "replay_one", "rules", "lost")
    text = output_of(workspace, "bench-watches", "--watches", "5000", *jobs)
    check_lines(text, rf"^  .* {NUMBER} s( +{NUMBER}){{4}}$", 12)


def test_bench_instructions(workspace):
    if not shutil.which("callgrind_control"):
        raise lib.Skipped("valgrind is not installed")
    text = output_of(workspace, "bench-instructions", "--rounds", "1", "--frames", "4")
    check_lines(text, r"^\| /[^|]+( \| [1-9][\d,]*){3} \|$")


def test_bench_render(workspace):
    text = output_of(workspace, "bench-render", "--keys", "10", "--writes", "3", "--nodes", "1")
    check_lines(text, r"^\| 10( \| [\d.]+ ms){3} \|$")


def test_bench_move(workspace):
    text = output_of(workspace, "bench-move", "--keys", "5000", "--seconds", "1")
    check_lines(
        text, rf"^\| (no move|moving \w+) \| \d+ s \| {NUMBER} writes/s \| {NUMBER} ms \|", 5
    )
    check_lines(text, r"^no write failed, and no increment was lost or applied twice$")


def test_bench_greedy(workspace):
    script = os.path.join(lib.ROOT, "tests/bench/greedy_bench.py")
    command = [script, "--build", workspace.build, "--seconds", "0.1"]
    text = lib.run(command, env={"TMPDIR": workspace.path}, wait_s=550).text
    check_lines(text, r"^\| [a-z ]+ \| [1-9]\d* \| \d+ ms \| [\w ]+ \| (met|missed) \|", 6)


def test_bench_cross(workspace: lib.Workspace) -> None:
    script = os.path.join(lib.ROOT, "tests/bench/cross_bench.py")
    command = [script, "--build", workspace.build, "--turns", "1", "--seconds", "0.2"]
    text = lib.run(command, env={"TMPDIR": workspace.path}, wait_s=550).text
    check_lines(text, rf"^\| [^|]+( \| {NUMBER} (ms|/s)){{3}} \| [^|]+ \| {NUMBER}, ", 8)
    check_lines(text, rf"^\| from a put to a watcher above( \| {NUMBER} ms){{2}} \|")
    check_lines(text, r"^On hot keys in two groups, each client finished \d+ to [1-9]")


def test_bench_scaling(workspace):
    short = ("--groups", "6", "--keys", "300", "--seconds", "1", "--warmup", "0")
    text = output_of(workspace, "bench-scaling", *short)
    check_lines(text, rf"^dtctl balance: {NUMBER} s, [1-9]\d* steps$")
    check_lines(text, rf"^\| [1-6] \| [1-9] \| \d \| {NUMBER} s \| [-+]\d+% \| \d+ MiB \|", 6)
    check_lines(text, r"^(processor time|memory): within \d+% of a sixth", 2)
    check_lines(text, rf"\| [1-9][\d,]* writes/s \| {NUMBER} ms \|$", 3)
    check_lines(text, r"writes: none failed, was lost or was applied twice$")


if __name__ == "__main__":
    lib.main(globals())
