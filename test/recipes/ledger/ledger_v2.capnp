@0xe1c94a7b52d3f860;
# Release 2.0.0 of ledger_v1.capnp.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("ledger::v2");

interface Ledger {
  book @0 (account :Text, dryRun :Bool) -> (entries :UInt32);
  # Adds an entry unless `dryRun` is set, and returns the number of entries.

  count @1 () -> (entries :UInt32);
}
