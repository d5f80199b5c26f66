@0xfa0afb38ecbbbe03;
# Work queues (docs/recipes/queues.md). Add methods and fields at the end, and never change a
# number.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::api::queues");
using Recipe = import "/recipe.capnp";

struct NewMessage {
  data @0 :Data;
  priority @1 :UInt16 = 100;
  # From 0 to 999. Lower numbers are delivered first.
  delayMs @2 :Int64;
  # The message is not delivered before this time has passed.
  ttlMs @3 :Int64;
  # The message is dropped if it still waits this long after the put. Zero: never.
  dedupId @4 :Text;
  # Another put with this id adds nothing within the mount's `dedup_window`.
  group @5 :Text;
  # Messages of one group are delivered one at a time, in the order of their puts.
}

struct Message {
  id @0 :Text;
  data @1 :Data;
  receipt @2 :Text;
  # Identifies this delivery for `ack`, `nack` and `extend`. Only `take` sets it.
  deliveries @3 :UInt32;
  # How often `take` has returned the message, including this time.
  group @4 :Text;
  putAtMs @5 :Int64 $Recipe.timestamp;
  # Milliseconds since the Unix epoch.
  reason @6 :Text;
  # Why the last delivery has failed.
  alone @7 :Bool;
  # The consumer should hold no other message while handling this one, and `take` returns it by
  # itself. Either timeouts or ends of sessions have returned the message at least twice, so it
  # may crash the consumer, or they have returned it once and this is its last retry.
}

struct Stats {
  queue @0 :Text;
  ready @1 :UInt32;
  inFlight @2 :UInt32;
  # Taken, and not yet acknowledged.
  delayed @3 :UInt32;
  blocked @4 :UInt32;
  # Behind an earlier message of their group.
  dead @5 :UInt32;
  nextAgeMs @6 :Int64;
  # The time since the put of the first ready message.
}

struct Delivery {
  id @0 :Text;
  data @1 :Data;
  # Empty if `data_hidden` is set.
  dataHidden @2 :Bool;
  # The message had an ACL of its own, or its delivery has no record of that.
  deliveries @3 :UInt32;
  group @4 :Text;
  putAtMs @5 :Int64 $Recipe.timestamp;
  reason @6 :Text;
  # Why the previous delivery has failed.
  consumer @7 :Text;
  # The caller of `take`, such as `user ann at 10.0.0.7` or `anonymous client 10.0.0.7`.
  session @8 :UInt64;
  # The session of that caller; zero if it had none.
  takenAtMs @9 :Int64 $Recipe.timestamp;
  deadlineMs @10 :Int64 $Recipe.timestamp;
  # The end of the visibility timeout.
}

struct Traffic {
  # What has happened to a queue's messages in one interval.

  startMs @0 :Int64 $Recipe.timestamp;
  put @1 :UInt32;
  delivered @2 :UInt32;
  acked @3 :UInt32;
  failed @4 :UInt32;
  # Deliveries that have ended with a `nack`, a timeout or the end of a session.
}

struct Consumer {
  consumer @0 :Text;
  # As in `Delivery`.
  session @1 :UInt64;
  delivered @2 :Int64;
  # This count and the next two start when the consumer enters the list.
  acked @3 :Int64;
  failed @4 :Int64;
  lastCallMs @5 :Int64 $Recipe.timestamp;
}

interface Queues {
  # Work queues that deliver each message at least once, to one consumer at a time.

  put @0 (call :Recipe.CallOptions, queue :Text $Recipe.jsonRequired,
          message :NewMessage $Recipe.jsonInline, messages :List(NewMessage))
      -> (ids :List(Text), duplicates :UInt32) $Recipe.sessionless;
  # Adds one message, or all of `messages` atomically, and creates the queue if it is missing.
  # A duplicate gets the id of the first message.

  take @1 (call :Recipe.CallOptions, queue :Text $Recipe.jsonRequired, max :UInt32 = 1,
           visibilityMs :Int64, releaseWithSession :Bool, acks :List(Text) $Recipe.addedIn(4))
       -> (messages :List(Message), stale :List(Text)) $Recipe.sessionless;
  # Returns up to `max` messages, or none when the wait is over. A message is delivered again unless
  # it is acknowledged within `visibility_ms` (default: the mount's `visibility`). With
  # `release_with_session`, the end of the caller's session ends that time early.
  # The call first acknowledges the receipts in `acks`, and returns the stale ones. A call with
  # `acks` does not wait.

  ack @2 (call :Recipe.CallOptions, queue :Text $Recipe.jsonRequired, receipt :Text,
          receipts :List(Text)) -> (stale :List(Text)) $Recipe.sessionless;
  # Deletes messages that were handled. A stale `receipt` fails with `fenced`. Stale elements of
  # `receipts` are returned, and the others take effect.

  nack @3 (call :Recipe.CallOptions, queue :Text $Recipe.jsonRequired,
           receipt :Text $Recipe.jsonRequired,
           delayMs :Int64 $Recipe.jsonOmissionMark("delayOmitted"), reason :Text,
           permanent :Bool $Recipe.addedIn(8),
           delayOmitted :Text $Recipe.jsonHidden $Recipe.addedIn(9))
       -> (dead :Bool) $Recipe.sessionless;
  # Returns a message to the queue after `delay_ms`; 0 means at once. With -1, or without a delay in
  # JSON, it backs off: the delay doubles with each delivery, from 1 second to about 4 minutes.
  # After the mount's `max_deliveries`, or with `permanent`, it becomes a dead letter instead.

