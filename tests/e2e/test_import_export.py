"""import and export against a real node: what comes back is what went in, kill -9 included."""

import fcntl
import os
import random
import re
import signal
import stat
import struct

import lib
from lib import check, check_equal


def differences(one, other, *flags):
    """What diff -r finds, without links that lead nowhere on both sides (diff cannot read those)."""
    ran = lib.run(["diff", "-r", *flags, one, other], code=None, env={"LC_ALL": "C"})
    found = [line for line in (ran.text + ran.err).splitlines() if line]
    dangling = set()
    for line in found:
        match = re.fullmatch(r"diff: (.*): No such file or directory", line)
        if match and os.path.islink(match.group(1)):
            dangling.add(line)
    return [line for line in found if line not in dangling]


def source_tree(workspace, name="source"):
    """A directory with everything that names and values can be."""
    root = workspace.directory(name)
    for byte in list(range(1, 256)):
        if byte != ord("/") and byte != ord("."):
            workspace.file(os.fsencode(name) + b"/bytes/" + bytes([byte]), bytes([byte]))
    for odd in (".hidden", "a.b.c", "100%", "%2E", "%25", "x%@", "...", "-rf", " ", "tab\there"):
        workspace.file(f"{name}/odd/{odd}", odd)
    workspace.file(f"{name}/empty")
    workspace.file(f"{name}/largest", random.Random(7).randbytes(1024 * 1024))
    workspace.file(f"{name}/binary", bytes(range(256)) * 16)
    workspace.file(f"{name}/{'d/' * 60}deep", "at the bottom")
    workspace.directory(f"{name}/nothing/in/here")
    os.symlink("odd/a.b.c", f"{root}/link")
    os.symlink("..", f"{root}/odd/up")
    os.symlink("/etc/passwd", f"{root}/absolute")
    os.symlink("nowhere", f"{root}/dangling")
    return root


def test_etc_comes_back_as_it_was(workspace):
    node = workspace.node()
    first = node.ctl("import", "/etc", "--to", "etc", "--skip-ok")
    out = os.path.join(workspace.path, "out")
    node.ctl("export", "etc", out)
    # Only root can read all of /etc; what was skipped was named.
    skipped = re.findall(r"skipped (.*): ", first.err)
    found = [line for line in differences("/etc", out)
             if not any(os.path.basename(name) in line for name in skipped)]
    check_equal(found, [], "differences")
    if os.geteuid() == 0:
        check_equal(skipped, [], "skipped files")


def test_odd_names_and_values_come_back(workspace):
    node = workspace.node()
    source = source_tree(workspace)
    node.ctl("import", source, "--to", "deep.in.the.tree")
    out = os.path.join(workspace.path, "out")
    node.ctl("export", "deep.in.the.tree", out)
    check_equal(differences(source, out, "--no-dereference"), [], "differences")


def test_a_second_import_changes_nothing_and_a_changed_file_is_stored(workspace):
    node = workspace.node()
    source = source_tree(workspace)
    node.ctl("import", source, "--to", "t")
    count = node.ctl("ls", "-R", "--count-only", "t").text
    node.ctl("import", source, "--to", "t")
    check_equal(node.ctl("ls", "-R", "--count-only", "t").text, count, "keys")
    workspace.file("source/binary", b"changed")
    node.ctl("import", source, "--to", "t")
    check_equal(node.ctl("get", "t.binary").out, b"changed")


def test_a_dash_is_no_directory(workspace):
    node = workspace.node()
    node.ctl("put", "a", "b")
    check("snapshot save -" in node.ctl("export", ".", "-", code=2).err, "what writes a stream is named")
    check(not os.path.exists("-"), "there is no directory of that name")


def test_export_over_an_older_export_replaces_it(workspace):
    node = workspace.node()
    source = source_tree(workspace)
    out = os.path.join(workspace.path, "out")
    node.ctl("import", source, "--to", "t")
    node.ctl("export", "t", out)
    node.ctl("put", "t.binary", "changed")
    node.ctl("export", "t", out)
    workspace.file("source/binary", b"changed")
    check_equal(differences(source, out, "--no-dereference"), [], "differences")


