@0xe794a34ea5db3a62;
# Group membership (docs/recipes/groups.md). Add methods and fields at the end, and never change a
# number.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::api::groups");
using Recipe = import "/recipe.capnp";

enum State {
  alive @0;
  joining @1;
  # The member's znode exists, but no view has the member yet.
  left @2;
  # The member has called `leave`.
  failed @3;
  # The member's session has ended, or its znode was deleted, without `leave`.
  removed @4;
  # A caller has used `remove`.
  gone @5;
  # The znode of a ZooKeeper client has disappeared. Such a member cannot announce its departure.
}

struct Member {
  member @0 :Text;
  incarnation @1 :UInt64;
  # The czxid of the member's znode. It tells a restarted member from its predecessor.
  weight @2 :UInt32;
  # The member's relative share of the partitions. Zero for a ZooKeeper client.
}

struct Departure {
  member @0 :Text;
  reason @1 :State;
  # `left`, `failed`, `removed` or `gone`.
}

struct View {
  number @0 :Int64;
  # From 1. Only a restore leaves a gap.
  timeMs @1 :Int64 $Recipe.timestamp;
  partitions @2 :UInt32;
  members @3 :List(Member);
  # In the order of their names.
  joined @4 :List(Text);
  # The members that the previous view did not have. A restarted member is also in `departed`.
  departed @5 :List(Departure);
  gap @6 :Int64;
  # The count of numbers before this view that are left out, because lost views may have had them.
}

struct Grant {
  partition @0 :UInt32;
  token @1 :UInt64;
  # The fencing token. It grows with each grant of this partition.
}

struct Assignment {
  owned @0 :List(Grant);
  # The partitions that the member is to work on.
  revoked @1 :List(Grant);
  # The partitions that the member still owns, but must stop working on and then `release`.
}

struct MemberStatus {
  member @0 :Member $Recipe.jsonInline;
  state @1 :State;
  assignment @2 :Assignment $Recipe.jsonInline;
  data @3 :Data;
  # The data of the member's znode. Empty if that exceeds 1 KiB, or if the caller may not read it.
  dataBytes @4 :UInt32;
  leaving @5 :Bool $Recipe.addedIn(7);
  # The member has called `mark_leaving`.
  entities @6 :UInt32 $Recipe.addedIn(7);
  unreachable @7 :List(Text) $Recipe.addedIn(7);
  stuckKeys @8 :List(Text) $Recipe.addedIn(7);
  # These three are from the member's last `report`. Only `describe` returns them.
}

struct Alarm {
  key @0 :Data;
  alarm @1 :UInt64;
  # Identifies the alarm: the version of the save that has set it.
}

struct OutgoingMessage {
  group @0 :Text;
  # The receiver's group. Empty for the sender's.
  key @1 :Data;
  content @2 :Data;
}

struct RecipeWrite {
  recipe @0 :Text;
  # The mount of the queues, the topics or the scheduler. That recipe must have `type`.
  target @1 :Text;
  # The queue, the topic or the job.
  key @2 :Text;
  # The key of a job's run. If it is empty, the run gets a new key.
  data @3 :Data;
  type @4 :Text;
  # `recipe.queue`, `recipe.topic` or `recipe.scheduler`.
}

struct Delivery {
  key @0 :Data;
  id @1 :UInt64;
  # Grows with each message to this key.
  sender @2 :Text;
  # The sender's group and the start of its key, for logs.
  content @3 :Data;
}

struct StateSummary {
  key @0 :Data;
  version @1 :UInt64;
  bytes @2 :UInt32;
  wakeInMs @3 :Int64 = -1;
  # The time until the alarm fires or repeats; -1 without an alarm.
  firings @4 :UInt32;
  # How often the alarm has fired without being ended.
}

