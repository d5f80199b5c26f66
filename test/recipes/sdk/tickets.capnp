@0xc58a41f7d2e96b13;
# A recipe for the tests of waiting in order.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("tickets");
using Recipe = import "/recipe.capnp";

struct Stock {
  free @0 :UInt32;
  sales @1 :UInt32;
}

interface Tickets {
  supply @0 (call :Recipe.CallOptions, count :UInt32) -> (free :UInt32);
  # The sales are numbered from 1. The result is 0 if the wait has ended without one.
  buy @1 (call :Recipe.CallOptions, count :UInt32) -> (sale :UInt32);
}