def test_what_was_imported_survives_a_restart(workspace):
    node = workspace.node()
    source = source_tree(workspace)
    node.ctl("import", source, "--to", "t")
    node.restart()
    out = os.path.join(workspace.path, "out")
    node.ctl("export", "t", out)
    check_equal(differences(source, out, "--no-dereference"), [], "differences")


def test_what_cannot_be_stored_is_skipped_and_counted(workspace):
    node = workspace.node()
    workspace.file("s/large", b"x" * (1024 * 1024 + 1))
    workspace.file("s/small", b"x")
    os.mkfifo(os.path.join(workspace.path, "s/pipe"))
    source = os.path.join(workspace.path, "s")
    ran = node.ctl("import", source, "--to", "t", code=1)
    check("skipped large: it has 1048577 bytes, a value may have 1048576" in ran.err, ran.err)
    check("skipped pipe: a device, socket or pipe" in ran.err, ran.err)
    record = node.ctl("import", source, "--to", "t", "--skip-ok", "-o", "json").record()
    check_equal((record["keys"], record["skipped"]), (1, 2), "counts")


def test_links_are_followed_on_request_without_endless_loops(workspace):
    node = workspace.node()
    workspace.file("s/d/x", b"x")
    os.symlink("d", os.path.join(workspace.path, "s/l"))
    os.symlink("..", os.path.join(workspace.path, "s/d/up"))
    source = os.path.join(workspace.path, "s")
    node.ctl("import", source, "--to", "t", "--links", "follow", code=1)
    check_equal(node.ctl("get", "t.l.x").out, b"x")
    check_equal(node.ctl("ls", "-Rk", "t").lines, ["d", "d.x", "l", "l.x"], "keys")


def test_names_never_lead_out_of_the_target(workspace):
    node = workspace.node()
    victim = workspace.directory("victim")
    for key in ("t.%2E%2E", "t.a%2Fb", "t./etc", "t.%2E%2E/%2E%2E/x", "t.%41"):
        node.ctl("put", "-p", key, "evil")
    # A link and a directory of the same name: the second must not be written through the first.
    node.ctl("put", "t.door%@", victim)
    node.ctl("put", "-p", "t.door.inside", "evil")
    out = os.path.join(workspace.path, "out")
    node.ctl("export", "t", out)
    node.ctl("export", "t", out)
    check_equal(os.listdir(victim), [], "files behind the link")
    check_equal(sorted(os.listdir(workspace.path)), ["node", "node.log", "out", "victim"], "files")
    check_equal(sorted(os.listdir(out)), sorted(["%252E%252E.dtkey", "a%252Fb.dtkey", "%2Fetc.dtkey", "%252E%252E%2F%252E%252E%2Fx.dtkey",
                                                 "%2541.dtkey", "door", "door%25@.dtkey"]))
    os.unlink(f"{out}/door/inside")
    os.rmdir(f"{out}/door")
    os.symlink(victim, f"{out}/door")  # put there by somebody else
    check("in the way" in node.ctl("export", "t", out, code=1).err, "what is in the way")
    check_equal(os.listdir(victim), [], "files behind the link")


def tree_of(node, path):
    return node.ctl("ls", "-Rv", path).out


def random_segment(random_, pieces=(b"%", b"%2E", b"%25", b"%2F", b"%@", b"/", b"\0", b"\n", b"\xff", b"a", b"A", b" ",
                                    "\u00e9".encode(), b"%2Edtkey", b"-", b"#", b"'", b'"', b"~", b"\\")):
    if random_.random() < 0.03:
        return random_.choice((b"x", b"/")) * random_.randint(200, 700)
    return b"".join(random_.choice(pieces) for _ in range(random_.randint(1, 5)))


def quoted(value):
    return '"' + "".join(f"\\x{byte:02x}" for byte in value) + '"'


def test_every_legal_tree_comes_back(workspace):
    node = workspace.node()
    seed = int(os.environ.get("TEST_SEED", "1"))
    random_ = random.Random(seed)
    for number in range(4):
        folders, lines, taken = [f"t{number}".encode()], [], set()
        for _ in range(250):
            key = random_.choice(folders) + b"." + random_segment(random_)
            if key in taken or len(key) > 5000:
                continue
            taken.add(key)
            if random_.random() < 0.25:
                folders.append(key)
                lines.append(f"mkdir -p {quoted(key)}")
            else:
                value = random_.choice((b"", b"/etc/passwd", b"a/b", random_.randbytes(random_.randint(0, 40))))
                lines.append(f"put -p {quoted(key)} {quoted(value)}")
        node.ctl("txn", "-", stdin="\n".join(lines).encode())
        out = os.path.join(workspace.path, f"out{number}")
        node.ctl("export", f"t{number}", out)
        node.ctl("export", f"t{number}", out)
        node.ctl("import", out, "--to", f"back{number}")
        check(tree_of(node, f"t{number}") == tree_of(node, f"back{number}"), f"seed {seed}, tree {number}")


