"""One table of values through every writer and reader, and the libraries' calls for types and marks.

A typed_writer reads one JSON object a line, with `call`, `path` and perhaps `value`, `type` and `secret`. It prints
whether a write has succeeded, or the names or the count of a subtree without `%types`.
"""

import itertools
import json
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests/e2e"), str(ROOT / "dtkv/client/python")]

import dongting  # noqa: E402
import lib  # noqa: E402
from lib import check_equal  # noqa: E402
from mirror_readers import LANGUAGES, Reader  # noqa: E402
from helpers.commands import run  # noqa: E402
from helpers.console import Http  # noqa: E402
from helpers.http_api import PORT, Documents  # noqa: E402

# The key's type, what is written, and its plain form. None: it does not fit, and stays the text that was written.
TABLE = [
    *[
        ("boolean", x, "false")
        for x in ("false", "False", "NO", " off\r\n", "f", "n", "0", "Disabled")
    ],
    *[("boolean", x, "true") for x in ("true", "True", "yes", "ON", "t", "Y", "1", "enabled")],
    *[("boolean", x, None) for x in ("", "maybe", "00", "yeſ")],
    *[("number", x, x) for x in ("20", "-1.5", ".50", "-.5", "5.E-1", " 5\t")],
    ("number", ".5\n", ".5"),
    ("number", "8080\n", "8080"),
    *[
        ("number", x, None)
        for x in (
            "+4930123456",
            "0x10",
            "0755",
            "1_000",
            "-.",
            ".e1",
            ".5e",
            "+.5",
            "Infinity",
            "NaN",
        )
    ],
    *[("null", x, "null") for x in ("null", "null\r\n")],
    *[("null", x, None) for x in ("none", "nil", "~", "NULL")],
    *[("datetime", x, "2031-02-03") for x in ("2031-02-03", "2031-02-03\n")],
    *[("datetime", x, None) for x in (" 2031-02-03", "2031-02-30", "2031-02-03T10:00:00+01:75")],
    *[("datetime", x, x) for x in ("2016-12-31T23:59:60Z", "0000-01-01", "0000-02-29")],
    ("datetime", "23:59:60\n", "23:59:60"),
    *[("datetime", x, None) for x in ("23:59:61", "23:60:00", "0000-02-30")],
    *[("text", x, x) for x in ("Off", "20")],
]
CASES = {f"k{number:02}": case for number, case in enumerate(TABLE)}
TYPES = {
    kind: [name for name, case in CASES.items() if case[0] == kind]
    for kind in ("number", "boolean", "null", "datetime")
}


def meaning(kind, given, plain):
    if not plain or kind in ("text", "datetime"):
        return plain or given
    return float(plain) if "." in plain else json.loads(plain)


MEANINGS = {name: meaning(*case) for name, case in CASES.items()}


def connect(endpoint):
    return dongting.connect(endpoint, timeout=60, connect_timeout=60)


def answer_in_python(store, call, path, **rest):
    if call == "count":
        return store.count(path, recursive=True, types=False)
    if call == "list":
        return [x.path[len(path) + 1 :] for x in store.list(path, recursive=True, types=False)]
    try:
        getattr(store, call)(path, **rest)
    except (ValueError, dongting.DongtingError):
        return False
    return True


def answers(workspace, language, endpoint, lines):
    if language == "Python":
        with connect(endpoint) as store:
            return [answer_in_python(store, **each) for each in lines]
    command = {
        "C": [workspace.program("tests/clients/typed_writer")],
        "JavaScript": ["node", str(ROOT / "dtkv/client/js/test/live/typed_writer.js")],
    }[language]
    text = "".join(json.dumps(each) + "\n" for each in lines)
    return [json.loads(x) for x in lib.run([*command, endpoint], stdin=text.encode()).lines]


def line(call, path, **rest):
    return {"call": call, "path": path, **rest}


def quoted(text):
    return json.dumps(text, ensure_ascii=False)


def write_through_front_ends(node, api):
    """Returns for each of them the names that it has said something about."""
    notes = dict.fromkeys(["put", "cas", "http", "post"], "")
    for name, (_, given, plain) in CASES.items():
        code = 2 if plain is None else 0
        said = {
            "put": run(node, f"put v.put.{name} -", code, given.encode()).err,
            "cas": run(node, f"cas v.cas.{name} --absent -", code, given.encode()).err,
        }
        answer = api.http.ask("PUT", f"/v1/keys/v/http/{name}", given.encode())
        check_equal(answer.status, 400 if code else 201, name)
        said["http"] = answer.headers.get("Dongting-Warning", "")
        for writer, text in said.items():
            if code:  # The readers must still agree on what an earlier release has stored.
                run(node, "batch -", 0, f"put v.{writer}.{name} {quoted(given)}".encode())
            else:
                notes[writer] += text
        body = json.dumps({"then": [{"do": "put", "path": f"v/post/{name}", "value": given}]})
        answer = api.http.ask(
            "POST", "/v1/transaction", body.encode(), headers={"Content-Type": "application/json"}
        )
        notes["post"] += answer.headers.get("Dongting-Warning", "")
    for command in "batch", "txn":
        puts = "".join(f"put v.{command}.{name} {quoted(x[1])}\n" for name, x in CASES.items())
        notes[command] = run(node, f"{command} -", 0, puts.encode()).err
    return {writer: [name for name in CASES if name in text] for writer, text in notes.items()}


