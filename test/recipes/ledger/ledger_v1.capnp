@0xe1c94a7b52d3f860;
# Release 1.0.0 of a recipe whose schema grows. ledger_v2.capnp is release 2.0.0.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("ledger::v1");

interface Ledger {
  book @0 (account :Text) -> (entries :UInt32);
  # Adds an entry, and returns the number of entries.
}
