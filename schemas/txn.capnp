@0xd2a7c1f09b3e4856;
# The envelope of a decided transaction. The leader encodes it once; the same bytes go to its log,
# to every peer and to the apply stage. Rules of evolution: README.md.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::wire");

struct Txn {
  zxid @0 :UInt64;             # epoch in the high half, counter in the low half
  timeMs @1 :Int64;            # the ensemble's calendar time, since the Unix epoch
  session @2 :UInt64;          # on whose behalf; 0 for the server's own
  originServer @3 :UInt32;     # 0: nobody waits for the outcome
  originStart @4 :UInt32;
  originLane @5 :UInt32;
  originSequence @6 :UInt64;
  requestId @7 :UInt64;        # of native clients, for retries; otherwise 0
  kind @8 :TxnKind;
  changes @9 :List(Change);
  support @10 :MemberSupport;  # The ensemble's new feature level, if it changes.
}

# A feature level. From level 4 on, the number is the level; release 0.3.0 refuses those numbers.
enum MemberSupport {
  unknown @0;
  all @1;                      # Level 3.
  notAll @2;                   # Level 2 or lower.
  reserved3 @3;
  level4 @4;
  level5 @5;
  level6 @6;
  level7 @7;
  level8 @8;
  level9 @9;
}

enum TxnKind {
  create @0;
  remove @1;
  setData @2;
  setAcl @3;
  multi @4;
  createSession @5;
  closeSession @6;
  reap @7;
}

enum NodeKind {
  persistent @0;
  ephemeral @1;
  container @2;
  ttl @3;
}

enum CloseCause {
  client @0;
  expired @1;
  administrator @2;
}

struct AclEntry {
  permissions @0 :Int32;
  scheme @1 :Data;             # Data, not Text: identities need not be UTF-8
  id @2 :Data;
}

struct Change {
  union {
    createNode @0 :CreateNode;
    deleteNode @1 :Data;       # path
    setData @2 :SetData;
    setAcl @3 :SetAcl;
    checked @4 :Data;          # path
    createSession @5 :CreateSession;
    closeSession @6 :CloseSession;
    setSecret @7 :Data;
    answered @8 :Answered;
    clockStep @9 :ClockStep;   # From feature level 4 on, and only as the first change.
    user @10 :Data;            # The caller, such as "user:ann". From feature level 4 on, and only
                               # before all other changes but a clock step.
  }
  needsAdmin @11 :Bool;        # In the first change: the audit log of the origin records the write.
}

# A step of the calendar time, which the transaction's own time includes.
struct ClockStep {
  sizeMs @0 :Int64;
}

# The last change, if there is one: what the request is told where that is not one result for each of
# the changes, and whether its session remembers it under its request id.
struct Answered {
  results @0 :List(AnswerResult);
  remembered @1 :Bool;
}

enum RetryScope {
  session @0;
  caller @1;
  member @2;
}

# A second message behind a Txn whose last change is `answered`. Releases before 0.3.0 ignore it.
struct RetryRecord {
  scope @0 :RetryScope;
  account @1 :UInt64;
  id @2 :UInt64;
  fingerprint @3 :UInt64;
  lifetimeMs @4 :UInt32;
  # A CallResults message, or with `noEffect` a CallAnswer message or nothing. For a write to the
  # tree it is null, or the path in the write's refusal.
  reply @5 :Data;
  noEffect @6 :Bool;           # From feature level 9: a repetition was refused or changed nothing.
}

# The answer to a repeated recipe call that has had no effect.
struct CallAnswer {
  error @0 :Int32;             # As troupe::error_code; 0: none.
  # Without an error, a CallResults message. With one, the results that replace it, or nothing.
  results @1 :Data;
  reason @2 :Data;             # The other fields belong to the error.
  path @3 :Data;
  limit @4 :UInt64;
  size @5 :UInt64;
  object @6 :Data;
  needsAdmin @7 :Bool;
  recipeCode @8 :Data;
}

# The flat message of a recipe's results, without the fields that are copies from znodes.
struct CallResults {
  rest @0 :Data;
  references @1 :List(Reference);
  grants @2 :List(Grant);      # What a retry needs. Without access control, only `admin`.

  struct Grant {
    path @0 :Data;
    wanted @1 :Int32;          # One of these permission bits.
  }

  struct Reference {
    position @0 :UInt32;       # The offset in `rest` at which the bytes belong. Ascending.
    path @1 :Data;
    offset @2 :UInt32;         # In the znode's data.
    length @3 :UInt32;
    hash @4 :UInt64;           # XXH3 of the bytes.
  }
}

struct AnswerResult {
  change @0 :Int32 = -1;       # counted among those that give a result; -1: nobody's path and Stat
  number @1 :Int64;
  error @2 :Int32;             # As troupe::error_code. Only with `RetryRecord.noEffect`.
}

struct CreateNode {
  path @0 :Data;
  data @1 :Data;               # a null pointer is null data, which is not empty data
  acl @2 :List(AclEntry);
  kind @3 :NodeKind;
  ttlMs @4 :Int64 = -1;
  owner @5 :UInt64;
  parentChildrenCreated @6 :Int32;
}

struct SetData {
  path @0 :Data;
  data @1 :Data;               # as in CreateNode
  version @2 :Int32;
}

struct SetAcl {
  path @0 :Data;
  acl @1 :List(AclEntry);
  aversion @2 :Int32;
}

struct CreateSession {
  session @0 :UInt64;
  timeoutMs @1 :Int64;
}

struct CloseSession {
  session @0 :UInt64;
  cause @1 :CloseCause;
}
