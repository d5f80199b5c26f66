#!/usr/bin/python3
"""Checks how every library finds the component of a recipe."""

import contextlib

from driver import Driver, selected_languages
from support.case import main
from support.python_package import CuttingProxy, PythonCase
from support.renamed_recipes import write_deployment


class FindingCase(PythonCase):
    locks_are_down = False

    @classmethod
    def setUpClass(cls):
        cls.config = write_deployment(cls, cls.locks_are_down)
        super().setUpClass()
        cls.drivers = [cls.enterClassContext(Driver(name)) for name in selected_languages()]
        for driver in cls.drivers:
            driver.connect([f"http://127.0.0.1:{cls.http.port}"]).result()

    def play(self, scenario):
        for driver in self.drivers:
            with self.subTest(driver.language):
                scenario(driver, f"{self._testMethodName}-{driver.language}")

    def expect_lock(self, driver, name, path):
        lock = driver.send("lock", path=name)
        lock.next("held")
        self.assertEqual(len(self.client.children(path)), 1)
        lock.stop()


class RenamedComponents(FindingCase):

    def test_a_helper_takes_the_only_component(self):
        def scenario(driver, name):
            driver.send("put", queue=name, data="hello").result()
            self.assertEqual(self.client.recipe("mail").stats(queue=name)["ready"], 1)
            consumer = driver.send("consume", queue=name, visibility_ms=600_000)
            self.assertEqual(consumer.next("message")["data"], "hello")
            consumer.finish()
            registration = driver.send("register", service=name, address="127.0.0.1", port=8080)
            registration.next("registered")
            self.assertEqual(len(self.client.recipe("registry").list(service=name)["instances"]), 1)
            registration.stop()
            consumer.send("stop").result()
        self.play(scenario)

    def test_the_default_name_has_priority(self):
        def scenario(driver, name):
            self.expect_lock(driver, name, f"/troupe/locks/{name}")
            self.expect_lock(driver, f"/spare/{name}", f"/spare/{name}")
            driver.send("publish", topic=name, data="hello").result()
            self.assertEqual(len(self.client.recipe("topics").read(topic=name)["messages"]), 1)
        self.play(scenario)

    def test_a_call_needs_no_search(self):
        def scenario(shared, name):
            proxy = self.enterContext(contextlib.closing(CuttingProxy(self.http.port)))
            driver = self.enterContext(Driver(shared.language))
            driver.connect([proxy.url]).result()
            proxy.requests = []
            driver.send("put", queue=name, data="").result()
            self.assertEqual(self.client.recipe("mail").stats(queue=name)["ready"], 1)
            self.assertNotIn(b"GET /v1/recipes", b"".join(proxy.requests))
        self.play(scenario)

    def test_an_error_lists_the_candidates(self):
        def scenario(driver, name):
            error = driver.send("work", label=name, secrets_dir="").next("error")
            self.assertEqual(error["code"], "unknown_recipe")
            self.assertRegex(error["message"], "batch at /troupe/tasks, nightly at /nightly")
        self.play(scenario)


class DefaultIsDown(FindingCase):
    locks_are_down = True

    def test_no_sibling_replaces_the_default(self):
        def scenario(driver, name):
            self.assertEqual(driver.send("lock", path=name).next("error")["code"], "unknown_recipe")
            self.expect_lock(driver, f"/spare/{name}", f"/spare/{name}")
        self.play(scenario)


if __name__ == "__main__":
    main()
