#!/usr/bin/python3
"""A library replaces a lost session by itself, so it must say that ephemeral znodes are gone."""

import re

from driver import Driver, selected_languages
from scenario import wait_until
from support.api import Api
from support.case import main
from support.python_package import PythonCase

WARNING = "is lost, and the server deletes its ephemeral znodes"


class LostEphemerals(PythonCase):

    def test_only_the_loss_of_a_session_with_ephemeral_znodes_is_logged(self) -> None:
        for language in selected_languages():
            with self.subTest(language), Driver(language) as driver:
                proxy = self.proxy()
                driver.connect([proxy.url]).result()
                for number, ephemeral in enumerate((False, True)):
                    proxy.requests = []
                    driver.create(f"/{language}-{number}", '"ephemeral":true', ephemeral).result()
                    token = re.findall(r"(?i)troupe-session: (\S+)",
                                       b"".join(proxy.requests).decode())[-1]
                    Api(self.http.port, {"Troupe-Session": token}).delete("/sessions").ok()
                    driver.create(f"/{language}-", sequential=True).next("done", "error")
                wait_until(lambda: WARNING in driver.log_tail(), "the warning")
                driver.create(f"/{language}-last", ephemeral=True).result()
                self.assertEqual(driver.close(), 0)
                self.assertEqual(driver.log_tail().count(WARNING), 1)


if __name__ == "__main__":
    main()
