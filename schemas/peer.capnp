@0xb0a3c64d8e5f7129;
# How two servers greet each other. Frames and their order: docs/operate/peers.md. Rules of
# evolution: README.md. Whoever reads a greeting must be able to say which versions it speaks, for
# ever.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::wire");

enum PeerChannel {
  election @0;
  broadcast @1;
  recipes @2;
}

struct PeerHello {
  leastVersion @0 :UInt16;     # of the protocol on the link; both ends included
  newestVersion @1 :UInt16;
  from @2 :UInt32;             # who says this
  to @3 :UInt32;               # whom it means to reach
  channel @4 :PeerChannel;
  hasSecret @5 :Bool;
  instance @6 :UInt64;         # of the process: random, another one after every start
  nonce @7 :Data;              # 32 random bytes
  hasEnsembleIds @8 :Bool;     # Always true. Only earlier releases read it.
  ensemble @9 :UInt64;         # The sender's ensemble id, or 0 if it has none.
  empty @10 :Bool;             # The sender has claimed no epoch.
  lineage @11 :UInt64;         # Equal in all copies of one history, or 0 if unknown.
  strict @12 :Bool;            # All members of the sender's ensemble have stored its id.
  founder @13 :Bool;           # No other server has the sender's history yet.
  origin @14 :PeerOrigin;
  probe @15 :Bool;             # The handshake only compares histories, and makes no link.
  fault @16 :Data;             # Of a probe: a HandlerFault of the sender, which the proof covers.
  takesReports @17 :Bool;      # Always true. Only earlier releases read it.
  level @18 :UInt8;            # The program's feature level. One below the lowest gets no link.
  # Release 0.9.0 added the following field.
  offersSecret @19 :Bool;      # The dialer has a secret, but also links without. hasSecret is false.
}

struct PeerOrigin {
  # The sender's file `origin` (docs/internals/formats.md).
  kind @0 :UInt8;              # 0 none or unknown, 1 restored, 2 recovered, 3 imported, 4 lost
  timeMs @1 :Int64;
  zxid @2 :UInt64;
  source @3 :UInt64;
  supersedes @4 :UInt64;
  importEpoch @5 :UInt32;
  replacedEpoch @6 :UInt32;
}

enum PeerRefusalReason {
  version @0;                  # No version in common, or a program below the lowest level.
  wrongServer @1;              # it was not me whom you meant to reach
  notAMember @2;
  sameId @3;                   # two servers have one id
  wrongSecret @4;
  secretMissing @5;            # one of us has a secret and the other has none
  notReady @6;                 # nobody uses this channel here yet; try again
  otherEnsemble @7;            # The histories belong to different ensembles.
  wrongCertificate @8;         # The dialer's TLS certificate is not valid for its host.
}

struct PeerRefusal {
  reason @0 :PeerRefusalReason;
  leastVersion @1 :UInt16;     # of the one who refuses
  newestVersion @2 :UInt16;
  server @3 :UInt32;           # its id
  ensemble @4 :UInt64;         # The refusing server's ensemble id, or 0 if it has none.
  # Release 0.9.0 added the following field.
  proof @5 :Data;              # The acceptor's proof, if the first server of `sameId` has answered.
}

struct HandlerFault {
  # A plugin's handler crashed, hung or stalled. Also the content of a file `handler_fault.ID`
  # (docs/internals/formats.md). Both hold one segment, without a segment table.
  id @0 :UInt64;
  server @1 :UInt32;
  outcome @2 :UInt8;           # 0 crashed, 1 hung, 2 slow
  timeMs @3 :Int64;
  plugin @4 :Data;
  version @5 :Data;
  mount @6 :Data;
  kind @7 :UInt8;              # 0 call, 1 timer, 2 hook, 3 guard, 4 decision, 5 message
  name @8 :Data;
  timer @9 :Data;
  session @10 :UInt64;
  request @11 :UInt64;
  cause @12 :Data;
}

struct MemberReport {
  # What a member runs. The fields are those of `member_report` in troupe/base/member_report.hpp.
  version @0 :Text;
  plugins @1 :List(Value);
  components @2 :List(Component);
  status @3 :List(Value);
  truncated @4 :Bool;

  struct Value {
    name @0 :Text;
    value @1 :Text;
  }
  struct Component {
    name @0 :Text;
    type @1 :Text;
    role @2 :Text;
    plugin @3 :Text;
    mount @4 :Text;
    schemaHash @5 :Text;
    options @6 :List(Value);
    ready @7 :Bool;
    answered @8 :Bool;
    restarts @9 :UInt32;
    status @10 :List(Value);
  }
}

struct ClientExchange {
  # The fields are those of `client_exchange` in troupe/base/client_info.hpp.
  round @0 :UInt64;
  isAnswer @1 :Bool;
  firstSession @2 :UInt64;
  lastSession @3 :UInt64;
  clients @4 :List(Entry);
  wantsUsage @5 :Bool;
  usage @6 :Data;

  struct Entry {
    session @0 :UInt64;
    protocol @1 :Text;
    address @2 :Text;
    name @3 :Text;
    user @4 :Text;
    isRestricted @5 :Bool;
    idleMs @6 :UInt64;
  }
}
