@0xe3b1a6d94c7f2805;
# A recipe for the tests of the SDK.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("mailbox");
using Recipe = import "/recipe.capnp";

struct Counter {
  value @0 :UInt64;
}

enum Problem {
  unknown @0;
  boxFull @1;
}

struct Failure $Recipe.jsonError {
  code @0 :Problem;
  message @1 :Text;
}

struct Receipt {
  union {
    size @0 :UInt32;
    failure @1 :Failure;
  }
}

interface Mailbox {
  put @0 (call :Recipe.CallOptions, box :Text, text :Text, copies :UInt32 = 1, delayMs :UInt32)
      -> (timer :Text);
  take @1 (call :Recipe.CallOptions, box :Text) -> (text :Text);
  list @2 (box :Text, after :Text, limit :UInt32) -> (names :List(Text), total :UInt32);
  purge @3 (call :Recipe.CallOptions, box :Text) -> ();
  recall @4 (call :Recipe.CallOptions, timer :Text) -> (cancelled :Bool);
  attend @5 (call :Recipe.CallOptions) -> ();
  count @6 (call :Recipe.CallOptions, name :Text, add :UInt64) -> (value :UInt64);
  offer @7 (call :Recipe.CallOptions, box :Text, reason :Text) -> (size :UInt32, failure :Failure);
  offerInline @8 (call :Recipe.CallOptions, box :Text) -> (receipt :Receipt $Recipe.jsonInline);
  offerPlain @9 (call :Recipe.CallOptions, box :Text) -> ();
}
