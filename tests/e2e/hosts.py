"""hosts - copies of this machine, each with its own network and a real systemd that has only our units.

The caller must be root, in network and mount namespaces of its own. It gets the address 10.0.0.9.
"""

import contextlib
import os
import subprocess
import tempfile
from pathlib import Path

import lib

NAMES = ("db1", "db2", "db3")
HOSTS = "127.0.0.1 localhost\n10.0.0.1 db1\n10.0.0.2 db2\n10.0.0.3 db3\n"
# As on Debian, a host's own name is a loopback address there.
BOOT = r"""
    sed "s/.* $1\$/127.0.1.1 $1/" /mnt/hosts > /etc/hosts
    rm -rf /etc/systemd/system /usr/lib/systemd/system /usr/lib/systemd/system-generators
    rm -f /usr/local/bin/dt* /usr/bin/dt{d,ctl,etcd}
    mkdir -p /etc/systemd/system/service.d /usr/lib/systemd/system
    for target in sysinit basic multi-user; do echo '[Unit]' > /usr/lib/systemd/system/$target.target; done
    printf '[Service]\nStandardOutput=append:/mnt/%s.log\n' "$1" > /etc/systemd/system/service.d/log.conf
    echo 'APT::Install-Recommends false;' > /etc/apt/apt.conf.d/offline
    mount --bind -o ro /proc/sys /proc/sys
    mount -t sysfs -o ro sysfs /sys
    mount -t cgroup2 cgroup2 /sys/fs/cgroup
    container=test exec /lib/systemd/systemd --system --unit=multi-user.target
"""
# Stand-ins that reach the hosts without a server.
TOOLS = r"""
    ssh () {
        [ "$1" != -t ] || shift
        nsenter --all --root --wd --target "$(cat "$1.pid")" \
            env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin sh -c "sudo () { \"\$@\"; }; cd /home; ${*:2}"
    }
    scp () {
        local host=${*: -1}
        cp "${@:1:$#-1}" "/proc/$(cat "${host%:}.pid")/root/home/"
    }
"""


def shell(workspace, command, code=0):
    """Run a command on the administrator's machine, in the workspace."""
    return lib.run(["bash", "-ec", TOOLS + command], code=code, cwd=workspace.path, wait_s=120)


def _own_cgroup():
    mounts = lib.run(["findmnt", "-n", "-t", "cgroup2", "-o", "TARGET"], code=None).lines
    if not mounts or not os.access(mounts[0], os.W_OK) or not Path("/lib/systemd/systemd").exists():
        raise lib.Skipped("the hosts need systemd, and control groups of version 2")
    return mounts[0] + Path("/proc/self/cgroup").read_text().split("0::")[-1].strip()


def _remove(cgroup):
    lib.until(lambda: "populated 0" in Path(cgroup, "cgroup.events").read_text(), "a host ends")
    for folder, _, _ in os.walk(cgroup, topdown=False):
        os.rmdir(folder)


def _boot(workspace, name, cleanup):
    cgroup = tempfile.mkdtemp(prefix=name, dir=_own_cgroup())
    os.chmod(cgroup, 0o755)
    cleanup.callback(_remove, cgroup)
    enter = f'echo $$ > {cgroup}/cgroup.procs; exec unshare --cgroup --uts --ipc "$@"'
    copy = [Path(__file__).with_name("throwaway"), workspace.path, "bash", "-ec", BOOT, "-", name]
    process = subprocess.Popen(["sh", "-ec", enter, "-", *copy], stdin=subprocess.DEVNULL)
    cleanup.callback(process.wait)
    cleanup.callback(process.kill)
    pid = lib.until(
        lambda: lib.run(["pgrep", "-P", str(process.pid), "systemd"], code=None).text, "it boots"
    )
    workspace.file(f"{name}.pid", pid)
    is_up = f"ssh {name} systemctl is-active multi-user.target"
    lib.until(lambda: shell(workspace, is_up, None).code == 0, "systemd answers", period_s=0.1)
    shell(workspace, f"ip link add {name} master switch up type veth peer eth0 netns {pid}")
    cleanup.callback(shell, workspace, f"ip link delete {name}")
    shell(
        workspace, f"ssh {name} 'ip address add 10.0.0.{name[-1]}/24 dev eth0; ip link set eth0 up'"
    )


@contextlib.contextmanager
def three(workspace):
    with contextlib.ExitStack() as cleanup:
        workspace.file("hosts", HOSTS)
        shell(workspace, "mount --bind hosts /etc/hosts; ip link add switch up type bridge")
        cleanup.callback(shell, workspace, "umount /etc/hosts; ip link delete switch")
        shell(workspace, "ip address add 10.0.0.9/24 dev switch; ip link set lo up")
        for name in NAMES:
            _boot(workspace, name, cleanup)
        yield
