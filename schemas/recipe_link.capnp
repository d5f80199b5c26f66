@0xd3f7a1b85c6e4092;
# What native gateways tell each other about calls of recipes: one message in each frame of the
# channel `recipes`. Rules of evolution: README.md.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::wire");

struct RecipeMessage {
  union {
    call @0 :RecipeCall;         # to the leader's server
    cancel @1 :UInt64;           # the number of a call: its outcome is not wanted any more
    forget @2 :UInt64;           # the same: its client is gone
    release @3 :RecipeRelease;
    answer @4 :RecipeAnswer;     # to where a call or a release came from
  }
}

struct RecipeCall {
  number @0 :UInt64;             # the sender's; each is answered once, unless it is forgotten
  mount @1 :Text;
  capability @2 :UInt64;         # 0: what is mounted
  generation @3 :UInt64;         # in which that was given
  interface @4 :UInt64;
  method @5 :UInt16;
  # Of a call that is made again one more word stands behind the message: for how many milliseconds
  # its client waits already.
  params @6 :Data;
  session @7 :UInt64;
  who @8 :List(RecipeCaller);
  anonymous @9 :Bool;            # there is no list of identities, which is not an empty one
  requestId @10 :UInt64;         # of the client; 0: none
  scope @11 :UInt8;              # 1 + troupe::retry_scope; 0: not stated
  # Replaces `mount` for a key that outlives the call's temporary session. Release 0.8.0 then sends
  # a `mount` that names no recipe.
  keyedMount @12 :Text;
  keepsResults @13 :Bool;        # Always set. Release 0.8.0 uses `RecipeAnswer.slot` only then.
  # Set if the call accompanies the resume of `session`. The receiver then refuses the call unless
  # the session is alive.
  sessionPassword @14 :Data;
  # The ensemble's elapsed time in microseconds when the sender received the call. 0: not stated.
  arrival @15 :UInt64;
  cancelled @16 :Bool;           # The sender repeats a cancelled call, and `cancel` follows.
  # The client has loopback privileges at the sender. The leader demands it from feature level 9 on.
  privileged @17 :Bool;
  repeated @18 :Bool;            # An earlier attempt of the client or the sender may still arrive.
}

struct RecipeCaller {
  scheme @0 :Data;
  id @1 :Data;
}

struct RecipeRelease {
  number @0 :UInt64;
  mount @1 :Text;
  capability @2 :UInt64;
  generation @3 :UInt64;
}

struct RecipeAnswer {
  number @0 :UInt64;
  error @1 :Int32;               # as troupe::error_code; 0: none
  why @2 :Text;
  results @3 :Data;
  capabilities @4 :List(UInt64);
  generation @5 :UInt64;
  zxid @6 :UInt64;               # the state that it shows
  path @7 :Text;                 # of the error, as far as it has them
  limit @8 :UInt64;
  size @9 :UInt64;
  slot @10 :UInt8;
  # From 1 to 4; 0: none. The receiver keeps `results` in this slot while the link lasts. Empty
  # `results` stand for those that the slot holds.
  object @11 :Text;              # For the audit log: the path of the call's queue, job or the like.
  resultGone @12 :Bool;          # The call is a retry whose first result is no longer stored.
  afterLookup @13 :Bool;         # The recipe has found no retry record of the refused call.
  needsAdmin @14 :Bool;          # For the audit log: the call has required the grant `admin`.
  recipeCode @15 :Text;          # The recipe's own name for the error, if it has one.
}
