#!/usr/bin/python3
"""pip installs the Python package from a wheel and from a git URL, without a network."""

import importlib.util
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

from support import servers, temporary
from support.case import main
from support.python_package import PACKAGE, PythonCase

SUBDIRECTORY = PACKAGE.relative_to(servers.ROOT)
PROGRAM = """
import asyncio, importlib.metadata, sys, troupe, troupe.aio, troupe.testing
async def main():
    async with troupe.aio.connect(sys.argv[1]) as client, client.lock("installed"):
        await client.queue("installed").put("with asyncio")
asyncio.run(main())
with troupe.connect(sys.argv[1]) as client, client.lock("installed"):
    client.queue("installed").take().ack()
    print(troupe.__file__, importlib.metadata.version("troupe"))
"""


def modules_in(folder):
    return sorted(path.relative_to(folder) for path in (folder / "troupe").rglob("*.py"))


@unittest.skipUnless(
    shutil.which("git")
    and all(map(importlib.util.find_spec, ("pip", "pytest", "setuptools", "wheel"))),
    "git, python3-pip, python3-pytest, python3-setuptools or python3-wheel is not installed")
class PythonInstall(PythonCase):

    def setUp(self):
        super().setUp()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.clone = self.folder / "clone"  # A copy, because a build writes beside the sources.
        shutil.copytree(PACKAGE, self.clone / SUBDIRECTORY,
                        ignore=shutil.ignore_patterns("build", "*.egg-info", "__pycache__"))

    def execute(self, *command, code=0, **environment):
        done = subprocess.run(command, cwd=self.folder, capture_output=True, text=True, check=False,
                              env={"PATH": os.environ["PATH"], "HOME": self.folder, **environment},
                              timeout=100)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout

    def pip(self, verb, *arguments):
        self.execute(sys.executable, "-m", "pip", verb, "--no-index", "--no-build-isolation",
                     *arguments)

    def install_and_use(self, source):
        site = self.folder / "site"
        self.pip("install", "--target", site, source)
        release = re.search(r"project\(troupe VERSION (\S+)",
                            (servers.ROOT / "CMakeLists.txt").read_text())[1]
        # -S hides every package but the standard library.
        printed = self.execute(sys.executable, "-S", "-c", PROGRAM, self.url, PYTHONPATH=site)
        self.assertEqual(printed, f"{site}/troupe/__init__.py {release}\n")
        self.assertTrue((site / "troupe/py.typed").exists())
        self.assertEqual(modules_in(site), modules_in(PACKAGE))

    def test_wheel(self):
        self.pip("wheel", self.clone / SUBDIRECTORY)
        wheel, = self.folder.glob("troupe-*-py3-none-any.whl")
        self.install_and_use(wheel)
        self.run_the_projects_tests()

    def run_the_projects_tests(self):
        (self.folder / "test_mail.py").write_text(temporary.example("python"))
        pytest = (sys.executable, "-m", "pytest", "--tb=short", "test_mail.py")
        site = self.folder / "site"
        path = os.path.dirname(servers.troupe_program())
        self.assertIn("1 passed", self.execute(*pytest, PYTHONPATH=site, PATH=path))
        for program, error in temporary.START_ERRORS.items():
            self.assertRegex(self.execute(*pytest, code=1, PYTHONPATH=site, TROUPE_PROGRAM=program),
                             error)

    def test_git_url(self):
        for words in (["init"], ["add", "."], ["commit", "-m", "Add the package"]):
            self.execute("git", "-C", self.clone, "-c", "user.name=Test",
                         "-c", "user.email=test@localhost", *words)
        self.install_and_use(f"git+file://{self.clone}#subdirectory={SUBDIRECTORY}")


if __name__ == "__main__":
    main()
