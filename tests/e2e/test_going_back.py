"""Going back never revives: each state that only moves forward, against each way of going back."""

import shutil
from pathlib import Path

import lib
from lib import check, check_equal, until
from helpers.access import DENIED, Guarded
from helpers.backups import await_shipped, moment_now, restore_backup
from helpers.http_api import Api
from helpers.monitoring import ANY_PORT
from helpers.plans import World

PAYMENT = {"once": "once/shop/17", "then": [{"do": "increment", "path": "shop/paid"}]}


class Story:
    """What clients do before a moment and after it. The markers are in another group than `shop`."""

    def __init__(self, guarded, node):
        self.guarded, self.node = guarded, node
        self.folder = Path(guarded.workspace.directory("saved"))

    def do(self, *words, code=0):
        running = [node.endpoint for node in self.guarded.cluster.nodes.values() if node.alive()]
        return self.guarded.run("--endpoint", ",".join(running), *map(str, words), code=code)

    def api(self):
        return Api(self.node, self.admin_key)

    def status_with_token(self):
        headers = {"Authorization": f"Bearer {self.token}"}
        return self.api().http.ask("GET", "/v1/keys/shop/paid", None, headers).status

    def next_name(self):
        return self.do("put", "-p", "-s", "shop.jobs.job-", "work").text.strip()

    def next_fence(self):
        command = ("sh", "-c", "echo $DONGTING_LOCK_TOKEN")
        return int(self.do("lock", "shop.leader", "--", *command).text)

    def begin(self):
        self.admin_key = str(Path(self.guarded.home, ".config/dongting/key"))
        self.do("mount", "once", 7)
        self.do("put", "-p", "shop.paid", 0)
        self.key = self.guarded.add("ci", "all shop")
        self.token = self.do("token", "new", "ci", "--name", "deploy", "--ttl", "1h").text.strip()
        until(lambda: self.status_with_token() == 200, "the token works")
        self.next_name()
        self.next_fence()
        return self

    def go_on(self):
        self.moment = moment_now()
        self.api()(200, "POST transaction", PAYMENT)
        self.name = [self.next_name() for _ in range(3)][-1]
        self.do("rm", "-r", "--yes", "shop.jobs")
        self.fence = self.next_fence()
        self.do("token", "revoke", "ci", "deploy")
        self.do("access", "revoke", "ci", "key", self.key)
        self.end = moment_now()

    def restore(self, backup, *flags):
        """Returns what the restore has said."""
        self.node.stop()
        shutil.rmtree(self.node.data_dir)
        self.node.settings["cluster_id"] += 1
        said = restore_backup(self.node, backup, *flags)
        self.node.start()
        return said


def story_of_one_node(workspace):
    guarded = Guarded(
        workspace, console=f"tcp://127.0.0.1:{lib.free_ports(1)[0]}", metrics=ANY_PORT
    )
    guarded.admin("group", "add", "7", "--voters", "1")
    return Story(guarded, guarded.cluster.nodes[1]).begin()


# --- the ways of going back ---------------------------------------------------------------------------


def revert(workspace):
    story = story_of_one_node(workspace)
    story.go_on()
    for path in "shop", "@access":
        story.do("revert", path, story.moment)
    return story


def undo(workspace):
    story = story_of_one_node(workspace)
    story.go_on()
    for path in "shop", "@access":
        story.do("revert", path, story.moment, "--undo", "--to", story.end)
    return story


def console(workspace):
    story = story_of_one_node(workspace)
    story.go_on()
    for path in "shop", "@access":
        story.api()(200, f"POST log/{path}", {"do": "revert", "time": story.moment})
    return story


def backup_restore(workspace):
    story = story_of_one_node(workspace)
    story.do("backup", "save", story.folder / "monday")
    story.go_on()
    for path in "shop", "@access":
        story.do("backup", "restore", story.folder / "monday", path, "--yes")
    return story


def dtd_restore(workspace):
    story = story_of_one_node(workspace)
    story.do("backup", "save", story.folder / "monday")
    story.go_on()
    story.do("backup", "save", story.folder / "tuesday")
    story.restore(story.folder / "monday")
    return story


def restore_until(workspace):
    story = story_of_one_node(workspace)
    story.node.restart(backup_dir=story.folder, backup_log_every="1h")
    story.node.wait_log("is complete, with 2 groups")
    story.go_on()
    story.restore(story.folder, "--until", story.moment)
    return story


