#!/usr/bin/python3
"""Which enclosing locks a Python call names, so that only a real deadlock fails."""

import asyncio
import concurrent.futures
import contextlib
import os
import unittest.mock

from support.case import main
from support.python_package import DEADLINE_S, PythonCase, troupe, wait_for_claims


class Nesting(PythonCase):

    @contextlib.contextmanager
    def expect_deadlock(self):
        with self.assertRaises(troupe.Error) as raised:
            yield
        self.assertEqual(raised.exception.code, "deadlock")

    def test_a_decorated_function_calls_itself(self) -> None:
        @self.client.lock("blocking")
        def blocking():
            blocking()

        async def run():
            async with await troupe.aio.connect(self.url) as client:
                @client.lock("aio")
                async def again():
                    await again()
                await asyncio.wait_for(again(), DEADLINE_S)

        with self.expect_deadlock():
            blocking()
        with self.expect_deadlock():
            asyncio.run(run())

    def test_a_leader_stands_again_through_another_client(self) -> None:
        with self.client.election("primary"), self.expect_deadlock():
            with self.connect().election("primary"):
                pass

    def test_the_lock_of_an_enclosing_command_is_a_deadlock(self) -> None:
        # An ExitStack hides the holder from the inner blocks, as another process would.
        with contextlib.ExitStack() as command:
            held = command.enter_context(self.connect().lock("cron"))
            with unittest.mock.patch.dict(os.environ, TROUPE_LOCK_ENCLOSING=f"1 {held.token} "):
                with self.expect_deadlock(), self.client.lock("cron"):
                    pass
                with self.client.lock("other"):
                    command.close()
                with self.client.lock("cron"):
                    pass

    def test_a_pool_enters_in_one_thread_and_leaves_in_another(self) -> None:
        """Web frameworks run a generator's dependency in this way."""
        @contextlib.contextmanager
        def dependency(name):
            with self.client.lock(name):
                yield

        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(1))
        for name, make in (("generator", dependency), ("plain", self.client.lock)):
            with self.subTest(name):
                first, second = make(name), make(name)
                pool.submit(first.__enter__).result(DEADLINE_S)
                entered = pool.submit(second.__enter__)
                wait_for_claims(self.client, f"/troupe/locks/{name}", 2)
                first.__exit__(None, None, None)
                entered.result(DEADLINE_S)
                second.__exit__(None, None, None)

    def test_a_block_that_has_ended_leaves_no_record(self) -> None:
        znodes = troupe._core.nesting.enclosing_znodes
        with self.client.lock("outer"):
            with contextlib.suppress(KeyError), self.client.semaphore("inner", 3, count=2):
                self.assertEqual(len(znodes()), 3)
                raise KeyError
            self.assertEqual(len(znodes()), 1)
        self.assertEqual(troupe._core.nesting._blocks(), {})


if __name__ == "__main__":
    main()
