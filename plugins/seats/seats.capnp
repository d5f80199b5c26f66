@0x89bd070dfc6348b1;
# The recipe's interface, and the records that it stores.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("seats_recipe::api");
using Recipe = import "/recipe.capnp";

struct StoredPool {
  # The record in MOUNT/POOL.
  capacity @0 :UInt32;
  taken @1 :UInt32;
  # The seats of all holds, confirmed or not.
}

struct StoredHold {
  # The record in MOUNT/POOL/HOLD.
  count @0 :UInt32;
  confirmed @1 :Bool;
}

struct Hold {
  hold @0 :Text;
  count @1 :UInt32;
  confirmed @2 :Bool;
}

enum Problem {
  unknown @0;
  noPool @1;
  noHold @2;
  soldOut @3;
}

struct Failure $Recipe.jsonError {
  code @0 :Problem;
  message @1 :Text;
}

interface Seats {
  open @0 (call :Recipe.CallOptions, pool :Text, capacity :UInt32) -> ();
  # Creates a pool, or changes its capacity. Existing holds keep their seats.

  hold @1 (call :Recipe.CallOptions, pool :Text, count :UInt32 = 1, ttlMs :UInt32 = 600000)
       -> (hold :Text, failure :Failure);
  # Holds seats, and returns the hold's id. Waiting callers get their seats in order of arrival.
  # If the hold expires, a queue and a job each get `{"hold": ID, "pool": NAME}`.

  confirm @2 (call :Recipe.CallOptions, pool :Text, hold :Text) -> (failure :Failure);
  # Keeps a hold from expiring.

  release @3 (call :Recipe.CallOptions, pool :Text, hold :Text) -> (failure :Failure);
  # Ends a hold, confirmed or not, and frees its seats.

  list @4 (pool :Text, after :Text) -> (holds :List(Hold), next :Text) $Recipe.readOnly;
  # Returns a page of the pool's holds, oldest first.
}
