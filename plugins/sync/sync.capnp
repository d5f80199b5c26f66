@0xd48d742b8f683ece;
# Barriers, latches, counters and rate limits (docs/recipes/sync.md). Add methods and fields at the
# end, and never change a number.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::api::synchronization");
using Recipe = import "/recipe.capnp";

enum Encoding {
  # The format of a counter's znode.

  stored @0;
  # The encoding of the counter's first change through this recipe. Before that, ascii.
  ascii @1;
  # Decimal digits: kazoo's Counter.
  i32be @2 $Recipe.jsonName("i32be");
  # Four bytes, big-endian: Curator's SharedCount and DistributedAtomicInteger.
  i64be @3 $Recipe.jsonName("i64be");
  # Eight bytes, big-endian: Curator's DistributedAtomicLong.
}

enum Overflow {
  error @0;
  saturate @1;
  wrap @2;
}

struct Rate {
  rate @0 :Int64 $Recipe.jsonRequired;
  # The tokens that are added in each period, evenly.
  periodMs @1 :Int64 = 1000;
  burst @2 :Int64;
  # The capacity of the bucket. Zero: the same as `rate`.
}

struct BarrierStatus {
  name @0 :Text;
  sinceMs @1 :Int64 $Recipe.timestamp;
  # When the barrier was closed.
}

struct DoubleBarrierStatus {
  name @0 :Text;
  generation @1 :Int64;
  parties @2 :UInt32;
  members @3 :UInt32;
  problem @4 :Text;
  # Why the barrier cannot be read. Empty if it can.
}

struct LatchStatus {
  name @0 :Text;
  count @1 :Int64;
  problem @2 :Text;
  # Why the latch cannot be read. Empty if it can.
}

struct CounterStatus {
  name @0 :Text;
  value @1 :Int64;
  encoding @2 :Encoding;
  problem @3 :Text;
  # Why the counter cannot be read. Empty if it can.
  held @4 :Bool $Recipe.addedIn(9);
  # A restore holds the counter, so `add` and `reserve` fail.
}

struct RateLimitStatus {
  name @0 :Text;
  limit @1 :Rate $Recipe.jsonInline;
  available @2 :Int64;
  problem @3 :Text;
  # Why the rate limit cannot be read. Empty if it can.
}

interface Sync {
  # Barriers, double barriers, countdown latches, counters and rate limits.

