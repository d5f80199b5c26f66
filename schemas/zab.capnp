@0xb7f3d0c24e9a6851;
# What the members of an ensemble tell each other about the history (actors/broadcast/core/zab).
# Rules of evolution: README.md.

using Cxx = import "/capnp/c++.capnp";
using Txn = import "txn.capnp";
$Cxx.namespace("troupe::wire");

struct ZabMessage {
  conversation @0 :UInt64;     # numbered by the learner
  union {
    join @1 :Join;
    epochPromised @2 :EpochPromised;
    leaderAccepted @3 :UInt32;  # epoch
    durable @4 :UInt64;         # zxid
    pong @5 :UInt64;            # number of the ping
    newEpoch @6 :NewEpoch;
    cut @7 :UInt64;             # zxid after which the history ends
    entries @8 :List(Entry);
    newLeader @9 :NewLeader;
    commit @10 :Commit;
    ping @11 :UInt64;           # number
    leave @12 :Leave;
    forward @13 :List(WriteRequest);
    touched @14 :List(UInt64);  # session ids
    historyDiffers @15 :Void;
    snapshotTaken @16 :Void;
    snapshotBegin @17 :SnapshotBegin;
    snapshotChunk @18 :Data;
    snapshotEnd @19 :Void;      # Refused: countedEnd has replaced it.
    sessionClaims @20 :List(SessionClaim);
    sessionAnswers @21 :List(SessionAnswer);
    sessionsMoved @22 :List(UInt64);
    treeDigest @23 :TreeDigest;
    treeDiffers @24 :UInt64;    # zxid
    committedMembers @29 :MembershipRecord;
    compressedChunk @33 :Data;  # a snapshotChunk as one zstd frame that states its content size
    countedEnd @34 :UInt64;     # a snapshotEnd after so many chunks
    watchQuery @37 :WatchQuery;
    watchAnswer @38 :WatchAnswer;
    leaderComplaint @40 :LeaderComplaint;  # Only to a program of level 9.
  }
  # Of pong and leaderAccepted: nanoseconds for which the sender is bound to a leader by its lease.
  bound @25 :UInt64;
  # The sender's ensemble id (docs/internals/replication.md).
  hasEnsembleIds @26 :Bool;    # Always true. Only the previous release reads it.
  ensemble @27 :UInt64;        # 0: the sender has none yet.
  ensembleStrict @28 :Bool;    # Every member has stored the id.
  excludesOlderReleases @30 :Bool;  # requiredLevel is not 0. Only the previous release reads it.
  # The lowest feature level that may get the sender's history, or 0.
  requiredLevel @31 :UInt8;
  clock @32 :ClockReading;     # Join, newLeader, ping and pong have it.
  loading @35 :Bool;           # Of pong: the sender has loaded more of a snapshot since its last one.
  declinesLead @36 :Bool;      # Of pong: the sender has recently been unable to lead.
  proof @39 :QuorumProof;      # LeaderAccepted, ping and pong have it.
}

# A learner sets only learnerTime. The leader returns the newest one in its pings.
struct QuorumProof {
  learnerTime @0 :Int64;       # Nanoseconds of the learner's monotonic clock, when it sent a message.
  remaining @1 :UInt64;        # Nanoseconds for which the leader's proof lasts.
  last @2 :UInt64;             # The leader's last zxid. The ping may have overtaken transactions.
}

# Followers agree to replace a slow leader (docs/internals/replication.md).
struct LeaderComplaint {
  kind @0 :Kind;
  leader @1 :UInt32;           # The slow server's id.
  askedAt @2 :Int64;           # Nanoseconds of the asking server's clock. An answer returns them.
  epoch @3 :UInt32;            # The asking server's newest promise.
  doublings @4 :UInt8;         # In a replacement: how often the next wait is doubled.

  enum Kind {
    question @0;
    disagreement @1;
    agreement @2;
    replacement @3;
  }
}

struct WatchQuery {
  round @0 :UInt64;
  subtrees @1 :List(Data);     # paths
  reclaimable @2 :List(MountBytes);  # The data that may go when room is short.

  struct MountBytes {
    mount @0 :Data;
    bytes @1 :Int64;
  }
}

struct WatchAnswer {
  round @0 :UInt64;
  watched @1 :List(UInt32);    # The positions of the subtrees that have a one-time watch.
}

