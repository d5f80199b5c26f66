"""The harness of all process tests and benchmarks. ctest and ./dev put test/ on PYTHONPATH.

`servers` and `ensemble` start servers, `ports` reserves their ports, `servers.wait_until` waits,
and `skips` reports skipped tests. The other modules are shared clients, loads and base classes.
"""
