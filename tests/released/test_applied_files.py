"""A plain file that today's dtctl has applied is not drift for the release's."""

import release
from lib import Workspace, check_equal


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
    release.main(globals())