struct ClockReading {
  elapsedMs @0 :Int64;         # The ensemble's calendar time without its steps.
  wallMs @1 :Int64;            # The sender's wall clock at the same moment.
  hasElapsed @2 :Bool;         # False until the sender has led, or has received the time.
}

struct Join {
  acceptedEpoch @0 :UInt32;
  currentEpoch @1 :UInt32;
  last @2 :UInt64;
  member @3 :Bool;
  wantsSnapshot @4 :Bool;
  shared @5 :Bool;
  # Only the previous release reads the next three flags and takesStream.
  canReconfigure @6 :Bool;     # Always true.
  hasRetryStore @7 :Bool;      # Always true.
  allowsDowngrade @8 :Bool;    # Always false.
  level @9 :UInt8;             # The program's feature level.
  maxLevel @10 :UInt8;         # The sender's option max_level, or 0.
  takesStream @11 :Bool;       # Always true: the sender takes compressed chunks, 64 at a time.
  backsFounder @12 :Bool;      # The sender has stored NewEpoch.founding, and has claimed no epoch.
  hasRestarted @13 :Bool;      # The sender's process has not served yet.
}

struct MembershipRecord {
  at @0 :UInt64;               # The zxid of the transaction that stored the text.
  text @1 :Data;               # The data of /zookeeper/config.
}

struct EpochPromised {
  epoch @0 :UInt32;
  currentEpoch @1 :UInt32;
  last @2 :UInt64;
  committed @3 :UInt64;
  ends @4 :List(UInt64);
  again @5 :Bool;
  imported @6 :Bool;  # the history is only an import from ZooKeeper, so `committed` may be too high
}

struct NewEpoch {
  epoch @0 :UInt32;
  firstStart @1 :Bool;
  founding @2 :Bool;           # No ensemble has begun, so the receiver has forgotten nothing.
}

struct NewLeader {
  epoch @0 :UInt32;
  at @1 :UInt64;               # zxid where the histories are compared; 0: nowhere
  historyHash @2 :UInt64;
}

struct SnapshotBegin {
  at @0 :UInt64;               # zxid
  treeDigest @1 :UInt64;
  historyHash @2 :UInt64;
}

struct TreeDigest {
  at @0 :UInt64;               # zxid
  digest @1 :UInt64;
}

struct Leave {
  reason @0 :Data;             # for people
  successor @1 :UInt32;        # server id; 0: nobody
  stays @2 :Bool;              # The sender keeps running, and joins the successor.
}

struct Entry {
  zxid @0 :UInt64;
  body @1 :Data;               # a Txn message, as it is in the log
}

struct Commit {
  through @0 :UInt64;
  verdicts @1 :List(Verdict);
}

struct SessionClaim {
  token @0 :UInt64;            # of the asking server
  session @1 :UInt64;
  timeoutMs @2 :Int64;
}

struct SessionAnswer {
  token @0 :UInt64;
  alive @1 :Bool;
  timeoutMs @2 :Int64;
}

struct Origin {
  server @0 :UInt32;
  start @1 :UInt32;
  lane @2 :UInt32;
  sequence @3 :UInt64;
}

struct Verdict {
  origin @0 :Origin;
  session @1 :UInt64;
  after @2 :UInt64;
  kind @3 :Txn.TxnKind;
  results @4 :List(WriteResult);
  repeats @5 :UInt64;          # not 0: the answer is what the session remembers under this request id
}

struct WriteResult {
  error @0 :Int32;             # as in ZooKeeper's protocol; below -1000 Troupe's own
  path @1 :Data;
  stat @2 :Stat;
  number @3 :Int64;
}

struct Stat {
  czxid @0 :UInt64;
  mzxid @1 :UInt64;
  ctimeMs @2 :Int64;
  mtimeMs @3 :Int64;
  version @4 :Int32;
  cversion @5 :Int32;
  aversion @6 :Int32;
  ephemeralOwner @7 :UInt64;
  dataLength @8 :Int32;
  numChildren @9 :Int32;
  pzxid @10 :UInt64;
}

struct Identity {
  scheme @0 :Data;
  id @1 :Data;
}

