#!/usr/bin/python3
"""Stands in for systemctl on the hosts of hosts.py, and really runs troupe.service."""

import os
import pathlib
import pwd
import select
import shutil
import signal
import socket
import subprocess
import sys

PID_FILE = pathlib.Path("/run/troupe.pid")
UNITS = [pathlib.Path(folder, "systemd/system/troupe.service") for folder in ("/etc", "/run")]


def running_pid() -> int | None:
    try:
        pid = int(PID_FILE.read_text())
        return pid if pathlib.Path(f"/proc/{pid}/cmdline").read_bytes() else None
    except OSError:
        return None


def start(unit: pathlib.Path) -> None:
    settings = dict(line.split("=", 1) for line in unit.read_text().splitlines()
                    if "=" in line and not line.startswith("#"))
    account = pwd.getpwnam(settings["User"])
    for folder in (f"/var/lib/{settings['StateDirectory']}",
                   f"/var/log/{settings['LogsDirectory']}"):
        os.makedirs(folder, 0o750, exist_ok=True)
        shutil.chown(folder, account.pw_uid, account.pw_gid)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as listener, \
            open("/var/log/journal.txt", "ab") as journal:
        listener.bind("\0notify")
        listener.settimeout(40)
        server = subprocess.Popen(
            settings["ExecStart"].split(), cwd=settings["WorkingDirectory"], user=account.pw_uid,
            group=account.pw_gid, extra_groups=[], umask=int(settings["UMask"], 8),
            env={"NOTIFY_SOCKET": "@notify"}, stdin=subprocess.DEVNULL, stdout=journal,
            stderr=journal, start_new_session=True)
        PID_FILE.write_text(str(server.pid))
        while b"READY=1" not in listener.recv(1000):
            pass


def main() -> int:
    verb, pid = sys.argv[1], running_pid()
    unit = next((unit for unit in UNITS if unit.exists()), None)
    if verb == "start" and unit and not pid:
        start(unit)
    elif verb == "stop" and pid:
        process = os.pidfd_open(pid)
        os.kill(pid, signal.SIGTERM)
        return 0 if select.select([process], [], [], 40)[0] else 1
    elif verb == "reload" and pid:
        os.kill(pid, signal.SIGUSR1)
    elif verb == "is-active":
        return 0 if pid else 3
    elif verb not in ("start", "stop", "cat", "enable", "disable", "daemon-reload"):
        return 2
    return 0 if unit else 1


if __name__ == "__main__":
    sys.exit(main())
