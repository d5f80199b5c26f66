"""In the copy of the system that test_package.py makes: installs, runs and removes the packages.

usage: installed_package.py LIBTROUPE-DEV.deb PYTHON3-TROUPE.deb TROUPE.deb
The example program is in ./application.
"""

import gzip
import os
import pathlib
import pwd
import shutil
import signal
import socket
import stat
import subprocess
import sys

from kazoo.client import KazooClient
from kazoo.exceptions import NoNodeError

CONFIG = pathlib.Path("/etc/troupe/troupe.yaml")
DATA = pathlib.Path("/var/lib/troupe")
PYTHON_CLIENT = pathlib.Path("/usr/lib/python3/dist-packages/troupe")
UNIT = pathlib.Path("/lib/systemd/system/troupe.service")


def run(*command, expect=0):
    done = subprocess.run([str(word) for word in command], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode != expect:
        sys.exit(f"{' '.join(map(str, command))}: exit code {done.returncode}, "
                 f"expected {expect}:\n{done.stdout}")
    return done.stdout


def check(condition, what):
    if not condition:
        sys.exit(f"FAILED: {what}")
    print(f"ok: {what}", flush=True)


def state_of(package):
    done = subprocess.run(["dpkg-query", "-W", "-f", "${db:Status-Status}", package],
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True,
                          check=False)
    return done.stdout or "not-installed"


class Service:
    """The program as the unit starts it: its command and user, and a socket for its readiness."""

    def __init__(self):
        lines = dict(line.split("=", 1) for line in UNIT.read_text().splitlines()
                     if "=" in line and not line.startswith("#"))
        account = pwd.getpwnam(lines["User"])
        listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        listener.bind("\0troupe-package-test")
        listener.settimeout(60)
        self._process = subprocess.Popen(
            lines["ExecStart"].split(), cwd=lines["WorkingDirectory"], user=account.pw_uid,
            group=account.pw_gid, extra_groups=[], umask=int(lines["UMask"], 8),
            env={"NOTIFY_SOCKET": "@troupe-package-test", "PATH": "/usr/bin:/bin"})
        check(listener.recv(100) == b"READY=1", "the installed server says that it is ready")
        listener.close()

    def stop(self):
        self._process.send_signal(signal.SIGTERM)
        return self._process.wait(60)


def client():
    opened = KazooClient("127.0.0.1:2181")
    opened.start(timeout=20)
    return opened


def try_server():
    service = Service()
    one = client()
    try:
        one.set("/kept", one.get("/kept")[0] + b"+")
    except NoNodeError:
        one.create("/kept", b"1")
    value = one.get("/kept")[0]
    one.stop()
    one.close()
    check(service.stop() == 0, f"it serves a client (/kept is {value.decode()}) and stops in order")
    return value


def try_recipes():
    """The README's lock and job, with the installed program and configuration."""
    service = Service()
    os.chdir("/tmp")
    check(run("troupe", "lock", "backup", "--", "echo", "held") == "held\n", "it grants a lock")
    program = ("import troupe.aio\nwith troupe.connect('http://127.0.0.1:2180') as client, "
               "client.lock('backup'):\n    print(troupe.__file__)")
    check(run("/usr/bin/python3", "-I", "-c", program) == f"{PYTHON_CLIENT}/__init__.py\n",
          "the installed Python client takes a lock")
    program = ("from importlib.metadata import entry_points; "
               "print(entry_points(group='pytest11')['troupe'].value)")
    check(run("/usr/bin/python3", "-I", "-c", program) == "troupe._pytest_plugin\n",
          "pytest can find the client's fixture")
    pathlib.Path("job.yaml").write_text(
        'name: etl\nschedule: "0 3 * * *"\ntimezone: Europe/Berlin\ntasks:\n'
        "- { name: a, command: echo 42 }\n"
        "- { name: b, command: cat $TROUPE_UPSTREAM_DIR/a, depends_on: a }\n")
    run("troupe", "check", "job.yaml")
    run("troupe", "tasks", "define", "job.yaml")
    worker = subprocess.Popen(["troupe", "worker", "--shell"])
    run("troupe", "tasks", "run", "etl", "--key", "first", "--wait")
    check(run("troupe", "tasks", "result", "etl", "first", "b") == "42\n", "its worker runs a job")
    worker.terminate()
    check(worker.wait(60) == 0 and service.stop() == 0, "the worker and the server stop in order")


def install(development, python, server):
    run("dpkg", "--install", server)
    check(state_of("troupe") == "installed", "dpkg installs the server")
    run("dpkg", "--install", development, python)
    check(state_of("libtroupe-dev") == state_of("python3-troupe") == "installed",
          "and libtroupe-dev and python3-troupe")
    account = pwd.getpwnam("troupe")
    check(account.pw_uid < 1000 and account.pw_shell == "/usr/sbin/nologin",
          "there is a system user troupe, who cannot log in")
    facts = DATA.stat()
    check(facts.st_uid == account.pw_uid and stat.S_IMODE(facts.st_mode) == 0o750,
          "the data directory is the user's")
    run("troupe", "check", CONFIG)
    check("127.0.0.1:2181" in CONFIG.read_text(), "it passes its checks, and is for loopback")
    check("\nLogsDirectory=troupe\n" in UNIT.read_text(), "the service may write /var/log/troupe")
    if shutil.which("systemd-analyze"):
        said = run("systemd-analyze", "verify", "--man=no", UNIT)
        check("troupe.service" not in said, "systemd-analyze finds nothing wrong with the unit")
        said = run("systemd-analyze", "verify", "--man=no", UNIT.with_stem("troupe-zookeeper"))
        check("troupe-zookeeper" not in said, "nor with the unit for zoo.cfg")
        for name in ("troupe-worker", "troupe-worker@daemon", "troupe-backup"):
            said = run("systemd-analyze", "verify", "--man=no", UNIT.with_stem(name))
            check("troupe-" not in said, f"nor with {name}")
    check(not list(pathlib.Path("/etc/systemd/system").glob("*.wants/troupe-worker.service")),
          "the worker's service is not enabled")


def install_beside_zookeeper(server):
    """The service must not take the port when the other server stops, or after a reboot."""
    def check_refusal(said, other):
        check("will not start" in said, f"installing beside {other} says so")
        run("runuser", "-u", "troupe", "--", "timeout", "20", "troupe", "run", CONFIG, expect=5)
        run("dpkg", "--purge", "troupe")
        check(not DATA.exists(), "the server refuses the free port, and creates no data")

    with socket.create_server(("127.0.0.1", 2181)):
        said = run("dpkg", "--install", server)
    check_refusal(said, "a running server")
    zoo_cfg = pathlib.Path("/etc/zookeeper/conf/zoo.cfg")
    zoo_cfg.parent.mkdir(parents=True, exist_ok=True)
    zoo_cfg.write_text("dataDir = /var/lib/stopped zookeeper \n")
    pathlib.Path("/var/lib/stopped zookeeper/version-2").mkdir(parents=True)
    check_refusal(run("dpkg", "--install", server), "a stopped ZooKeeper")
    zoo_cfg.unlink()


def build_with_it():
    work = pathlib.Path("/tmp/troupe-package-build")
    shutil.copytree(pathlib.Path(__file__).parent / "application", work)
    run("cmake", "-G", "Ninja", "-S", work, "-B", work / "build", "-DPARTS=server;lock")
    run("cmake", "--build", work / "build", "--target", "embed_lock")
    os.chdir(work)
    out = run(work / "build" / "embed_lock", "/usr/share/troupe/configs/single.yaml")
    check("holds /troupe/locks/stock" in out, "an application builds with the packages, and runs")


def upgrade(server):
    CONFIG.write_text(CONFIG.read_text() + "# mine\n")
    run("dpkg", "--install", server)
    check(CONFIG.read_text().endswith("# mine\n"), "installing again keeps an edited configuration")


def install_version(version):
    """Installs an empty package of that version."""
    old = pathlib.Path("/tmp/troupe-old-package")
    (old / "DEBIAN").mkdir(parents=True, exist_ok=True)
    (old / "DEBIAN/control").write_text(f"Package: troupe\nVersion: {version}\nArchitecture: all\n"
                                        "Maintainer: none\nDescription: old\n")
    run("dpkg-deb", "--build", old)
    run("dpkg", "--install", f"{old}.deb")


def upgrade_from_older_packages(server):
    install_version("0.5.0-1")
    check("install Troupe 0.8.0 first" in run("dpkg", "--install", server, expect=1),
          "an upgrade from below 0.6.0 is refused with the next step")
    check(run("dpkg-query", "-W", "-f", "${db:Status-Status} ${Version}", "troupe")
          == "installed 0.5.0-1" and not UNIT.exists(), "and leaves the old package installed")
    install_version("0.6.0-1")
    CONFIG.parent.mkdir(exist_ok=True)
    CONFIG.write_text("# a member\n")
    run("sh", "-c", 'dpkg --install "$0" </dev/null', server)
    check(CONFIG.read_text() == "# a member\n", "an upgrade keeps a member's file without a prompt")
    shutil.copy(CONFIG, CONFIG.with_name(".default.yaml"))
    run("dpkg", "--install", server)
    check("broadcast.local" in CONFIG.read_text(), "and replaces an unedited default")
    run("dpkg", "--purge", "troupe")


def remove():
    run("dpkg", "--remove", "libtroupe-dev", "python3-troupe", "troupe")
    check(not PYTHON_CLIENT.exists(), "removing takes the Python client and its byte code")
    check(not shutil.which("troupe") and not UNIT.exists(), "removing takes program and service")
    check(CONFIG.exists() and any(DATA.iterdir()), "and leaves configuration and data")
    said = run("dpkg", "--purge", "troupe")
    check(state_of("troupe") == "not-installed" and not CONFIG.exists(),
          "purging takes the configuration")
    check(any(DATA.iterdir()) and str(DATA) in said, "and leaves the data, and says so")


def check_manual_page():
    page = gzip.decompress(pathlib.Path("/usr/share/man/man1/troupe.1.gz").read_bytes()).decode()
    check(page == run("troupe", "help", "--format", "man"),
          "the manual page describes the installed program and plugins")


def check_service_state(server):
    """systemd cannot run in this copy of the system, so systemctl.sh keeps the service's state."""
    pathlib.Path("/run/systemd/system").mkdir(parents=True, exist_ok=True)
    # Container images have this file, which forbids packages to start services.
    pathlib.Path("/usr/sbin/policy-rc.d").unlink(missing_ok=True)
    shutil.copy(pathlib.Path(__file__).parent / "systemctl.sh", "/usr/local/bin/systemctl")
    os.environ["PATH"] = "/usr/local/bin:" + os.environ["PATH"]
    starts = pathlib.Path("/run/troupe-test-starts")

    def starts_after(*command):
        run(*command)
        return len(starts.read_text().splitlines()) if starts.exists() else 0

    run("dpkg", "--purge", "troupe")
    check(starts_after("dpkg", "--install", server) == 1, "installing starts the service")
    check(starts_after("dpkg", "--install", server) == 2, "an upgrade restarts it")
    check(starts_after("dpkg", "--remove", "troupe") == 0, "removing stops it")
    check(starts_after("dpkg", "--install", server) == 1, "installing again starts it")
    run("systemctl", "stop", "troupe.service")
    check(starts_after("dpkg", "--install", server) == 0, "an upgrade leaves it stopped")
    run("systemctl", "disable", "troupe.service")
    run("dpkg", "--remove", "troupe")
    check(starts_after("dpkg", "--install", server) == 0, "a disabled service is not started")


def main():
    development, python, server = map(pathlib.Path, sys.argv[1:])
    run("ip", "link", "set", "lo", "up")
    # What the developer's system may have of an earlier installation is not in the way.
    run("dpkg", "--purge", "libtroupe-dev", "python3-troupe", "troupe")
    shutil.rmtree(DATA, ignore_errors=True)
    upgrade_from_older_packages(server)
    install_beside_zookeeper(server)
    install(development, python, server)
    check(try_server() == b"1", "with nothing before")
    try_recipes()
    check_manual_page()
    upgrade(server)
    check(try_server() == b"1+", "the data is there after a restart")
    build_with_it()
    remove()
    run("dpkg", "--install", server)
    check(try_server() == b"1++", "and is there after the next installation")
    check_service_state(server)


main()
