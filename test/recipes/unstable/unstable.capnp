@0xd63f38bb269001c2;
# A recipe whose handlers crash, hang or stall on request. faults.cpp lists the faults.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("unstable");
using Recipe = import "/recipe.capnp";

interface Unstable {
  run @0 (call :Recipe.CallOptions, fault :Text) -> (runs :UInt32);
  # Commits the fault, and then adds a child to MOUNT/run.

  other @1 (call :Recipe.CallOptions, fault :Text) -> (runs :UInt32);
  # The same with MOUNT/other.

  arm @2 (call :Recipe.CallOptions, fault :Text, delayMs :UInt32) -> (timer :Text);
  # Sets the timer "alarm", which does the same with MOUNT/alarm.

  send @3 (call :Recipe.CallOptions, mount :Text, fault :Text) -> ();
  # Has the recipe at that mount do the same with its MOUNT/message.
}
