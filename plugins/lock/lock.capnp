@0xe3c8a15f7b9046d2;
# Locks, semaphores and elections (docs/recipes/locks.md). Rules of evolution: README.md.
# A comment documents the declaration before it, and becomes a help text.

using Cxx = import "/capnp/c++.capnp";
using Recipe = import "recipe.capnp";
$Cxx.namespace("troupe::api");

interface Locks {
  # Locks, semaphores and elections. A path is a whole znode path below the mount, of at most 4,096
  # bytes and 100 components. A call needs the permissions that a ZooKeeper client would need for
  # the same action; releasing needs none.
  #
  # A party is a session plus an owner, the client's name for a thread or task. Two claims of one
  # party never block each other. A call in JSON without an owner is a party of its own.

  acquire @0 (call :Recipe.CallOptions, locks :List(WantedLock) $Recipe.jsonRequired,
              who :Claimant $Recipe.jsonInline, holding :List(Text) $Recipe.addedIn(8))
          -> (outcome :AcquireOutcome $Recipe.jsonInline) $Recipe.uniqueByDefault("owner");
  # Takes all of these locks, or none. A party that holds a lock gets it again with the same token.
  # `holding` lists the `nodes` of earlier grants that stay held until this call returns. If such
  # calls wait for each other, the newest fails with `deadlock`. Omit it if the wait has a timeout.

  release @1 (call :Recipe.CallOptions, path :Text $Recipe.jsonRequired,
              token :UInt64 $Recipe.jsonRequired)
          -> (outcome :ReleaseOutcome $Recipe.jsonInline) $Recipe.needsSession;
  # Releases a lock of this session. Repeating the call is no error.

  acquirePermits @2 (call :Recipe.CallOptions, path :Text $Recipe.jsonRequired,
                     count :UInt32 $Recipe.jsonRequired, permits :UInt32,
                     who :Claimant $Recipe.jsonInline, holding :List(Text) $Recipe.addedIn(8))
                 -> (outcome :AcquireOutcome $Recipe.jsonInline) $Recipe.uniqueByDefault("owner");
  # Takes `count` permits of a semaphore that has `permits` in total. `holding` is as in `acquire`.

  releasePermits @3 (call :Recipe.CallOptions, path :Text $Recipe.jsonRequired,
                     token :UInt64 $Recipe.jsonRequired)
                 -> (outcome :ReleaseOutcome $Recipe.jsonInline) $Recipe.needsSession;
  # Releases the permits that this session took with this token.

  resize @4 (call :Recipe.CallOptions, path :Text $Recipe.jsonRequired,
             permits :UInt32 $Recipe.jsonRequired) -> (refused :LockRefusal) $Recipe.sessionless;
  # Sets the total number of a semaphore's permits. Taken permits stay taken. Fails if the znode
  # holds anything but such a number.

  transfer @5 (call :Recipe.CallOptions, path :Text $Recipe.jsonRequired,
               token :UInt64 $Recipe.jsonRequired, session :UInt64 $Recipe.jsonRequired,
               who :Claimant $Recipe.jsonInline)
           -> (outcome :AcquireOutcome $Recipe.jsonInline) $Recipe.stands $Recipe.needsSession;
  # Hands a lock to another party, with a new token and ahead of all waiters. A leader uses it to
  # resign in favour of a candidate. A call in JSON must name the receiver's `owner`.

  revoke @6 (call :Recipe.CallOptions, path :Text $Recipe.jsonRequired,
             token :UInt64 $Recipe.jsonRequired, force :Bool)
         -> (outcome :ReleaseOutcome $Recipe.jsonInline) $Recipe.sessionless;
  # Asks the holder to release the lock. With `force`, takes the lock away when the call's wait is
  # over.

  proclaim @7 (call :Recipe.CallOptions, path :Text $Recipe.jsonRequired,
               token :UInt64 $Recipe.jsonRequired, value :Data)
           -> (refused :LockRefusal) $Recipe.needsSession;
  # Sets the data of the holder's znode, such as the address of a leader.

  claims @8 (path :Text $Recipe.jsonRequired)
         -> (claims :List(Claim), refused :LockRefusal) $Recipe.sessionless;
  # Lists the holders and waiters of a lock, in order.

  observe @9 (call :Recipe.CallOptions, path :Text $Recipe.jsonRequired, after :UInt64,
              version :Int32 = -1)
          -> (outcome :ObserveOutcome $Recipe.jsonInline) $Recipe.sessionless;
  # Waits for an election's first term after the one with the token `after`, or for data of that
  # term that is newer than `version`. With `after` zero, returns the current term. A caller that
  # passes its last result sees every term.

  awaitRevoke @10 (call :Recipe.CallOptions, path :Text $Recipe.jsonRequired,
                   token :UInt64 $Recipe.jsonRequired)
              -> (outcome :RevokeOutcome $Recipe.jsonInline) $Recipe.needsSession;
  # Waits until the holder is asked to release the lock. Fails as soon as the lock is not held any
  # more, so it also reports the loss of a lock.

  awaitLoss @11 (call :Recipe.CallOptions, after :UInt64)
      -> (lost :List(Loss), refused :LockRefusal) $Recipe.jsonHidden;
  # Waits until this session loses something that it holds by a Lease. A caller that passes the
  # largest `at` that it has seen, first 0, sees every loss, at most 1,000 per call. The leader
  # remembers a loss until its Lease is dropped or the session ends.