  extend @4 (call :Recipe.CallOptions, queue :Text $Recipe.jsonRequired,
             receipt :Text $Recipe.jsonRequired, visibilityMs :Int64) -> () $Recipe.sessionless;
  # Restarts the visibility timeout of a message. The receipt stays valid. A message that was taken
  # with `release_with_session` moves to the caller's session, so a consumer that has lost its
  # session keeps the message by calling this at once in the new one.

  peek @5 (queue :Text $Recipe.jsonRequired, max :UInt32 = 10, dead :Bool, after :Text)
       -> (messages :List(Message), next :Text) $Recipe.sessionless $Recipe.readOnly;
  # Returns ready messages, or dead letters, following the id `after`. It changes nothing.
  # Unless `next` is empty, pass it as `after` to continue.

  stats @6 (queue :Text $Recipe.jsonRequired)
        -> (stats :Stats $Recipe.jsonInline) $Recipe.sessionless $Recipe.readOnly;
  # Counts the messages of a queue.

  purge @7 (call :Recipe.CallOptions, queue :Text $Recipe.jsonRequired, dead :Bool)
        -> (messages :UInt32) $Recipe.sessionless;
  # Deletes the ready, delayed and blocked messages, or the dead letters, and returns their number.
  # Later messages and those in flight are kept. The memory of a long queue is freed in the
  # background. Until then, ZooKeeper clients can get purged messages.

  redrive @8 (call :Recipe.CallOptions, queue :Text $Recipe.jsonRequired, max :UInt32 = 500)
          -> (moved :UInt32, remaining :UInt32) $Recipe.sessionless;
  # Returns dead letters to the queue, with their delivery count at zero and without a TTL.

  list @9 (after :Text) -> (queues :List(Stats), next :Text) $Recipe.sessionless $Recipe.readOnly;
  # Returns up to 100 queues that the caller may read, following the name `after`.
  # Unless `next` is empty, pass it as `after` to continue.

  delete @10 (call :Recipe.CallOptions, queue :Text $Recipe.jsonRequired) -> () $Recipe.sessionless;
  # Deletes a queue that has no messages and no dead letters.

  inFlight @11 (queue :Text $Recipe.jsonRequired, max :UInt32 = 10, after :Text)
           -> (deliveries :List(Delivery), next :Text) $Recipe.sessionless $Recipe.readOnly;
  # Returns messages that were taken and not yet acknowledged, without their receipts. Unless `next`
  # is empty, pass it as `after` to continue. An id as `after` selects the ids that follow it.

  activity @12 (queue :Text $Recipe.jsonRequired)
           -> (intervalMs :Int64, traffic :List(Traffic), consumers :List(Consumer))
           $Recipe.sessionless $Recipe.readOnly;
  # Returns a queue's traffic in the complete intervals of the last five minutes, oldest first, and
  # up to 100 consumers that have called in that time. A change of leader resets both lists.

  release @13 (call :Recipe.CallOptions, queue :Text $Recipe.jsonRequired,
               receipts :List(Text) $Recipe.jsonRequired) -> () $Recipe.sessionless;
  # Returns messages that the consumer has not begun to handle. They are ready at once, and these
  # deliveries do not count. Stale receipts are ignored.

  extendMany @14 (call :Recipe.CallOptions, queue :Text $Recipe.jsonRequired,
                  receipts :List(Text) $Recipe.jsonRequired, visibilityMs :Int64)
             -> (stale :List(Text)) $Recipe.sessionless;
  # Like `extend`, for a batch. Stale receipts are returned, and the others take effect.

  awaitPurge @15 (call :Recipe.CallOptions, queue :Text $Recipe.jsonRequired) -> (done :Bool)
             $Recipe.sessionless $Recipe.readOnly;
  # Waits until the memory of the queue's purged messages is free. `done` is false if the wait is
  # over before that.
}

struct StoredMessage {
  # The data of a message's znode below .sdk/data (docs/internals/formats.md).

  id @0 :Text;
  data @1 :Data;
  group @2 :Text;
  reason @3 :Text;
  timer @4 :Text;
  deliveries @5 :UInt32;
  putAtMs @6 :Int64;
  dueAtMs @7 :Int64;
  expiresAtMs @8 :Int64;
  token @9 :UInt64;
  session @10 :UInt64;
  delivery @11 :StoredDelivery;
  # Set while the message is in flight, except by release 0.2.0.
  losses @12 :UInt8;
  # How many deliveries a timeout or the end of a session has ended, up to 2. Zero before 0.5.0.
}

struct StoredDelivery {
  consumer @0 :Text;
  session @1 :UInt64;
  takenAtMs @2 :Int64;
  deadlineMs @3 :Int64;
  showsData @4 :Bool;
}

struct StoredLease {
  # The messages of one take. The record never changes; `StoredTerms` holds what does.

  messages @0 :List(LeasedMessage);
  delivery @1 :StoredDelivery;
  session @2 :UInt64;
  # Set for a take with `release_with_session`.
  timer @3 :Text;
  hasGroups @4 :Bool;
}

struct LeasedMessage {
  id @0 :Text;
  data @1 :Data;
  group @2 :Text;
  reason @3 :Text;
  deliveries @4 :UInt32;
  putAtMs @5 :Int64;
  expiresAtMs @6 :Int64;
  showsData @7 :Bool;
  losses @8 :UInt8;
}

struct StoredTerms {
  ended @0 :List(Bool);
  # For each message of the lease: it was acknowledged or returned.
  extensions @1 :List(StoredExtension);
  timer @2 :Text;
  # If set, it replaces the lease's timer.
}

struct StoredExtension {
  # Replaces the lease's deadline and session for some of its messages.

  positions @0 :List(UInt16);
  deadlineMs @1 :Int64;
  session @2 :UInt64;
}