  setBarrier @0 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired)
             -> (created :Bool) $Recipe.sessionless;
  # Closes a barrier. `created` is false if it was already closed.

  removeBarrier @1 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired)
                -> (removed :Bool) $Recipe.sessionless;
  # Opens a barrier. `removed` is false if it was already open.

  waitBarrier @2 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired, instance :UInt64)
              -> (open :Bool, instance :UInt64) $Recipe.sessionless $Recipe.readOnly;
  # Waits until a barrier is open. With the `instance` of an earlier result, the barrier also counts
  # as open if it was removed and set again since then.

  enter @3 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired,
            parties :UInt32 $Recipe.jsonRequired, member :Text)
        -> (entered :Bool, generation :Int64) $Recipe.needsSession;
  # Joins a double barrier, and waits until it has `parties` members. If `entered` is false, call
  # `enter` again or `withdraw`. Members that share a session need different `member` names.

  leave @4 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired,
            generation :Int64 $Recipe.jsonRequired, member :Text)
        -> (left :Bool, broken :Bool) $Recipe.needsSession;
  # Ends the member's part in a generation, and waits for all other members. If `left` is false, call
  # it again. `broken` says that a member has withdrawn or lost its session instead of leaving.

  withdraw @5 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired, member :Text)
           -> () $Recipe.needsSession;
  # Removes a member from a double barrier. If it had entered, its generation is broken.

  getDoubleBarrier @6 (name :Text $Recipe.jsonRequired)
                   -> (generation :Int64, parties :UInt32, members :UInt32, running :Bool,
                       broken :Bool) $Recipe.sessionless $Recipe.readOnly;
  # Describes the latest generation. `members` counts the members that have entered and not left,
  # or that wait to enter.

  deleteDoubleBarrier @7 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired)
                      -> () $Recipe.sessionless;
  # Deletes a double barrier that has no members.

  createLatch @8 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired,
                  count :Int64 $Recipe.jsonRequired) -> () $Recipe.sessionless;
  # Creates a latch that opens after `count` calls of `count_down`.

  countDown @9 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired)
            -> (count :Int64) $Recipe.sessionless;
  # Subtracts one from a latch that is above zero, and returns the remaining count.

  waitLatch @10 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired, instance :UInt64)
            -> (count :Int64, instance :UInt64) $Recipe.sessionless $Recipe.readOnly;
  # Waits until a latch's count is zero, and returns the count. With the `instance` of an earlier
  # result, it waits only for that latch. If that was deleted, the count is zero for five minutes
  # after its opening, and otherwise the call fails with `no_node`.

  deleteLatch @11 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired)
              -> () $Recipe.sessionless;
  # Deletes a latch. Unless it has opened, its waiting calls fail with `no_node`.

  getCounter @12 (name :Text $Recipe.jsonRequired, encoding :Encoding)
             -> (value :Int64, encoding :Encoding, held :Bool $Recipe.addedIn(9))
             $Recipe.sessionless $Recipe.readOnly;
  # Returns a counter's value. A missing or empty znode is zero. While a restore holds the counter,
  # `add` and `reserve` fail with `fenced`.

  add @13 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired, encoding :Encoding,
           delta :Int64 = 1, min :Int64 = -9223372036854775808, max :Int64 = 9223372036854775807,
           overflow :Overflow) -> (previous :Int64, value :Int64) $Recipe.sessionless;
  # Adds `delta` atomically. `overflow` handles a sum outside `min`, `max` or the encoding's
  # range: fail with `limit_exceeded`, stop at the bound, or continue at the other bound.

  setCounter @14 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired, encoding :Encoding,
                  value :Int64 $Recipe.jsonRequired) -> (previous :Int64) $Recipe.sessionless;
  # Replaces a counter's value, and ends a restore's hold on it.

  compareAndSet @15 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired, encoding :Encoding,
                     expected :Int64 $Recipe.jsonRequired, value :Int64 $Recipe.jsonRequired)
                -> (swapped :Bool, previous :Int64) $Recipe.sessionless;
  # Replaces a counter's value only if it is `expected`.

  reserve @16 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired, encoding :Encoding,
               count :Int64 = 1) -> (first :Int64, last :Int64) $Recipe.sessionless;
  # Adds `count` to a counter, and returns the reserved block of ids, from `first` to `last`.

  deleteCounter @17 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired)
                -> () $Recipe.sessionless;
  # Deletes a counter with its encoding.

  setRateLimit @18 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired,
                    limit :Rate $Recipe.jsonInline) -> () $Recipe.sessionless;
  # Creates a full token bucket, or changes the rate of one, which keeps its whole tokens.

  acquire @19 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired, tokens :Int64 = 1)
          -> (granted :Bool, available :Int64, retryAfterMs :Int64) $Recipe.sessionless;
  # Waits until a bucket has `tokens`, and takes them. If `granted` is false, it has taken none.

  getRateLimit @20 (name :Text $Recipe.jsonRequired)
               -> (limit :Rate $Recipe.jsonInline, available :Int64) $Recipe.sessionless
               $Recipe.readOnly;
  # Returns a bucket's rate and its whole tokens.

  deleteRateLimit @21 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired)
                  -> () $Recipe.sessionless;
  # Deletes a rate limit. Its waiting calls fail with `no_node`.

  listBarriers @22 (after :Text) -> (barriers :List(BarrierStatus), next :Text)
               $Recipe.sessionless $Recipe.readOnly;
  # Returns up to 100 closed barriers that the caller may read, following the name `after`.
  # Unless `next` is empty, pass it as `after` to continue.

  listDoubleBarriers @23 (after :Text) -> (barriers :List(DoubleBarrierStatus), next :Text)
                     $Recipe.sessionless $Recipe.readOnly;
  # Returns up to 100 double barriers that the caller may read, following the name `after`.
  # Unless `next` is empty, pass it as `after` to continue.

  listLatches @24 (after :Text) -> (latches :List(LatchStatus), next :Text) $Recipe.sessionless
               $Recipe.readOnly;
  # Returns up to 100 latches that the caller may read, following the name `after`.
  # Unless `next` is empty, pass it as `after` to continue.

  listCounters @25 (after :Text)
               -> (counters :List(CounterStatus), next :Text, holding :Bool $Recipe.addedIn(9))
               $Recipe.sessionless $Recipe.readOnly;
  # Returns up to 100 counters that the caller may read, following the name `after`.
  # Unless `next` is empty, pass it as `after` to continue. `holding` says that a restore holds
  # every counter that has not been set since, also a missing one.

  listRateLimits @26 (after :Text) -> (limits :List(RateLimitStatus), next :Text)
                 $Recipe.sessionless $Recipe.readOnly;
  # Returns up to 100 rate limits that the caller may read, following the name `after`.
  # Unless `next` is empty, pass it as `after` to continue.

  releaseCounters @27 (call :Recipe.CallOptions) -> (released :Bool) $Recipe.sessionless;
  # Ends a restore's hold on all counters. `released` is false if there was none.
}

struct StoredDoubleBarrier {
  # The data of .sdk/data/double-barriers/NAME.

  generation @0 :Int64;
  parties @1 :UInt32;
  running @2 :Bool;
  broken @3 :UInt64;
  # Bit i is set if the generation `generation - i` is broken.
}

struct StoredCounter {
  # The data of .sdk/data/counters/NAME.

  czxid @0 :UInt64;
  # Of the counter's znode. The record does not apply to a later znode with the same name.
  encoding @1 :Encoding;
  setAfterRestore @2 :UInt32;
  # The epoch of the restore whose hold `set_counter` has ended.
}

struct StoredBucket {
  # The data of .sdk/data/rate-limits/NAME.

  limit @0 :Rate;
  credit @1 :Int64;
  # The tokens at `updatedMs`, multiplied by the period.
  updatedMs @2 :Int64;
  timer @3 :Text;
  timerAtMs @4 :Int64;
}
