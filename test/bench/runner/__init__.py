"""The parts of `./dev bench`: servers, workloads, measurements, tables."""