def revival(workspace):
    """Node 3 misses all that follows the moment. Node 4 has the markers, and a copy of the rules."""
    world = World(workspace, console=ANY_PORT)
    world.catalog()
    world.admit(4)
    world.add_group(
        7, "--voters", "4", "--node", f"4={world.cluster.peer[4]},{world.cluster.service[4]}"
    )
    story = Story(world, world.nodes[4]).begin()
    world.ask_locally(3, "get", "shop.paid")
    world.nodes[3].kill()
    story.go_on()
    world.await_rule("ci")
    for number in 1, 2:
        world.nodes[number].kill()
    world.nodes[3].start(wait=False)
    said = world.do("group", "revive", 1, "--yes").err
    check("tokens of ci has been repeated" in said, said)
    world.do("access", "grant", "ci", "list", "revived")
    world.await_rule("ci")
    return story


# --- the states ---------------------------------------------------------------------------------------


def key_stays_revoked(story):
    story.do("--key", story.key, "get", "shop.paid", code=DENIED)


def token_stays_revoked(story):
    check_equal(story.status_with_token(), 401)


def names_rise(story):
    name = story.next_name()
    check(name > story.name, f"{name} follows {story.name}")


def fences_rise(story):
    fence = story.next_fence()
    check(fence > story.fence, f"{fence} follows {story.fence}")


def repetition_is_refused(story):
    check_equal(story.api()(409, "POST transaction", PAYMENT)["outcome"], "unknown")


def repetition_takes_effect(story):
    story.api()(200, "POST transaction", PAYMENT)
    check_equal(story.do("get", "shop.paid").text, "1")


FORWARD = (key_stays_revoked, token_stays_revoked, names_rise, fences_rise)
TABLE = {
    revert: (*FORWARD, repetition_is_refused),
    undo: (*FORWARD, repetition_is_refused),
    console: (*FORWARD, repetition_is_refused),
    backup_restore: (*FORWARD, repetition_is_refused),
    dtd_restore: (*FORWARD, repetition_takes_effect),
    restore_until: (*FORWARD, repetition_takes_effect),
    revival: (*FORWARD, repetition_is_refused),
}


def row_test(way):
    def test(workspace):
        story = way(workspace)
        check_equal(story.do("get", "shop.paid").text, "0", "the data has gone back")
        check_equal(len(story.do("ls", "shop.jobs").lines), 1, "jobs")
        for cell in TABLE[way]:
            cell(story)

    return test


globals().update({f"test_{way.__name__}": row_test(way) for way in TABLE})


# --- the markers of a restore into a running cluster --------------------------------------------------


def test_a_removed_directory_comes_back_with_its_markers(workspace):
    story = story_of_one_node(workspace)
    inner, brief = ({**PAYMENT, "once": f"shop/once/{name}"} for name in ("inner", "brief"))
    story.api()(200, "POST transaction", inner)
    story.api()(200, "POST transaction", {**brief, "once_ttl_ms": 1500})
    story.do("backup", "save", story.folder / "monday")
    until(lambda: story.do("get", "shop.once.brief", code=None).code == 3, "it has expired")
    story.do("rm", "-r", "--yes", "shop")
    for _ in range(2):
        story.do("backup", "restore", story.folder / "monday", "shop", "--yes")
        check(story.api()(200, "POST transaction", inner)["repeated"], "it is a repetition")
        check_equal(story.do("get", "shop.paid").text, "2")
    story.do("get", "shop.once.brief", code=3)
    story.do("backup", "restore", story.folder / "monday", "shop", "--to", "copy")
    story.do("get", "copy.once.inner", code=3)


def test_a_copy_voids_markers_only_if_it_overwrites_something(workspace):
    story = story_of_one_node(workspace)
    story.do("backup", "save", story.folder / "monday")
    story.api()(200, "POST transaction", PAYMENT)
    restore = ("backup", "restore", story.folder / "monday", "shop", "--to", "copy", "--yes")
    story.do(*restore)
    check(story.api()(200, "POST transaction", PAYMENT)["repeated"], "it is a repetition")
    in_copy = {"once": "once/copy/1", "then": [{"do": "increment", "path": "copy/paid"}]}
    story.api()(200, "POST transaction", in_copy)
    story.do(*restore)
    story.api()(409, "POST transaction", in_copy)


def test_going_back_over_a_rotation_keeps_the_new_key(workspace):
    story = story_of_one_node(workspace)
    story.do("backup", "save", story.folder / "monday")
    began, new = moment_now(), Path(workspace.path, "new.key")
    story.do("key", "new", new, "--cluster", story.key)
    story.do("access", "add", "ci", new)
    story.do("token", "revoke", "ci", "deploy")
    story.do("access", "revoke", "ci", "key", story.key)
    for way in (
        ("revert", "@access", began, "--undo", "--to", moment_now()),
        ("revert", "@access", began),
        ("backup", "restore", story.folder / "monday", "@access", "--yes"),
    ):
        check("present client keys" in story.do(*way).err, way)
        story.do("--key", new, "get", "shop.paid")
        key_stays_revoked(story)
        token_stays_revoked(story)


# --- what only restores of a cluster have ---------------------------------------------------------------