struct Summary {
  group @0 :Text;
  view @1 :Int64;
  # The number of the current view; zero if there is none yet.
  size @2 :UInt32;
  # The members of that view.
  excluded @3 :UInt32;
  # Znodes of ZooKeeper clients that no view can have, because of `max_members` or their names.
  partitions @4 :UInt32;
  revoked @5 :UInt32;
  # The partitions that wait for their owner's `release`.
  unowned @6 :UInt32;
  settleMs @7 :Int64;
  durable @8 :Bool $Recipe.addedIn(7);
  states @9 :UInt32 $Recipe.addedIn(7);
  # The keys that have a state or an alarm.
}

interface Groups {
  # Group membership with numbered views, and a fenced assignment of partitions to the members.

  join @0 (call :Recipe.CallOptions, group :Text $Recipe.jsonRequired,
           member :Text $Recipe.jsonRequired, data :Data, weight :UInt32 = 1,
           fixedPartitions :UInt32 $Recipe.addedIn(6), durable :Bool $Recipe.addedIn(7),
           takeoverKey :Text $Recipe.addedIn(7))
       -> (joined :Bool, incarnation :UInt64, guardPrefix :Text $Recipe.addedIn(6),
           durable :Bool $Recipe.addedIn(7))
       $Recipe.needsSession;
  # Makes the caller a member until `leave` or the end of its session, and creates a missing group.
  # It waits while the name `member` is taken; `joined` is false if the wait is over first.
  # The first `fixedPartitions` fixes the number of partitions, and each later member with a weight
  # must pass the same. `guardPrefix` and a partition's number form the path for a guard.
  # A `durable` group stores the states of entities. All members with a weight must agree on
  # `durable`. `takeover_key` is a random secret of the member's process. With the same key, a new
  # session takes the name from a lost one at once.

  leave @1 (group :Text $Recipe.jsonRequired, member :Text $Recipe.jsonRequired,
            incarnation :UInt64) -> () $Recipe.needsSession;
  # Ends the caller's membership as `left`. Stop the work on all partitions first. A stale
  # incarnation changes nothing.

  views @2 (call :Recipe.CallOptions, group :Text $Recipe.jsonRequired, after :Int64 = -1)
        -> (views :List(View), missed :Int64, restored :Bool) $Recipe.sessionless $Recipe.readOnly;
  # Returns the views after the number `after`, or none when the wait is over. Without `after`,
  # it returns the current view. `missed` counts the requested views that are no longer kept.
  # If a restore has lost the view `after`, `restored` is true and `missed` is at least 1.

  assignment @3 (call :Recipe.CallOptions, group :Text $Recipe.jsonRequired,
                 member :Text $Recipe.jsonRequired, incarnation :UInt64 $Recipe.jsonRequired,
                 etag :Text, withMembers :Bool $Recipe.addedIn(6))
             -> (assignment :Assignment $Recipe.jsonInline, etag :Text,
                 members :List(MemberStatus) $Recipe.addedIn(6)) $Recipe.sessionless
             $Recipe.readOnly;
  # Returns a member's partitions. With the `etag` of an earlier result, it waits until they differ.
  # Fails with `fenced` if this incarnation is no longer a member.
  # `withMembers` adds the members as in `describe`, and ends the wait at each change of the group.

  release @4 (group :Text $Recipe.jsonRequired, member :Text $Recipe.jsonRequired,
              incarnation :UInt64 $Recipe.jsonRequired, grants :List(Grant))
          -> () $Recipe.needsSession;
  # Hands partitions of the caller to their next owners. A stale token changes nothing. Fails with
  # `fenced` if this incarnation is no longer a member.

  verify @5 (group :Text $Recipe.jsonRequired, partition :UInt32,
             token :UInt64 $Recipe.jsonRequired) -> () $Recipe.sessionless $Recipe.readOnly;
  # Fails with `fenced` unless `token` is that of the partition's current owner.

  configure @6 (call :Recipe.CallOptions, group :Text $Recipe.jsonRequired, partitions :Int64 = -1,
                settleMs :Int64 = -1) -> () $Recipe.sessionless;
  # Sets the number of partitions, and for how long changes of the members are collected into one
  # view. An omitted value stays as it is. It creates a missing group. Fixed partitions can change
  # only while the group has no members.

