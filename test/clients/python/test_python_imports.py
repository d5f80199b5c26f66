#!/usr/bin/python3
"""`import troupe` leaves out each feature until its first use. Every case is a new interpreter."""

import subprocess
import sys
import textwrap

from support.case import main
from support.python_package import DEADLINE_S, PACKAGE, PythonCase
from support.secure import environment

PROLOGUE = """\
import os, sys, troupe

def while_importing(module, action):
    class Finder:
        def find_spec(self, name, *_):
            if name == module:
                action()
    sys.meta_path.insert(0, Finder())
"""
SLOW_MODULES = {"asyncio", "concurrent.futures", "datetime", "pathlib", "pickle", "ssl",
                "subprocess", "tempfile", "uuid", "troupe.aio", "troupe.api", "troupe.testing",
                "troupe._config", "troupe._groups", "troupe._sync", "troupe._topics",
                "troupe._core.jobs", "troupe._core.queues", "troupe._core.services",
                "troupe._core.worker"}


class Imports(PythonCase):

    def execute(self, script: str) -> list[str]:
        """Returns the words that the script prints. `-S` keeps out the imports of `.pth` files."""
        done = subprocess.run(
            [sys.executable, "-BS", "-c", PROLOGUE + textwrap.dedent(script), self.url], text=True,
            env=environment({"PYTHONPATH": str(PACKAGE)}), capture_output=True,
            timeout=2 * DEADLINE_S, check=False)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        return done.stdout.split()

    def test_a_script_with_znodes_and_a_lock_imports_no_slow_module(self) -> None:
        self.assertEqual(SLOW_MODULES.intersection(self.execute("""
            with troupe.connect(sys.argv[1]) as client, client.lock("imports", on_lost=print):
                client.get(client.create("/imports"))
            print(*sys.modules)
            """)), set())

    def test_no_blocking_feature_imports_asyncio(self) -> None:
        self.assertNotIn("asyncio", self.execute("from troupe import *; print(*sys.modules)"))

    def test_dir_and_type_checkers_see_the_lazy_names(self) -> None:
        self.execute("""
            import ast, importlib, typing
            assert {*troupe.__all__, "testing"} <= set(dir(troupe))
            with open(troupe.__file__) as source:
                imports = [node for node in ast.walk(ast.parse(source.read()))
                           if isinstance(node, ast.ImportFrom) and node.module]
            typed = {alias.name: getattr(importlib.import_module(f"troupe.{node.module}"),
                                         alias.name) for node in imports for alias in node.names}
            assert typed == {name: getattr(troupe, name) for name in troupe.__all__}
            assert typing.get_type_hints(troupe.Client.job)["return"] is troupe.Job
            assert troupe.testing.TemporaryServer
            """)

    def test_an_error_of_a_feature_is_unpickled_before_its_first_use(self) -> None:
        [pickled] = self.execute("""
            import pickle
            print(pickle.dumps(troupe.BarrierBroken("gone")).hex())
            """)
        self.execute(f"""
            import pickle
            assert type(pickle.loads(bytes.fromhex("{pickled}"))) is troupe.BarrierBroken
            """)

    def test_no_module_reads_a_lazy_name_while_it_is_imported(self) -> None:
        """Such a module could deadlock with a thread that uses a feature for the first time."""
        self.execute("""
            import importlib, pkgutil
            troupe._lazy.load = None
            for module in pkgutil.walk_packages(troupe.__path__, "troupe."):
                if module.name != "troupe._pytest_plugin":
                    importlib.import_module(module.name)
            """)

    def test_a_child_inherits_no_half_imported_feature(self) -> None:
        self.assertEqual(self.execute(f"""
            import signal, threading, warnings
            warnings.simplefilter("ignore", DeprecationWarning)  # About a fork beside threads.
            importing, forking = threading.Event(), threading.Event()
            while_importing("troupe._runner", lambda: (importing.set(), forking.wait()))
            os.register_at_fork(before=forking.set)
            threading.Thread(target=lambda: troupe.Topic).start()
            importing.wait()
            if os.fork() == 0:
                signal.alarm({DEADLINE_S})
                print(troupe.Topic.__name__, troupe.Queue.__name__, flush=True)
                os._exit(0)
            os.wait()
            """), ["Topic", "Queue"])

    def test_a_signal_handler_uses_the_client_during_an_import(self) -> None:
        self.assertEqual(self.execute("""
            import signal
            client = troupe.connect(sys.argv[1])

            def stop(*_):
                with client.lock("handler"):
                    print(client.create("/handler"))
                client.close()
                raise KeyboardInterrupt

            signal.signal(signal.SIGUSR1, stop)
            while_importing("troupe._runner", lambda: signal.raise_signal(signal.SIGUSR1))
            try:
                troupe.Topic
            except KeyboardInterrupt:
                del sys.meta_path[0]
                print(troupe.Topic.__name__)
            """), ["/handler", "Topic"])

    def test_an_exit_handler_uses_a_feature_first_and_close_imports_nothing(self) -> None:
        self.execute("""
            import atexit
            client = troupe.connect(sys.argv[1])

            @atexit.register
            def finish():
                client.queue("exit").put("last")
                sys.meta_path.clear()
                client.close()
            """)
        self.assertEqual(self.client.queue("exit").stats().ready, 1)


if __name__ == "__main__":
    main()
