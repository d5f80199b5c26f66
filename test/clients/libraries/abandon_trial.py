#!/usr/bin/python3
"""Abandons and retries calls of every client on three members with slow syncs, through leader
kills, and checks their history. TROUPE_PROGRAM selects the server."""

import argparse
import collections
import dataclasses
import json
import pathlib
import random
import sys

from abandon.history import timeline, violations
from abandon.trial import CLIENTS, RECIPES, SYNC_MS, Trial
from driver import installed
from support import servers
from support.case import together
from support.ensemble import Ensemble

EVENTS = ("calls", "abandoned", "cancelled", "replayed")
MIN_ABANDONED_PER_CALL = 0.3  # The trial aims at 0.67 for a counter, and more for the others.
SHOWN_PER_KIND = 3


def parse_arguments():
    parser = argparse.ArgumentParser(prog="./dev check history", description=__doc__)
    parser.add_argument("--calls", type=int, default=5000, metavar="N",
                        help="not counting their releases and retries (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32),
                        help="repeats the calls of an earlier run, but not their timing")
    parser.add_argument("--clients", nargs="+", choices=CLIENTS, default=CLIENTS, metavar="CLIENT",
                        help=f"some of {', '.join(CLIENTS)} (default: all)")
    parser.add_argument("--out", type=pathlib.Path, default=servers.ROOT / "build/abandon-test",
                        metavar="DIR", help="for the history, the violations and the members' logs "
                        "(default: build/abandon-test)")
    arguments = parser.parse_args()
    if arguments.calls < (minimum := 4 * len(arguments.clients) * len(RECIPES)):
        parser.error(f"--calls must be at least {minimum}, so that each client uses each recipe")
    return arguments


def report_counts(trial, clients):
    """Prints a table, and returns the reasons why the run proves too little."""
    def total(event, some_clients=clients, recipes=RECIPES):
        return sum(trial.counts[client, recipe, event]
                   for client in some_clients for recipe in recipes)

    print("\n" + " ".join(f"{cell:>11}" for cell in ("calls/abandoned", *RECIPES, *EVENTS[2:])))
    for client in clients:
        cells = [f"{total('calls', [client], [recipe])}/{total('abandoned', [client], [recipe])}"
                 for recipe in RECIPES] + [total(event, [client]) for event in EVENTS[2:]]
        print(f"{client:<15} " + " ".join(f"{cell:>11}" for cell in cells))
    print(f"\n{total('calls')} calls, {total('abandoned')} abandoned attempts, "
          f"{total('cancelled')} cancelled calls, {total('replayed')} late copies and "
          f"{len(trial.history.kills)} leader kills in {trial.now():.0f} s")
    groups = {client: ([client], RECIPES) for client in clients}
    groups |= {recipe: (clients, [recipe]) for recipe in RECIPES}
    gaps = [f"too few attempts of {name} were abandoned" for name, group in groups.items()
            if total("abandoned", *group) < MIN_ABANDONED_PER_CALL * total("calls", *group)]
    if total("calls") < len(trial.history.calls):
        gaps.append("the trial stopped early")
    return gaps if trial.history.kills else [*gaps, "no leader was killed"]


def report_violations(history, path):
    """Prints the first violations of each kind, writes all, and returns the number of each kind."""
    kinds = collections.Counter()
    with path.open("w") as file:
        for found in violations(history):
            text = "\n".join(["", f"{found.kind}: {found.text}", *timeline(history, found.calls)])
            print(text, file=file)
            kinds[found.kind] += 1
            if kinds[found.kind] <= SHOWN_PER_KIND:
                print(text)
    return kinds


def main():
    arguments = parse_arguments()
    clients = list(dict.fromkeys(arguments.clients))
    print(f"{servers.troupe_program()}, --seed {arguments.seed}", flush=True)
    together(*(lambda language=language: installed(language) for language in
               {client.removesuffix("-lease") for client in clients} - {"http"}), timeout_s=None)
    arguments.out.mkdir(parents=True, exist_ok=True)
    ensemble = Ensemble()
    try:
        for mark in ensemble.add_slow_disks(SYNC_MS).values():
            mark.touch()
        ensemble.start_all()
        trial = Trial(ensemble, clients, arguments.calls, arguments.seed)
        trial.run()
    finally:
        for number, member in ensemble.members.items():
            if member.log_path.exists():
                (arguments.out / f"member-{number}.log").write_text(member.log())
        ensemble.remove()
    (arguments.out / "history.json").write_text(json.dumps(dataclasses.asdict(trial.history)))
    kinds = report_violations(trial.history, arguments.out / "violations.txt")
    problems = report_counts(trial, clients) + [f"{kind}: {count}" for kind, count in kinds.items()]
    print(f"FAILED: {'; '.join(problems)}. See {arguments.out}" if problems else "no violations")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
