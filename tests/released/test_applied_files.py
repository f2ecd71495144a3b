"""A file that the release has applied is not drift for today's dtctl."""

import release
from lib import Workspace, check, check_equal

FILES = {
    "a.env": 'B=x\nA="${B}/y"\nC=ab$cd\n',
    "a.ini": "[s]\nz = \"On\"\ny = 'x'\nx = #fff\nw = A & ~B\n",
    "python.ini": "[mariadb]\nhost: db\npassword = ab#cd\n",
    "guessed.ini": "[Unit]\nname: metre per second\n",
    "php.ini": '[PHP]\nz = On\npath = "${HOME}/x"\ntags = "a=b"\nlevel = E_ALL & ~E_NOTICE\n',
    "my.ini": '[mysqld]\nport = 3306\npassword = "ab#cd"\nskip-networking\n',
    "a.properties": "z=1\na.b=${z}\n",
    "a.yaml": "on: {80: http}\nmode: [0755, 0o17, -.5]\ndebug: yes\n",
    "a.toml": "z = 1\n[a]\nday = 2031-01-31\n",
}


def test_applied_files_are_not_drift(workspace: Workspace) -> None:
    node = workspace.node()
    for name, text in FILES.items():
        file, path = workspace.file(name, text), name.replace(".", "-")
        apply = "apply", file, "--to", path, "--prune"
        release.ctl(node.endpoint, *apply)
        plan = release.ctl(node.endpoint, *apply, "--dry-run").text
        node.ctl("diff", path, "--file", file)
        check_equal(node.ctl(*apply, "--dry-run").text, plan, name)
        again = node.ctl(*apply, "--expect", plan.split()[-1])
        check_equal(again.lines, ["nothing to change"], name)
        if name == "php.ini" and not release.since("0.4.0"):  # That release dropped the quotes.
            check("quoting" in again.err and "--keep-order" in again.err, again.err)
            node.ctl(*apply, "--keep-order")
            check_equal(node.ctl("export", path, "--format", "ini").out, text.encode())
            node.ctl("diff", path, "--file", file)


def test_plain_files_get_the_same_keys(workspace: Workspace) -> None:
    node = workspace.node()
    for name, text in (
        ("b.env", "B='x y'\nA=\"z\"\n"),
        ("b.ini", "[s]\nurl = http://a/?b=c&d\n"),
        ("b.properties", "z=1\na=2\n"),
    ):
        file, path = workspace.file(name, text), name.replace(".", "-")
        check_equal(node.ctl("apply", file, "--to", path).err, "", name)
        release.ctl(node.endpoint, "diff", path, "--file", file)


if __name__ == "__main__":
    release.main(globals(), "0.3.0")
