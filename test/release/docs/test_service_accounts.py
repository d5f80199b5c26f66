#!/usr/bin/python3
"""usage: test_service_accounts.py [CASE]... PACKAGES ROOT

The accounts, files and sandboxes of the package's units under systemd. The arguments are those of
test_disaster_systemd.py.
"""

import itertools
import json
import os
import pathlib
import shlex
import sys
import unittest

from hosts import SystemdHosts
from support import network
from support.case import main
from test_disaster import section

UNITS = "/etc/systemd/system"
HOME = "/var/lib/postgresql"
FORMER_HOME = "/var/lib/private/troupe-worker"
AS_POSTGRES = "[Service]\nUser=postgres\n"
LOCAL_BACKUP = ("[Service]\nLoadCredential=\n"
                "Environment=TROUPE_SECURITY_DIR= TROUPE_SERVER=127.0.0.1:2190\n")
SUDO = "/usr/bin/sudo -n id -un"  # The `sudo` in the hosts' PATH is a stand-in.


class ServiceAccounts(unittest.TestCase):
    """Each case has its own host, whose account `postgres` has shared memory and may use sudo."""

    @classmethod
    def setUpClass(cls) -> None:
        owner = unittest.TestCase()  # A process can have only one set of hosts.
        cls.addClassCleanup(owner.doCleanups)
        names = [f"host-{n}" for n, _ in enumerate(unittest.TestLoader().getTestCaseNames(cls))]
        cls.hosts, cls.unused_hosts = SystemdHosts(owner, names, PACKAGE, SYSTEM), iter(names)

    def setUp(self) -> None:
        self.host, self.keys = next(self.unused_hosts), itertools.count()
        self.hosts.boot(self.host)
        self.addCleanup(self.hosts.power_off, self.host)
        self.ssh(f"useradd --system --create-home --home {HOME} --groups adm postgres",
                 "echo 'postgres,troupe-worker ALL=NOPASSWD: /usr/bin/id' >/etc/sudoers.d/test",
                 "runuser -u postgres -- sh -ec 'touch /dev/shm/PostgreSQL.1; ipcmk -M 4096 -S 1'",
                 "install -d -m 777 /srv/open /home", "touch /tmp/of-the-host")

    def ssh(self, *commands: str) -> str:
        try:
            return self.hosts.ssh(self.host, *commands).strip()
        except AssertionError:
            self.hosts.print_journals()
            raise

    def install(self) -> None:
        self.hosts.install_package(self.host)

    def edit(self, unit: str, text: str) -> None:
        folder = f"{UNITS}/{unit}.service.d"
        self.ssh(f"mkdir -p {folder}", f"echo {shlex.quote(text)} >{folder}/override.conf",
                 "systemctl daemon-reload")

    def restart(self, unit: str = "troupe-worker") -> None:
        self.ssh(f"systemctl restart {unit}")

    def task(self, command: str, **keys: object) -> list[str]:
        """Runs a command through the scheduler, and returns the words of its output."""
        job = {"name": "vacuum",
               "tasks": [{"name": "t", "command": f"set -e; {command}", "max_attempts": 1, **keys}]}
        key = next(self.keys)
        self.ssh(f"printf %s {shlex.quote(json.dumps(job))} | troupe tasks define -",
                 f"troupe tasks run vacuum --key {key} --wait --max-wait 1m")
        return self.ssh(f"troupe tasks result vacuum {key} t").split()

    def assert_sandbox(self, is_closed: bool = True) -> None:
        probes = {"system": "touch /srv/open/a", "homes": "test -w /home", "sudo": SUDO,
                  "tmp": "ls /tmp/of-the-host", "setuid": "chmod u+s /tmp/own"}
        allowed = self.task("touch /tmp/own; " + "".join(
            f"if {probe} >&2; then echo {name}; fi; " for name, probe in probes.items()))
        self.assertEqual(allowed, [] if is_closed else list(probes))

    def assert_shared_memory(self) -> None:
        self.assertEqual((self.ssh("ls /dev/shm"), self.ssh("ipcs").count("postgres")),
                         ("PostgreSQL.1", 2))

    def assert_as_under_cron(self, **keys: object) -> None:
        for cron_environment in (False, True):
            self.assertEqual(
                self.task(f"touch ~/dump; echo ~ $LOGNAME; pwd; id -Gn; umask; {SUDO}",
                          cron_environment=cron_environment, **keys),
                [HOME, "postgres", HOME, "postgres", "adm", "0022", "root"])
        self.assert_sandbox(is_closed=False)
        self.restart("troupe-worker@postgres")
        self.assert_shared_memory()

    @staticmethod
    def blocks(language: str) -> list[str]:
        text = section("../recipes/workers.md", "Running tasks as another account")
        return [block.split("```")[0] for block in text.split(f"```{language}\n")[1:]]

    def test_a_new_installation_has_a_sandboxed_worker_and_one_as_under_cron(self) -> None:
        self.install()
        self.restart()
        self.assertEqual(self.task("touch ~/a; id -un; echo ~"),
                         ["troupe-worker", "/var/lib/troupe-worker"])
        self.assert_sandbox()
        self.ssh("systemctl stop troupe-worker")
        self.edit("troupe-worker@postgres", self.blocks("ini")[0])
        self.ssh(*self.blocks("sh")[0].splitlines())
        self.assert_as_under_cron(labels=["user-postgres"])
        self.ssh("dpkg --remove troupe", "! systemctl is-active troupe-worker@postgres")
        self.assert_shared_memory()

    def test_the_backup_service_copies_with_a_configuration_that_only_root_can_read(self) -> None:
        self.install()
        self.ssh("install -d -m 700 /etc/troupe/admin", "cd /etc/troupe/admin", "umask 077",
                 "rclone config create --config rclone.conf far alias remote=/srv/open",
                 "echo 'COPY_TO=\"far:my copies\"' >backup.env")
        self.edit("troupe-backup", f"{LOCAL_BACKUP}ReadWritePaths=/srv/open\n"
                                   "LoadCredential=rclone.conf:/etc/troupe/admin/rclone.conf\n")
        self.restart("troupe-backup")
        self.ssh("cmp /var/lib/troupe-backup/*.backup '/srv/open/my copies/'*.backup")

    def test_files_and_backups_survive_a_second_installation(self) -> None:
        self.install()
        self.edit("troupe-backup", LOCAL_BACKUP)
        self.restart("troupe-worker troupe-backup")
        backup = self.ssh("ls /var/lib/troupe-backup/*.backup")
        self.task("umask 077; mkdir ~/a; echo old >~/a/file")
        self.install()
        self.task("echo running >>~/a/file")
        self.restart("troupe-worker troupe-backup")
        self.assertEqual(self.task(f"echo new >>{FORMER_HOME}/a/file; cat ~/a/file"),
                         ["old", "running", "new"])
        self.ssh("systemctl stop troupe-worker")
        self.assertEqual(self.ssh(f"stat -c %U /var/lib/troupe-worker/a/file {backup}").split(),
                         ["troupe-worker", "troupe-backup"])

    def test_a_drop_in_with_another_user_moves_to_the_unit_of_that_account(self) -> None:
        self.install()
        self.edit("troupe-worker", AS_POSTGRES)
        self.ssh("systemctl enable --now troupe-worker")
        self.assertEqual(self.task("id -un; echo old >~/file"), ["postgres"])
        self.assert_sandbox()
        self.ssh(*self.blocks("sh")[1].splitlines())
        self.assert_as_under_cron()
        self.assertEqual(self.task("cat /var/lib/troupe-worker/file"), ["old"])

    def test_no_unit_deletes_the_shared_memory_of_another_account(self) -> None:
        self.install()
        for unit in ("troupe-worker", "troupe-backup", "troupe"):
            self.edit(unit, AS_POSTGRES + LOCAL_BACKUP)
            self.restart(unit)
            self.ssh(f"systemctl stop {unit}")
            self.assert_shared_memory()


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    os.umask(0o022)
    network.enter()
    SYSTEM = pathlib.Path(sys.argv.pop()).resolve()
    (PACKAGE,) = pathlib.Path(sys.argv.pop()).resolve().glob("troupe_*.deb")
    main()