def test_a_lone_backup_says_that_it_cannot_know_of_revocations(workspace):
    story = story_of_one_node(workspace)
    story.do("backup", "save", story.folder / "monday")
    story.go_on()
    said = story.restore(story.folder / "monday")
    check("revoked later work again" in said and "has taken" not in said, said)
    check("run dtctl raise-index" in said, said)
    story.do("--key", story.key, "get", "shop.paid")


def test_a_later_backup_that_is_encrypted_needs_its_key(workspace):
    story, key = story_of_one_node(workspace), Path(workspace.path, "backup.key")
    story.do("key", "new", key)
    story.do("backup", "save", story.folder / "monday")
    story.go_on()
    story.do("backup", "save", story.folder / "tuesday", "--encrypt-to", key)
    other = ("--data-dir", f"{workspace.path}/other", "--cluster-id", "1")
    said = lib.run(
        [workspace.program("dtd"), "--restore", story.folder / "monday", *other], code=1
    ).err
    check("tuesday may show" in said and "--decrypt-with" in said, said)
    said = story.restore(story.folder / "monday", "--decrypt-with", str(key))
    check("not used" not in said, said)
    key_stays_revoked(story)


def test_a_second_restore_keeps_the_revocations_of_both_clusters(workspace):
    story = story_of_one_node(workspace)
    story.do("backup", "save", story.folder / "monday")
    story.do("token", "revoke", "ci", "deploy")
    story.do("backup", "save", story.folder / "tuesday")
    alone = Path(workspace.directory("alone"), "monday")
    story.restore(shutil.copytree(story.folder / "monday", alone))
    story.do("access", "revoke", "ci", "key", story.key, "--keep-others")
    story.do("backup", "save", story.folder / "wednesday")
    story.restore(story.folder / "monday")
    key_stays_revoked(story)
    token_stays_revoked(story)


def test_a_foreign_restored_cluster_revokes_nothing(workspace):
    story = story_of_one_node(workspace)
    story.do("backup", "save", story.folder / "monday")
    elsewhere = lib.Workspace(workspace.build)
    try:
        stranger = story_of_one_node(elsewhere)
        stranger.do(
            "access",
            "add",
            "admin",
            story.guarded.run("key", "show", story.admin_key, "-o", "json").record()["public_key"],
        )
        stranger.do("backup", "save", stranger.folder / "own")
        stranger.restore(stranger.folder / "own")
        stranger.do("backup", "save", story.folder / "foreign")
    finally:
        elsewhere.close(failed=False)
    story.restore(story.folder / "monday")
    story.do("--key", story.key, "get", "shop.paid")


def etcd_users(name):
    """A table of users that enables authentication."""
    return b"\x08\x01\x10\x05\x1a\x20" + b"k" * 32 + b"\x22\x03\x0a\x01" + name


def test_removed_principals_and_etcd_users_stay_removed_in_every_group(workspace):
    story = story_of_one_node(workspace)

    def put_users(name):
        file = workspace.file("users", etcd_users(name))
        story.do("put", "-p", "gate.etcd-auth", "--file", file)

    put_users(b"a")
    story.do("versions", "gate", "--count", 5)
    story.do("topic", "add", "changes", "--source", "gate")
    story.node.restart(backup_dir=story.folder, backup_log_every="100ms")
    await_shipped(story.node)
    moment = moment_now()
    put_users(b"b")
    story.do("access", "rm", "ci")
    late = story.guarded.add("late", "all shop")
    story.node.restart(backup_dir=story.folder, backup_every="1s")
    story.node.wait_log("-2 is complete")

    said = story.restore(story.folder, "--until", moment)
    check("ci has been removed since" in said and "Give the other nodes" in said, said)
    check_equal(story.do("get", "gate.etcd-auth").out.strip(), etcd_users(b"b"))
    for group in 1, 7:
        story.do("--group", group, "get", "@access.who.ci", code=3)
    for key in story.key, late:
        story.do("--key", key, "get", "shop.paid", code=DENIED)
    story.do("backup", "save", story.folder / "again")
    story.do("backup", "verify", story.folder / "again")


def test_fences_and_names_rise_in_whatever_order_backups_are_restored(workspace):
    story = story_of_one_node(workspace)
    story.do("backup", "save", story.folder / "first")
    story.go_on()
    steps = {"first": ("second", "third"), "second": ("fourth",)}
    for backup in "first", "second", "third", "fourth", "first", "second":
        story.restore(story.folder / backup)
        fence, name = story.next_fence(), story.next_name()
        check(fence > story.fence and name > story.name, f"{fence} and {name} after {backup}")
        story.fence, story.name = fence, name
        for later in steps.pop(backup, ()):
            story.do("backup", "save", story.folder / later)


if __name__ == "__main__":
    lib.main(globals())
