#!/usr/bin/python3
"""A wrong handler of `groups::stateful` gets one compiler error, which names the mistake.

CXX is the compiler, and CPATH has the include folders.
"""

import os
import subprocess
import unittest

from support.case import main

# The handlers, and a part of their error.
MISTAKES = [
    ("[](auto&, int) {}", "names the type of each parameter"),
    ("[](context<int>, int) {}", "first parameter must be groups::context<State>&"),
    ("[](context<long>&, int) {}", "first parameter must be groups::context<State>&"),
    ("[] {}", "first parameter must be groups::context<State>&"),
    ("[](context<int>&) {}", "needs a parameter for the request"),
    ("[](context<int>&, std::string&) {}", "by value or by const reference"),
    ("[](context<int>&, std::string_view) {}", "take a std::string"),
    ("[count = 0](context<int>&, int) mutable { return ++count; }", "cannot be `mutable`"),
    ("[](context<int>&, int) -> caf::result<int> { return 1; }", "not a caf::result or a promise"),
    ("[](context<int>&, int) {}, [](context<int>&, const int&) {}", "take the same request"),
]


class Mistakes(unittest.TestCase):

    def test_each_mistake_has_one_error_that_names_it(self) -> None:
        source = ["#include <troupe/patterns/stateful.hpp>", "using namespace troupe::groups;"]
        source += [f"void mistake{number}(caf::actor_system& system) "
                   f"{{ stateful<int>(system, {{}}, {handlers}); }}"
                   for number, (handlers, _) in enumerate(MISTAKES)]
        command = [os.environ["CXX"], "-std=c++23", "-fsyntax-only", "-w", "-xc++", "-"]
        done = subprocess.run(command, input="\n".join(source), capture_output=True, text=True,
                              check=False, env={**os.environ, "LC_ALL": "C"})
        errors = [line for line in done.stderr.splitlines() if " error: " in line]
        self.assertEqual(len(errors), len(MISTAKES), done.stderr)
        for error, (handlers, text) in zip(errors, MISTAKES, strict=True):
            self.assertIn(text, error, handlers)


if __name__ == "__main__":
    main()