def read_everywhere(workspace, node, api):
    for language in LANGUAGES:
        reader = Reader(workspace, language, node.endpoint, "v")
        yield language, reader.read()[1]
        reader.close()
    yield "export", json.loads(run(node, "export v --format json").out)
    yield "HTTP", api.read("v").json()
    out = Path(workspace.path, "out")
    run(node, f"render --from v {workspace.file('in', '{{. | tojson}}')}:{out}")
    yield "a template", json.loads(out.read_bytes())


def test_all_writers_and_readers_agree_on_a_value(workspace):
    node = workspace.node(console=PORT)
    api = Documents(node)
    writers = [*LANGUAGES, "put", "cas", "batch", "txn", "http", "post"]
    with connect(node.endpoint) as store:
        store.put_many({f"v.{writer}.%types": json.dumps(TYPES) for writer in writers})
        for language in LANGUAGES:
            puts = [line("put", f"v.{language}.{name}", value=x[1]) for name, x in CASES.items()]
            answers(workspace, language, node.endpoint, puts)
        for writer, noted in write_through_front_ends(node, api).items():
            check_equal(
                noted, [name for name, x in CASES.items() if x[2] not in (x[1], None)], writer
            )
        for writer in writers:
            stored = [x.value.decode() for x in store.list(f"v.{writer}", types=False)]
            wanted = [given if writer in LANGUAGES else plain or given for _, given, plain in TABLE]
            check_equal(stored, wanted, f"what {writer} stores")
    for reader, document in read_everywhere(workspace, node, api):
        for writer in writers:  # As JSON, because 0 == False in Python.
            check_equal(quoted(document[writer]), quoted(MEANINGS), f"{writer} to {reader}")

    for writer in "Python", "put":
        for name, (_, given, plain) in CASES.items():
            condition = {"path": f"v/{writer}/{name}", "value": given}
            api(200, "POST transaction", {"if": [condition]})
            if plain not in (None, given):
                node.ctl("cas", f"v.{writer}.{name}", f"--value={given}", "--remove")
    node.ctl("txn", "if value v.C.k01 off", "then get v.C.k01")
    node.ctl("txn", "if value v.C.k01 != off", "then get v.C.k01", code=10)
    run(node, "cas v.C.k01 --value on yes", 4)


def test_no_writer_replaces_a_value_by_one_that_does_not_fit(workspace):
    node = workspace.node(console=PORT, groups="1,2")
    node.ctl("mount", "far", "2")
    node.ctl("put", "--type", "boolean", "far.debug", "false")
    node.ctl("put", "--type", "boolean", "--ttl", "1h", "far.up", "false")
    for language in LANGUAGES:
        puts = [line("put", "far.debug", value=value) for value in ("flase", "off")]
        check_equal(answers(workspace, language, node.endpoint, puts), [False, True], language)
    for command in "batch", "txn":
        for put in b"put far.debug flase", b"put near 1\nput far.debug flase":
            ran = node.ctl(command, "-", stdin=put, code=None)
            lib.check(ran.code != 0, ran)
    with connect(node.endpoint) as store:
        check_equal(answer_in_python(store, "put", "far.up", value="flase", ttl=60), False)
    check_equal([node.ctl("get", f"far.{name}").text for name in ("debug", "up")], ["off", "false"])


def test_the_libraries_set_types_and_marks(workspace):
    node = workspace.node()
    fitting = [name for name, case in CASES.items() if case[2]]
    for language in LANGUAGES:
        a, b, c = (f"{language}.{name}" for name in "abc")
        node.ctl("put", "-p", f"{b}.%types", '{"later":1,"null":["k"],"order":["k"],"bare":["k"]}')
        node.ctl("put", "-p", f"bad.{language}.%types", "{")
        steps = [
            *[
                (line("put_typed", f"{a}.{name}", value=given, type=kind), plain is not None)
                for name, (kind, given, plain) in reversed(CASES.items())
            ],
            (line("put_typed", f"{b}.k", value="1", type="number"), True),
            (line("put_typed", f"{b}.k", value="2", secret=True), True),
            (line("put_typed", f"{b}.k", value="3", type="number"), True),
            *[(line("mark_secret", path), True) for path in (b, b, f"{a}.k00")],
            (line("put_typed", f"{c}.k", value="1", type="number"), True),
            (line("put_typed", f"{c}.k", value="1", type="text"), True),
            (line("put_typed", f"{c}.k", value="1", type="integer"), False),
            (line("put_typed", f"{c}.%types", value="1", type="number"), False),
            (line("put_typed", f"bad.{language}.k", value="1", secret=True), False),
            (line("mark_secret", f"{c}.missing"), False),
            (line("list", language), ["a", *[f"a.{x}" for x in fitting], "b", "b.k", "c", "c.k"]),
            (line("count", language), len(fitting) + 5),
            (line("count", f"bad.{language}"), 0),
        ]
        got = answers(workspace, language, node.endpoint, [step[0] for step in steps])
        for (asked, wanted), answer in zip(steps, got, strict=True):
            check_equal(answer, wanted, str(asked))
        with connect(node.endpoint) as store:
            listed = {kind: [x for x in names if x in fitting] for kind, names in TYPES.items()}
            check_equal(store.get_json(f"{a}.%types"), {**listed, "secret": ["k00"]})
            check_equal(
                store.get(f"{b}.%types"),
                b'{"later":1,"number":["k"],"order":["k"],"secret":[".","k"]}',
            )
            check_equal(
                store.node(f"{a}.%types").created,
                store.node(f"{a}.{listed['datetime'][-1]}").created,
            )
            check_equal((store.count(b), store.count(c)), (2, 1))
            check_equal([x.name for x in store.list(b, limit=1, types=False)], ["k"])