def test_acknowledged_keys_can_be_read_as_they_come(workspace):
    node = workspace.node()
    workspace.file("source/a", b"1")
    ran = node.ctl("import", os.path.join(workspace.path, "source"), "--to", "t", "--acked-log", "-")
    check_equal(ran.lines[0], "t.a")


def test_new_files_are_for_their_owner_only(workspace):
    node = workspace.node()
    node.ctl("put", "-p", "app.db.password", "secret")
    out = os.path.join(workspace.path, "out")
    node.ctl("export", "app", out)
    rights = [oct(os.stat(path).st_mode & 0o777) for path in (out, f"{out}/db", f"{out}/db/password")]
    check_equal(rights, ["0o700", "0o700", "0o600"], "rights")


def test_a_replaced_file_keeps_its_rights_and_what_is_no_file_stays(workspace):
    node = workspace.node()
    for name in ("secret", "pipe", "folder", "new"):
        node.ctl("put", "-p", f"t.{name}", "now")
    out = workspace.directory("out")
    os.chmod(workspace.file("out/secret", "before"), 0o640)
    os.mkfifo(f"{out}/pipe")
    workspace.file("out/folder/own", "mine")
    workspace.file("out/own", "mine")
    err = node.ctl("export", "t", out, code=1).err
    check_equal(err.count("something else of this name is in the way"), 2, err)
    check_equal(sorted(os.listdir(out)), ["folder", "new", "own", "pipe", "secret"])
    check_equal(oct(os.stat(f"{out}/secret").st_mode & 0o777), "0o640", "rights")
    check(stat.S_ISFIFO(os.stat(f"{out}/pipe").st_mode), "the pipe is gone")
    check("Not a directory" in node.ctl("export", "t", f"{out}/own", code=1).err, "a file as DIR")


def test_an_export_names_a_full_disk(workspace):
    node = workspace.node()
    for name in "abcd":
        node.ctl("put", "-p", f"t.{name}", "-", stdin=os.urandom(700000))
    small = workspace.directory("small")
    lib.mount_small(small, 2)
    try:
        err = node.ctl("export", "t", small, code=1).err
        check("export: stopped: No space left on device" in err, err)
        check(set(os.listdir(small)) <= set("abcd"), f"what is left: {os.listdir(small)}")
    finally:
        lib.run(["umount", small])


def config_map(workspace, version, files):
    """A ConfigMap as Kubernetes mounts and updates it."""
    root = workspace.directory("config")
    for name, value in files.items():
        workspace.file(f"config/..{version}/{name}", value)
        top = name.split("/")[0]
        if not os.path.islink(f"{root}/{top}"):
            os.symlink(f"..data/{top}", f"{root}/{top}")
    os.symlink(f"..{version}", f"{root}/..data_tmp")
    os.rename(f"{root}/..data_tmp", f"{root}/..data")
    return root


def test_a_config_map_gives_its_keys_once(workspace):
    node = workspace.node()
    root = config_map(workspace, "2026_01_02_03_04_05.67", {"host": "db1", "app.conf": "x", "sub/port": "1"})
    for links in ("keep", "follow", "skip"):
        node.ctl("import", root, "--to", links, "--links", links)
        check_equal(node.ctl("ls", "-Rv", links).text, "app%2Econf\tx\nhost\tdb1\nsub.\nsub.port\t1\n", links)
    config_map(workspace, "2026_02_03_03_04_05.67", {"host": "db2", "app.conf": "x", "sub/port": "1"})
    workspace.file("config/own", "beside")
    node.ctl("import", root, "--to", "keep")
    check_equal(node.ctl("ls", "-Rv", "keep").text, "app%2Econf\tx\nhost\tdb2\nown\tbeside\nsub.\nsub.port\t1\n")
    copy = os.path.join(workspace.path, "copy")
    lib.run(["cp", "-rL", root, copy])
    node.ctl("import", copy, "--to", "copy")
    check_equal(tree_of(node, "copy"), tree_of(node, "keep"))


