"""A server that `troupe migrate` takes from ZooKeeper to Troupe, by the steps that it prints."""

import json
import os
import shlex
import subprocess

from . import servers
from .ports import free_port

FLAG_VARIABLES = ("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS", "JAVA_OPTS",
                  "KAFKA_OPTS", "SERVER_JVMFLAGS", "JVMFLAGS", "TROUPE_AUTH")
ENVIRONMENT = {name: value for name, value in os.environ.items() if name not in FLAG_VARIABLES}
SERVICE_PROGRAMS = ("systemctl", "journalctl", "install")


def troupe(*words, **variables):
    return subprocess.run([servers.troupe_program(), *map(str, words)], capture_output=True,
                          text=True, timeout=120, check=False, env={**ENVIRONMENT, **variables})


def findings(report, severity):
    """The findings with this severity, by code."""
    return {one["code"]: one for one in report["findings"] if one["severity"] == severity}


class Site(servers.Server):
    """One zoo.cfg with its directories. `out` has characters that shells and systemd interpret."""

    def __init__(self, folder):
        super().__init__(folder)
        self.config, self.out = self.folder / "zoo.cfg", self.folder / "it's 100% $new"
        self.log_dir = self.folder / "logs"
        self.native, self.http = free_port(), free_port()
        self.program = []
        self.variables = dict.fromkeys(FLAG_VARIABLES)
        self.data_dir.mkdir(parents=True)

    def configure(self, *lines):
        self.config.write_text("\n".join([
            f"dataDir={self.data_dir}", f"dataLogDir={self.log_dir}", f"clientPort={self.port}",
            "clientPortAddress=127.0.0.1", "tickTime=2000", "initLimit=30", "syncLimit=30",
            "admin.enableServer=false", *lines, ""]))

    def command(self):
        return self.program

    def migrate(self, *words, code=0, **variables):
        """Returns the JSON report. `self.printed` has both streams."""
        done = troupe("migrate", self.config, "--json", *words, **variables)
        self.printed = done.stdout + done.stderr
        if done.returncode != code:
            raise AssertionError(f"exit code {done.returncode} instead of {code}:\n{self.printed}")
        return json.loads(done.stdout)

    def write_output(self, *words, **options):
        return self.migrate("--out", self.out, "--set", f"native.listen=127.0.0.1:{self.native}",
                            "--set", f"http.listen=127.0.0.1:{self.http}", *words, **options)

    def spawn_unit(self):
        """Runs the unit's ExecStart."""
        unit = (self.out / "troupe-zookeeper.service").read_text()
        (line,) = (line for line in unit.splitlines() if line.startswith("ExecStart="))
        self.program = shlex.split(line.partition("=")[2].replace("%%", "%").replace("$$", "$"))
        self.spawn()

    def follow(self, steps):
        """Runs the steps' commands, except those that concern this machine's services."""
        script = [command for step in steps for command in step["commands"]
                  if command.split()[0] not in SERVICE_PROGRAMS]
        done = subprocess.run(["sh", "-ec", "\n".join(script)], cwd=self.folder, env=ENVIRONMENT,
                              capture_output=True, text=True, timeout=120, check=False)
        if done.returncode != 0:
            raise AssertionError(f"{script} failed:\n{done.stderr}")

    def files(self):
        return {path: path.read_bytes() for path in self.folder.rglob("*")
                if path.is_file() and path != self.log_path}
