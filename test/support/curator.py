"""Apache Curator from Debian's package, and the compilation of the tests' Java programs."""

import os
import shutil
import subprocess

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