  signToken @12 (path :Text $Recipe.jsonRequired, token :UInt64 $Recipe.jsonRequired)
            -> (signedToken :Text, refused :LockRefusal) $Recipe.needsSession;
  # Returns the sole holder's token with a signature that an external store can verify.

  list @13 (path :Text, after :Text)
       -> (locks :List(LockStatus), truncated :Bool, refused :LockRefusal, next :Text)
       $Recipe.sessionless;
  # Lists the locks and semaphores in use at and below `path`, or in the whole mount, that the caller
  # may read. Data above 256 bytes is left out. Unless `next` is empty, pass it as `after` to
  # continue; a semaphore's holders and waiters can be on two pages. `truncated` reports that this
  # page is incomplete: either locks follow, or one has more than about 3,000 claims and is listed
  # with a `problem` instead of them.
}

enum LockKind {
  exclusive @0;
  write @1;                    # Of a read/write lock.
  read @2;
  leader @3;                   # Of an election.
}

struct WantedLock {
  path @0 :Text $Recipe.jsonRequired;
  kind @1 :LockKind;           # Default: exclusive.
  priority @2 :Int32;
  # Of a candidate. A vacant election goes to the highest priority, then to the earliest candidate.
  preempt @3 :Bool;            # Ask a leader with a lower priority to resign.
  eligibleIf @4 :Text;         # A znode that must exist for the candidate to be elected.
}

struct Claimant {
  owner @0 :Text;              # Distinguishes the contenders of one session. At most 1,024 bytes.
  data @1 :Data;               # The data of the claim's znode, for other clients. At most 64 KiB.
}

interface Lease {
  # Represents the locks or permits that a call acquired. Dropping it releases them.
}

struct AcquireOutcome {
  union {
    granted @0 :Granted $Recipe.jsonInline;
    refused @1 :LockRefusal;
  }
}

struct Granted {
  lease @0 :Lease;
  locks @1 :List(HeldLock);
}

struct HeldLock {
  # A lock that the caller holds. Every member returns the same for a repeated call.

  path @0 :Text;
  token @1 :UInt64;            # The fencing token. It grows from holder to holder.
  nodes @2 :List(Text);        # The paths of the holder's znodes.
}

struct ReleaseOutcome {
  union {
    done @0 :Bool $Recipe.jsonName("released");  # False if it was not held any more.
    refused @1 :LockRefusal;
  }
}

struct ObserveOutcome {
  union {
    term @0 :Term $Recipe.jsonInline;
    refused @1 :LockRefusal;   # timedOut: nothing has changed.
  }
}

struct Term {
  token @0 :UInt64;            # Grows from term to term.
  node @1 :Text;               # The path of the leader's znode.
  session @2 :UInt64;
  # Zero, with empty data and version -1, if the term ended before the server could read it.
  data @3 :Data;
  version @4 :Int32;           # Of the data. It grows within a term.
  overrun @5 :Bool;            # There may have been terms between `after` and this one.
}

struct RevokeOutcome {
  union {
    requested @0 :RevokeRequest $Recipe.jsonInline;
    refused @1 :LockRefusal;   # notHeld: the lock is lost or released. timedOut: no request.
  }
}

struct RevokeRequest {
  by @0 :UInt64;               # The session that will take the lock away, or 0.
  leftMs @1 :Int64;            # The time until the lock is taken away, or -1 if it will not be.
}

struct Loss {
  # A lock that a session no longer holds, although it has not released it.

  path @0 :Text;
  token @1 :UInt64;
  at @2 :UInt64;               # Grows from loss to loss.
}

struct Claim {
  node @0 :Text;               # The path of the claim's znode.
  kind @1 :LockKind;
  holds @2 :Bool;              # False for a waiter.
  token @3 :UInt64;            # The czxid of the znode.
  session @4 :UInt64;
  data @5 :Data;               # Empty if the caller may not read the znode.
  sinceMs @6 :Int64 $Recipe.timestamp;  # When the znode was created, in milliseconds since 1970.
  native @7 :Bool;             # Created through this interface, not by a ZooKeeper client.
  ghost @8 :Bool;
  # The holder's session has expired, and the mount's `lock_delay` keeps the lock unavailable.
  # `revoke` with `force` ends the delay.
  party @9 :Text;              # The same for all claims of one party.
  deadlocked @10 :Bool;        # The waiter is part of a cycle. Only `list` sets it.
}

struct LockStatus {
  path @0 :Text;
  semaphore @1 :Bool;          # Each holding claim is one permit.
  permits @2 :UInt32;          # A semaphore's permits. Zero if only its clients know the number.
  claims @3 :List(Claim);      # The holders and waiters, in order.
  problem @4 :Text;            # Why calls for this lock fail, or claims are missing. Else empty.
}

enum RefusalKind {
  failed @0;                   # Also stands for a kind that the client does not know.
  busy @1;                     # Another party holds it, and the call was not to wait.
  timedOut @2;
  cancelled @3;
  sessionLost @4;
  notHeld @5;                  # The token is not that of a holder.
  wrongKind @6;                # The lock is used in another way, or the claim cannot change its kind.
  foreignNode @7;              # The lock has a child znode of another dialect.
  deadlock @8;                 # The parties waited for each other, and this wait was the newest.
  wrongPermits @9;
  overLimit @10;
  badPath @11;                 # Not below the mount, too long, or below a lock that is in use.
  badRequest @12;
  foreignWaits @13;            # A ZooKeeper client waits, and its token cannot be made newer.
}

struct LockRefusal $Recipe.jsonError {
  kind @0 :RefusalKind;
  why @1 :Text;                # A message for people. Empty if the call was not refused.
}
