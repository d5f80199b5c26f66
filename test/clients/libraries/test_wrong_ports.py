#!/usr/bin/python3
"""Every library recognises a server's other ports."""

from driver import Driver, selected_languages
from support import servers
from support.case import main
from support.commands import CommandCase
from support.ports import free_port

FOREVER_S = 3600  # A library that waits for its timeout fails the test.


class WrongPorts(CommandCase):

    def test_the_error_names_the_port_and_the_right_one(self) -> None:
        for language in selected_languages():
            with self.subTest(language), Driver(language) as driver:
                for kind, address in (("ZooKeeper", self.server.hosts), ("native", self.native)):
                    error = driver.connect([f"http://{address}"], timeout_s=FOREVER_S).next("error")
                    self.assertEqual(error["code"], "unavailable")
                    self.assertRegex(error["message"],
                                     f"{address} is a {kind} port; .*127.0.0.1:2180.*:2171")

    def test_one_right_address_suffices_even_if_its_server_starts_later(self) -> None:
        late = f"127.0.0.1:{free_port()}"
        server = servers.Troupe(config=servers.troupe_config(self.deployment_file),
                                options={"http.listen": late})
        self.addCleanup(server.remove)
        self.addCleanup(server.stop)
        drivers = [self.enterContext(Driver(language)) for language in selected_languages()]
        for driver in drivers:
            driver.connect([f"http://{late}"], timeout_s=0.3).error()  # The driver is running.
        connects = [driver.connect([f"http://{self.native}", f"http://{late}"])
                    for driver in drivers]
        server.start()
        for connect in connects:
            connect.result()


if __name__ == "__main__":
    main()
