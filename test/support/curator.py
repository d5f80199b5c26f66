"""Apache Curator from Debian's package, and the compilation of the tests' Java programs."""

import os
import pathlib
import select
import shutil
import subprocess

from . import servers

DEADLINE_S = 90
JAVAC = shutil.which("javac")
CURATOR = ":".join(f"/usr/share/java/{name}.jar" for name in (
    "curator-recipes", "curator-framework", "curator-client", "zookeeper", "zookeeper-jute",
    "slf4j-simple"))


def curator_installed():
    return JAVAC and all(map(os.path.exists, CURATOR.split(":")))


def compile_java(source, folder, classpath=CURATOR):
    """Writes the classes of `source` into `folder`. The flags shorten the compiler's start."""
    subprocess.run([JAVAC, "-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC", "-proc:none", "-cp",
                    classpath, "-d", folder, source], check=True, timeout=90)


class CuratorLock:
    """A Java process with Curator's mutex at `path`. Its classes go into `folder`."""

    def __init__(self, hosts, path, folder, pinned=False):
        compile_java(pathlib.Path(__file__).with_name("CuratorLock.java"), folder)
        self._process = subprocess.Popen(
            [servers.JAVA, *servers.JVM_FLAGS, "-Dorg.slf4j.simpleLogger.defaultLogLevel=off",
             "-cp", f"{CURATOR}:{folder}", "CuratorLock", hosts, path,
             *(["pinned"] if pinned else [])],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def ask(self, command):
        """Runs acquire, release or status. Returns the session's id; fails if one was lost."""
        print(command, file=self._process.stdin, flush=True)
        assert select.select([self._process.stdout], [], [], DEADLINE_S)[0], command
        session, state = self._process.stdout.readline().split()
        assert state == "kept", "Curator has lost its session"
        return int(session)

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self._process.kill()
        self._process.communicate()
