"""A file that the release has applied differs for today's dtctl at most in its order, until it is applied again."""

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


def test_applied_files_lack_only_their_order(workspace: Workspace) -> None:
    node = workspace.node()
    for name, text in FILES.items():
        file, path = workspace.file(name, text), name.replace(".", "-")
        apply = "apply", file, "--to", path, "--prune"
        release.ctl(node.endpoint, *apply)
        drift = node.ctl("diff", path, "--file", file, code=None)
        check(drift.code in (0, 4), drift)
        if release.since("0.4.0") or not name.endswith(".ini"):  # 0.3.0 dropped their quoting.
            check_equal([line for line in drift.lines if "(order: " not in line], [], name)
        node.ctl(*apply)
        node.ctl("diff", path, "--file", file)
    check_equal(node.ctl("export", "php-ini", "--format", "ini").text, FILES["php.ini"])


@release.only_if(release.IS_LAST)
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
