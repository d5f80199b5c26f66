#!/usr/bin/python3
"""The Java and Go libraries keep every public signature of every release."""

import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from support import servers
from support.case import main
from support.release import releases_since

LISTERS = pathlib.Path(__file__).resolve().with_name("signatures")
JACKSON = [f"/usr/share/java/jackson-{name}.jar" for name in ("core", "databind", "annotations")]
COMMITS = dict(re.findall(r"\[(\d+\.\d+\.\d+)\]=(\w+)",
                          (servers.ROOT / "runtime/tooling/dev/upgrade.sh").read_text("utf-8")))
FIRST_RELEASE = "0.3.0"  # Of both libraries.
# Release 0.4.0 has added a slice to this struct, and programs use that field since.
IRREPARABLE = {"api.QueuesTakeParams is comparable"}


class LibrarySignatures(unittest.TestCase):

    @unittest.skipUnless(shutil.which("javac") and pathlib.Path(JACKSON[1]).exists(),
                         "default-jdk-headless or libjackson2-databind-java is not installed")
    def test_java(self) -> None:
        self.compare("java", ["java", *servers.JVM_FLAGS, "-cp", ":".join(JACKSON),
                              str(LISTERS / "Signatures.java")],
                     "if a record has gained components, name them in ADDED_FIELDS of "
                     "runtime/client/python/troupe/generate/_model.py, and run ./dev docs")

    @unittest.skipUnless(shutil.which("go"), "golang-go is not installed")
    def test_go(self) -> None:
        self.compare("go", ["go", "run", str(LISTERS / "signatures.go")],
                     "keep the released declaration, and add the new one beside it")

    def compare(self, language: str, lister: list[str], advice: str) -> None:
        scratch = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(servers.ROOT / "runtime/client" / language, scratch / "current")
        releases = releases_since(FIRST_RELEASE)
        for release in releases:
            archive = subprocess.run(
                ["git", "-C", servers.ROOT, "archive",
                 f"{COMMITS[release]}:runtime/client/{language}"], capture_output=True, check=False)
            if archive.returncode != 0:
                self.skipTest(f"the git history lacks release {release}")
            (scratch / release).mkdir()
            subprocess.run(["tar", "-xC", scratch / release], input=archive.stdout, check=True)
        subprocess.run([*lister, *scratch.iterdir()], cwd=scratch, check=True)

        def signatures(name: str) -> set[str]:
            return set((scratch / name / "signatures").read_text("utf-8").splitlines())

        for release in releases:
            with self.subTest(release):
                self.assertGreater(len(signatures(release)), 1000)
                lost = sorted(signatures(release) - signatures("current") - IRREPARABLE)
                if lost:
                    self.fail("\n".join([f"these no longer hold; {advice}:", *lost]))


if __name__ == "__main__":
    main()