def test_large_types_are_read_again_once_they_have_changed(workspace):
    def types(member):
        return json.dumps({member: [f"k{number:06}" for number in range(5000)]})

    def listed(directory, member):
        return "k000001" in json.loads(store.get(f"{directory}.%types")).get(member, [])

    node = workspace.node(console=PORT)
    with connect(node.endpoint) as store:
        for language in LANGUAGES:
            typed = line("put_typed", f"{language}.k000001", value="1", type="number")
            retyped = line("put", f"{language}.%types", value=types("boolean"))
            store.put(f"{language}.%types", types("number"))
            lines = [typed, typed, retyped, typed]
            check_equal(answers(workspace, language, node.endpoint, lines), [True] * 4)
            check_equal((listed(language, "number"), listed(language, "boolean")), (True, False))

        console = Http(node)
        for member, stored in ("boolean", "true"), ("number", "1"), ("boolean", "true"):
            store.put("http.%types", types(member))
            for _ in range(4):
                console.put("/v1/keys/http/k000001", b"1")
                check_equal(store.get_text("http.k000001"), stored)
                body = {"then": [{"do": "put", "path": "http/k000002", "value": "1"}]}
                headers = {"Content-Type": "application/json"}
                console.ask("POST", "/v1/transaction", json.dumps(body).encode(), headers)
                check_equal(store.get_text("http.k000002"), stored)
        for member in "number", "boolean":
            store.put("http.%types", types(member))
            for _ in range(2):
                console.put("/v1/keys/http/k000001?type=number", b"1")
                check_equal(listed("http", "number"), True)


def test_types_that_change_while_they_are_read_are_not_called_malformed(workspace):
    def move_a_name():
        for turn in itertools.takewhile(lambda _: not asked.done(), itertools.count()):
            parts = ['{"number":["moving"]}', '{"number":["other"]}'][:: 1 if turn % 2 else -1]
            store.put_many({"d.%types": parts[0], "d.%types2": parts[1]})

    node = workspace.node(console=PORT)
    console = Http(node)
    with connect(node.endpoint) as store, ThreadPoolExecutor() as pool:
        typed = "/v1/keys/d/other?type=number"
        asked = pool.submit(lambda: [console.put(typed, b"1") for _ in range(100)])
        move_a_name()
        check_equal([x.body for x in asked.result() if b"malformed" in x.body], [])
        check_equal(console.put(typed, b"1").status, 204)


def test_concurrent_writers_lose_no_type_behind_a_mount_point(workspace):
    def write(language):
        lines = [
            line("put_typed", f"app.m.{name}", value="1", type="number", secret=True)
            for name in names[language]
        ]
        return answers(
            workspace, language, cluster.endpoints, [*lines, line("mark_secret", "app.m")]
        )

    cluster = lib.Cluster(workspace, 1).start()
    for command in "group add 5", "mkdir app", "mount app.m 5":
        cluster.ctl(*command.split(), timeout="60s")
    for group in "15":
        cluster.ctl("group", "set", group, "value-bytes-max=1024", timeout="60s")
    names = {x: [f"{x}{number:020}" for number in range(40)] for x in LANGUAGES}
    with ThreadPoolExecutor() as pool:
        check_equal([all(each) for each in pool.map(write, LANGUAGES)], [True] * 3)
    everything = sorted(sum(names.values(), []))
    with connect(cluster.endpoints) as store:
        parts = [json.loads(x.value) for x in store.list("app.m") if x.name.startswith("%types")]
    for member, wanted in ("number", everything), ("secret", [".", *everything]):
        check_equal(sorted(name for part in parts for name in part.get(member, [])), wanted)
    for language in LANGUAGES:
        check_equal(answers(workspace, language, cluster.endpoints, [line("count", "app")]), [121])


if __name__ == "__main__":
    lib.main(globals())
