#!/usr/bin/python3
"""The Java and Go libraries keep the public signatures of the previous release."""

import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from support import servers
from support.case import main
from support.release import PREVIOUS_RELEASE

LISTERS = pathlib.Path(__file__).resolve().with_name("signatures")
JACKSON = [f"/usr/share/java/jackson-{name}.jar" for name in ("core", "databind", "annotations")]
COMMITS = dict(re.findall(r"\[(\d+\.\d+\.\d+)\]=(\w+)",
                          (servers.ROOT / "runtime/tooling/dev/upgrade.sh").read_text("utf-8")))
# The signatures that a release may remove on purpose. If the manual shows one, the changelog has
# the upgrade step.
REMOVED = {
    "java": [
        # A generated record is a result, and its only constructor gains each new field.
        r"troupe\.api\.\w+\$\w+: new\(.*\) \[.*\]",
        r"troupe\.JobHandle\$StartOptions: \S+ allowEmpty\(.*",
        r"troupe\.RunHandle: .*isCut\(.*",
        # These results have gained the number of duplicates.
        r"troupe\.WorkQueue: \S+ putAll\(.*",
        r"troupe\.TopicHandle: long publish\(.*, java\.lang\.String\)",
    ],
    "go": [
        r"troupe\.RunOptions has the field AllowEmpty .*",
        r"\*troupe\.Run has the method IsCut .*",
        # These results have gained the number of duplicates.
        r"\*troupe\.(Queue has the method Put|Topic has the method Publish)Messages .*",
        # These parameters have gained the list Reset.
        r"api\.(ConfigRetarget|TasksSetPool|TopicsConfigure)Params is comparable",
        r"api\.TasksReadLog(Params|Result) is comparable",  # They have gained lists of more logs.
        r"troupe\.RunOptions is comparable",  # It has gained Labels and Costs.
    ],
}


class LibrarySignatures(unittest.TestCase):

    @unittest.skipUnless(shutil.which("javac") and pathlib.Path(JACKSON[1]).exists(),
                         "default-jdk-headless or libjackson2-databind-java is not installed")
    def test_java(self) -> None:
        self.compare("java", ["java", *servers.JVM_FLAGS, "-cp", ":".join(JACKSON),
                              str(LISTERS / "Signatures.java")])

    @unittest.skipUnless(shutil.which("go"), "golang-go is not installed")
    def test_go(self) -> None:
        self.compare("go", ["go", "run", str(LISTERS / "signatures.go")])

    def compare(self, language: str, lister: list[str]) -> None:
        scratch = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(servers.ROOT / "runtime/client" / language, scratch / "current")
        archive = subprocess.run(
            ["git", "-C", servers.ROOT, "archive",
             f"{COMMITS[PREVIOUS_RELEASE]}:runtime/client/{language}"],
            capture_output=True, check=False)
        if archive.returncode != 0:
            self.skipTest(f"the git history lacks release {PREVIOUS_RELEASE}")
        (scratch / "previous").mkdir()
        subprocess.run(["tar", "-xC", scratch / "previous"], input=archive.stdout, check=True)
        subprocess.run([*lister, *scratch.iterdir()], cwd=scratch, check=True)
        previous, current = (set((scratch / name / "signatures").read_text("utf-8").splitlines())
                             for name in ("previous", "current"))
        self.assertGreater(len(previous), 1000)
        lost = [line for line in sorted(previous - current)
                if not any(re.fullmatch(pattern, line) for pattern in REMOVED[language])]
        if lost:
            self.fail("\n".join(["these no longer hold; keep them, or list them in REMOVED. If "
                                 "the previous release's manual shows them, the changelog needs "
                                 "the upgrade step:", *lost]))


if __name__ == "__main__":
    main()