def many_files(workspace, count):
    source = workspace.directory("many")
    for i in range(count):
        if i % 200 == 0:
            os.makedirs(f"{source}/d{i // 200}", exist_ok=True)
        with open(f"{source}/d{i // 200}/f{i}", "wb") as file:
            file.write(b"%d " % i * 100)
    return source


def test_kill_9_during_an_import_loses_no_acknowledged_key(workspace):
    node = workspace.node()
    # The import stops while the pipe is full, with at most 10,000 writes in flight. So it cannot finish before the kill.
    count = 12000
    source = many_files(workspace, count)
    reading, writing = os.pipe()
    fcntl.fcntl(writing, fcntl.F_SETPIPE_SZ, 4096)
    process = node.ctl_start("import", source, "--to", "t", "--timeout", "3s", "--acked-log", f"/dev/fd/{writing}",
                             pass_fds=[writing])
    os.close(writing)
    with open(reading, "rb", buffering=0) as acked:
        first = [acked.readline() for _ in range(1000)]
        check(all(first), "a thousand keys are acknowledged")
        node.kill()
        keys = b"".join([*first, acked.read()]).decode().splitlines()
    err = process.communicate(timeout=60)[1].decode()
    check(process.returncode in (6, 7), f"exit code {process.returncode}: {err}")
    check("run the same command again" in err, err)
    check(len(keys) < count, "the import was over before the node was killed")
    check(f"after {len(keys)} acknowledged keys" in err, err)

    node.start()
    kept = os.path.join(workspace.path, "kept")
    node.ctl("export", "t", kept)
    for key in keys:
        _, directory, name = key.split(".")
        with open(os.path.join(kept, directory, name)) as file:
            check_equal(file.read(), f"{name[1:]} " * 100, f"acknowledged key {key}")

    node.ctl("import", source, "--to", "t")
    node.ctl("export", "t", kept)
    check_equal(differences(source, kept), [], "differences")


def test_an_interrupted_import_says_how_far_it_came(workspace):
    node = workspace.node()
    source = many_files(workspace, 5000)
    # The node stands still, so the import cannot be over.
    process = node.ctl_start("import", source, "--to", "t")
    lib.until(lambda: int(node.ctl("ls", "-R", "--count-only", code=None).text or 0) > 10, "keys")
    node.pause()
    process.send_signal(signal.SIGINT)
    node.resume()
    err = process.communicate(timeout=60)[1].decode()
    # It may have been over when the signal came.
    check(process.returncode in (0, 130), f"exit code {process.returncode}: {err}")
    if process.returncode == 130:
        check("interrupted after" in err, err)
    node.ctl("import", source, "--to", "t")
    check_equal(node.ctl("ls", "-R", "--count-only", "t").text.strip(), "5025", "keys")


def test_a_file_that_is_overwritten_keeps_its_acl(workspace):
    name, nobody = "system.posix_acl_access", 0xFFFFFFFF
    entries = (1, 6, nobody), (2, 4, 12345), (4, 0, nobody), (16, 4, nobody), (32, 0, nobody)
    acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *entry) for entry in entries)
    node = workspace.node()
    node.ctl("put", "-p", "app.k", "old")
    top = workspace.path
    commands = {"files/k": ("export", "app", f"{top}/files"), "snapshot": ("snapshot", "save", f"{top}/snapshot"),
                "bundle": ("debug", "bundle", f"{top}/bundle"), "backup/manifest.json": ("backup", "save", f"{top}/backup")}
    for file, command in commands.items():
        node.ctl(*command)
        try:
            os.setxattr(f"{top}/{file}", name, acl)
        except OSError as error:
            raise lib.Skipped(f"no ACLs here: {error}") from None
        before = os.stat(f"{top}/{file}").st_ino
        node.ctl("put", "app.k", file)
        node.ctl(*command)
        check(os.stat(f"{top}/{file}").st_ino != before, f"{file} is replaced")
        check_equal(os.getxattr(f"{top}/{file}", name), acl, file)


if __name__ == "__main__":
    lib.main(globals())