  describe @7 (group :Text $Recipe.jsonRequired)
           -> (summary :Summary $Recipe.jsonInline, members :List(MemberStatus))
           $Recipe.sessionless $Recipe.readOnly;
  # Returns the members of the current view and the joining ones, with their data and partitions.

  list @8 (after :Text) -> (groups :List(Summary), next :Text) $Recipe.sessionless $Recipe.readOnly;
  # Returns up to 20 groups that the caller may read, following the name `after`.
  # Unless `next` is empty, pass it as `after` to continue.

  remove @9 (call :Recipe.CallOptions, group :Text $Recipe.jsonRequired,
             member :Text $Recipe.jsonRequired) -> () $Recipe.sessionless;
  # Ends a membership as `removed`, and fences the member's partitions without its `release`.

  delete @10 (call :Recipe.CallOptions, group :Text $Recipe.jsonRequired,
              withStates :Bool $Recipe.addedIn(7)) -> () $Recipe.sessionless;
  # Deletes a group that has no members, with its views and its configuration. A group that has
  # states needs `with_states`.

  markLeaving @11 (group :Text $Recipe.jsonRequired, member :Text $Recipe.jsonRequired,
                   incarnation :UInt64 $Recipe.jsonRequired) -> () $Recipe.needsSession;
  # Revokes the caller's partitions at once, grants it no others, and ends a settle period. The
  # caller stays a member until `leave`.

  report @12 (group :Text $Recipe.jsonRequired, member :Text $Recipe.jsonRequired,
              incarnation :UInt64 $Recipe.jsonRequired, entities :UInt32, unreachable :List(Text),
              stuckKeys :List(Text)) -> () $Recipe.needsSession;
  # Replaces the caller's report: its number of entities, the members that it cannot reach, and the
  # keys whose actors do not stop. The two lists become findings; 8 entries of each are kept.

  loadState @13 (group :Text $Recipe.jsonRequired, key :Data $Recipe.jsonRequired, token :UInt64)
             -> (state :Data, version :UInt64, alarm :UInt64) $Recipe.sessionless $Recipe.readOnly;
  # Returns a key's state, linearizably. `version` is zero if nothing is stored, and `alarm` if the
  # key has no alarm. Fails with `fenced` if `token` is given and does not own the key's partition.

  saveState @14 (call :Recipe.CallOptions, group :Text $Recipe.jsonRequired,
                 key :Data $Recipe.jsonRequired, token :UInt64 $Recipe.jsonRequired,
                 version :UInt64, setsState :Bool, state :Data, wakeAfterMs :Int64 = -1,
                 endsAlarm :Bool)
             -> (version :UInt64, alarm :UInt64) $Recipe.sessionless;
  # Changes a key's state, its alarm, or both. Fails with `fenced` unless `token` owns the key's
  # partition, and with `bad_version` unless `version` is the stored one. `sets_state` replaces the
  # state, `wake_after_ms` replaces the alarm, and otherwise `ends_alarm` removes it. A key with an
  # empty state and no alarm is deleted, and has the version zero. A state has at most 256 KiB.
  # `sets_state` may be omitted unless the new state is empty.

  takeAlarms @15 (call :Recipe.CallOptions, group :Text $Recipe.jsonRequired, grants :List(Grant),
                  limit :UInt32 = 100)
              -> (alarms :List(Alarm), nextMs :Int64 = -1) $Recipe.sessionless;
  # Returns up to `limit` due alarms of these partitions, and skips a grant with a stale token. Each
  # returned alarm is due again after a backoff, until a save ends or replaces it. No other alarm of
  # these partitions is due within `next_ms`, which is -1 if they have none. The call never waits.

  listStates @16 (group :Text $Recipe.jsonRequired, after :Text)
              -> (states :List(StateSummary), next :Text) $Recipe.sessionless $Recipe.readOnly;
  # Returns a page of the stored keys. Unless `next` is empty, pass it as `after` to continue.

  deleteState @17 (call :Recipe.CallOptions, group :Text $Recipe.jsonRequired,
                   key :Data $Recipe.jsonRequired) -> () $Recipe.sessionless;
  # Deletes a key's state and alarm. A running entity of that key stops at its next save.
  # The messages to and from the key stay.

