@0xd2f1a7c4960b83e5;
# The recipe's interface. Add methods at the end, and never change a number.
# A comment documents the declaration before it, and becomes the help text of `troupe call`.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("barrier_recipe::api");
using Recipe = import "/recipe.capnp";

struct StoredMember {
  # The record in a member's znode.
  role @0 :Text;
}

enum Problem {
  unknown @0;
  cancelled @1;
}

struct Failure $Recipe.jsonError {
  code @0 :Problem;
  message @1 :Text;
}

interface Barrier {
  join @0 (call :Recipe.CallOptions, group :Text, member :Text, role :Text) -> (size :UInt32);
  # Adds `member` to `group` until the caller's session ends, and returns the size of the group.
  # Repeating the call changes only the `role`, if it has one.

  meet @1 (call :Recipe.CallOptions, group :Text, member :Text, size :UInt32)
       -> (members :List(Text), failure :Failure);
  # Joins, and waits until the group has `size` members. Every caller gets the same `members`, even
  # a later one. The list is empty if the wait is over first.

  cancel @2 (call :Recipe.CallOptions, group :Text, delayMs :UInt32) -> ();
  # Cancels the meeting after the delay, unless the group has met by then.
}
