@0xc6e1b7a93f52d840;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("shows::api_v1");
using Recipe = import "/recipe.capnp";

struct Show {
  # The record in the znode MOUNT/SHOW.
  name @0 :Text;
  free @1 :UInt32;
}

interface Shows {
  add @0 (call :Recipe.CallOptions, show :Text, title :Text, seats :UInt32) -> ()
      $Recipe.sessionless;
  # Adds a show whose seats are all free.

  book @1 (call :Recipe.CallOptions, show :Text, seats :UInt32) -> (free :UInt32)
       $Recipe.sessionless;
  # Takes seats, and returns how many are left.

  get @2 (show :Text) -> (title :Text, free :UInt32) $Recipe.sessionless;
  # Describes a show.
}
