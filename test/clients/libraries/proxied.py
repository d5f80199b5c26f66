"""One server, and a driver for each library behind a proxy."""

import contextlib

from driver import DEADLINE_S, Driver, selected_languages
from support.case import Worker
from support.python_package import CuttingProxy, PythonCase

SESSION_S = 6


class ProxiedCase(PythonCase):
    """All tests share one driver for each language, behind a proxy of its own."""

    timeout_s = DEADLINE_S / 2
    without = ()  # The languages that lack what the class tests.

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.drivers = [cls.enterClassContext(Driver(name)) for name in selected_languages()
                       if name not in cls.without]
        for driver in cls.drivers:
            driver.proxy = cls.enterClassContext(contextlib.closing(CuttingProxy(cls.http.port)))
            driver.connect([driver.proxy.url], session_timeout_s=SESSION_S,
                           timeout_s=cls.timeout_s).result()

    def play(self, scenario, without=()):
        """`scenario` takes a driver, and a name that no other scenario or driver uses."""
        workers = {driver: Worker(scenario, driver, f"{self._testMethodName}-{driver.language}")
                   for driver in self.drivers if driver.language not in without}
        for driver, worker in workers.items():
            worker.join()
            driver.proxy.outages, driver.proxy.rewrites = {}, {}
            if worker.error is not None:
                worker.error.add_note(f"The driver's log ends with:\n{driver.log_tail()}")
            with self.subTest(driver.language):
                worker.finish()