struct WriteRequest {
  origin @0 :Origin;
  session @1 :UInt64;
  who @2 :List(Identity);
  requestId @3 :UInt64;
  op @4 :WriteOp;
  since @5 :UInt64;            # zxid that its server had when the client's connection began; 0: not known
  # A script with a key travels here. `op` is then a script whose steps do not count. With the key 0,
  # only the fingerprint counts, and `op` is the script.
  keyed @6 :KeyedScript;
  revert @7 :RevertOp;         # As with a key, `op` is then a script whose steps do not count.
  access @8 :AccessOp;         # The same.
  requiredSession @9 :UInt64;  # Unless 0, this session must be open.
}

# The fields mean what those of `access_op` in operation.hpp do, and the enumerants have its numbers.
struct AccessOp {
  action @0 :UInt16;
  user @1 :Data;
  role @2 :Data;
  subjects @3 :List(Identity);
  path @4 :Data;
  permissions @5 :Int32;
  token @6 :Data;
  lifetimeMs @7 :Int64;
  mode @8 :UInt16;
  required @9 :UInt16;
  laterAction @10 :UInt16;   # Unless 0, it replaces `action`. The actions after set_mode use it.
  document @11 :Data;
}

# The fields mean what those of `revert_op` in operation.hpp do, and the enumerants have its numbers.
struct RevertOp {
  path @0 :Data;
  since @1 :UInt64;
  required @2 :UInt16;
  steps @3 :List(Step);
  untracked @4 :List(Data);

  struct Step {
    action @0 :UInt16;
    node @1 :CreateOp;
    version @2 :Int32;
    lastVersion @3 :Int32;
    lastAversion @4 :Int32;
    lastSequence @5 :Int32;
    parentLastSequence @6 :Int32;
  }
}

struct KeyedScript {
  key @0 :UInt64;
  fingerprint @1 :UInt64;
  steps @2 :List(WriteOp);
  repeated @3 :Bool;           # An earlier attempt may still arrive. Counts also with the key 0.
}

struct WriteOp {
  union {
    create @0 :CreateOp;
    remove @1 :VersionedPath;
    setData @2 :SetDataOp;
    setAcl @3 :SetAclOp;
    multi @4 :List(WriteOp);   # only create, remove, setData and check
    check @5 :VersionedPath;   # only inside a multi
    createSession @6 :Int64;   # timeout in milliseconds
    closeSession @7 :Txn.CloseCause;
    sync @8 :Data;             # path
    script @9 :List(WriteOp);  # create, remove, setData, setAcl, check, and what follows
    checkAbsent @10 :Data;     # path; this and what follows only inside a script
    createIfAbsent @11 :CreateOp;
    createWithParents @12 :CreateWithParentsOp;
    deleteTree @13 :DeleteTreeOp;
    add @14 :AddOp;
    guard @15 :GuardOp;
    choose @16 :ChooseOp;
  }
}

struct CreateWithParentsOp {
  node @0 :CreateOp;
  ancestors @1 :List(Txn.AclEntry);
}

struct DeleteTreeOp {
  path @0 :Data;
  most @1 :UInt32;             # nodes
}

struct AddOp {
  path @0 :Data;
  amount @1 :Int64;
}

struct GuardOp {
  path @0 :Data;
  token @1 :UInt64;            # zxid
  checksCreation @2 :Bool;     # Without it, an older leader also compares the czxid, except of locks.
  mzxidEpoch @3 :Int64 = -1;   # Negative: any. An older leader ignores it.
}

struct ChooseOp {
  when @0 :List(WriteOp);      # check, checkAbsent, guard
  then @1 :List(WriteOp);
  otherwise @2 :List(WriteOp);
}

struct CreateOp {
  path @0 :Data;
  data @1 :Data;               # a null pointer is null data, which is not empty data
  acl @2 :List(Txn.AclEntry);
  kind @3 :Txn.NodeKind;
  sequential @4 :Bool;
  ttlMs @5 :Int64 = -1;
}

struct VersionedPath {
  path @0 :Data;
  version @1 :Int32;
}

struct SetDataOp {
  path @0 :Data;
  data @1 :Data;               # as in CreateOp
  version @2 :Int32;
}

struct SetAclOp {
  path @0 :Data;
  acl @1 :List(Txn.AclEntry);
  version @2 :Int32;
}