  saveAndSend @18 (call :Recipe.CallOptions, group :Text $Recipe.jsonRequired,
                   key :Data $Recipe.jsonRequired, token :UInt64 $Recipe.jsonRequired,
                   version :UInt64, setsState :Bool, state :Data, wakeAfterMs :Int64 = -1,
                   endsAlarm :Bool, handled :UInt64, messages :List(OutgoingMessage),
                   writes :List(RecipeWrite))
               -> (version :UInt64, alarm :UInt64, deliveries :List(Delivery)) $Recipe.sessionless;
  # Does what `save_state` does. The same transaction removes the key's message `handled`, stores
  # `messages` for keys of durable groups, and hands `writes` to other recipes, all with the
  # caller's rights. Fails with `bad_version` unless `handled` is zero or the key's first message.
  # After a removal, `deliveries` has the key's next message, as if from `take_messages`.
  # A call has at most 100 messages and writes, with 256 KiB in all. It needs feature level 9.

  takeMessages @19 (call :Recipe.CallOptions, group :Text $Recipe.jsonRequired,
                    grants :List(Grant), limit :UInt32 = 100)
                -> (deliveries :List(Delivery), nextMs :Int64 = -1) $Recipe.sessionless;
  # Returns the first message of up to `limit` keys, as `take_alarms` returns alarms. Each is due
  # again after a backoff, until it is removed. If none is due, the call waits for a new message,
  # but not for a repetition, so wait no longer than the last `next_ms`.

  dropMessage @20 (call :Recipe.CallOptions, group :Text $Recipe.jsonRequired,
                   key :Data $Recipe.jsonRequired, id :UInt64, token :UInt64)
               -> (id :UInt64, sender :Text) $Recipe.sessionless;
  # Removes a key's first message, so that its next one is delivered. Fails with `no_node` if there
  # is none, or if `id` is given and differs. The key's owner passes its `token`, and then needs
  # only the permission to write. Without `id` and `token`, the call refuses a message that a host
  # has taken only once.
}

struct StoredMember {
  member @0 :Member;
  state @1 :State;
  native @2 :Bool;
  departedMs @3 :Int64;
  # The elapsed time of the member's departure. Zero if it is alive, or if a leader of a release
  # before 0.4.0 has written the record; the next view then drops a departed member.
  isLeaving @4 :Bool;
  takeoverHash @5 :Text;
  # A hash of the member's `takeoverKey`.
}

struct StoredPartition {
  # `assignee` and `owner` are indexes into the group's `members`, or -1.

  assignee @0 :Int32;
  owner @1 :Int32;
  token @2 :UInt64;
}

struct StoredGroup {
  # The data of a group's znode below .sdk/data (docs/recipes/groups.md).

  view @0 :Int64;
  settleMs @1 :Int64;
  timer @2 :Text;
  members @3 :List(StoredMember);
  joins @4 :List(StoredMember);
  partitions @5 :List(StoredPartition);
  isFixed @6 :Bool;
  # The number of partitions cannot change while the group has members.
  isDurable @7 :Bool;
  isPurging @8 :Bool;
  # `delete` has begun to remove the states, so no member may use the remaining ones.
}

struct StoredState {
  # The data of a key's znode below .sdk/data/states (docs/internals/formats.md).

  key @0 :Data;
  state @1 :Data;
  version @2 :UInt64;
  alarm @3 :UInt64;
  # Zero if the key has no alarm.
  dueMs @4 :Int64;
  # The elapsed time at which the alarm fires or repeats.
  firings @5 :UInt32;
}

struct StoredMessage {
  # The data of a message's znode below .sdk/data/mailboxes (docs/internals/formats.md).

  sender @0 :Text;
  content @1 :Data;
}

struct StoredReport {
  # The data of a member's znode below .sdk/data/reports.

  entities @0 :UInt32;
  unreachable @1 :List(Text);
  stuckKeys @2 :List(Text);
}
