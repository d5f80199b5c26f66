#!/usr/bin/python3
"""What one run at a time costs the server, with the Python library's one-slot worker."""

import statistics

from support.case import Worker, main
from support.messaging import MessagingCase
from support.python_package import DEADLINE_S

RUNS = 100


class LoneRuns(MessagingCase):

    def decisions(self) -> float:
        return float(self.metric("troupe_recipe_decisions_total", mount="/troupe/tasks"))

    def test_a_run_takes_three_transactions_and_no_batch_of_the_loop(self) -> None:
        job = self.client.job(self.name).define()
        worker = self.connect().job(self.name).worker()(lambda task: task.json())
        self.addCleanup(Worker(worker.run).finish, DEADLINE_S)
        self.addCleanup(worker.stop)
        job.start(0).json(timeout=DEADLINE_S)
        before = self.decisions()
        for number in range(RUNS):
            self.assertEqual(job.start(number, key=str(number)).json(timeout=DEADLINE_S), number)
        # A run has five calls, and a poll or a wait may read twice. The loop would add three.
        self.assertLess(self.decisions() - before, 7 * RUNS)
        stats = [self.client.exists(f"/troupe/tasks/runs/{self.name}/k-{number}")
                 for number in range(RUNS)]
        # The median ignores the periodic transactions of all recipes.
        self.assertEqual(statistics.median(stat.mzxid - stat.czxid + 1 for stat in stats), 3)


if __name__ == "__main__":
    main()
