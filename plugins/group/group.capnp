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
}

interface Groups {
  # Group membership with numbered views, and a fenced assignment of partitions to the members.

  join @0 (call :Recipe.CallOptions, group :Text $Recipe.jsonRequired,
           member :Text $Recipe.jsonRequired, data :Data, weight :UInt32 = 1,
           fixedPartitions :UInt32 $Recipe.addedIn(6))
       -> (joined :Bool, incarnation :UInt64, guardPrefix :Text $Recipe.addedIn(6))
       $Recipe.needsSession;
  # Makes the caller a member until `leave` or the end of its session, and creates a missing group.
  # It waits while the name `member` is taken; `joined` is false if the wait is over first.
  # The first `fixedPartitions` sets the number of partitions for good, and each later member with a
  # weight must pass the same. `guardPrefix` and a partition's number form the path for a guard.

  leave @1 (group :Text $Recipe.jsonRequired, member :Text $Recipe.jsonRequired,
            incarnation :UInt64) -> () $Recipe.needsSession;
  # Ends the caller's membership as `left`. Stop the work on all partitions first. A stale
  # incarnation changes nothing.

  views @2 (call :Recipe.CallOptions, group :Text $Recipe.jsonRequired, after :Int64 = -1)
        -> (views :List(View), missed :Int64, restored :Bool) $Recipe.sessionless;
  # Returns the views after the number `after`, or none when the wait is over. Without `after`,
  # it returns the current view. `missed` counts the requested views that are no longer kept.
  # If a restore has lost the view `after`, `restored` is true and `missed` is at least 1.

  assignment @3 (call :Recipe.CallOptions, group :Text $Recipe.jsonRequired,
                 member :Text $Recipe.jsonRequired, incarnation :UInt64 $Recipe.jsonRequired,
                 etag :Text, withMembers :Bool $Recipe.addedIn(6))
             -> (assignment :Assignment $Recipe.jsonInline, etag :Text,
                 members :List(MemberStatus) $Recipe.addedIn(6)) $Recipe.sessionless;
  # Returns a member's partitions. With the `etag` of an earlier result, it waits until they differ.
  # Fails with `fenced` if this incarnation is no longer a member.
  # `withMembers` adds the members as in `describe`, and ends the wait at each change of the group.

  release @4 (group :Text $Recipe.jsonRequired, member :Text $Recipe.jsonRequired,
              incarnation :UInt64 $Recipe.jsonRequired, grants :List(Grant))
          -> () $Recipe.needsSession;
  # Hands partitions of the caller to their next owners. A stale token changes nothing. Fails with
  # `fenced` if this incarnation is no longer a member.

  verify @5 (group :Text $Recipe.jsonRequired, partition :UInt32,
             token :UInt64 $Recipe.jsonRequired) -> () $Recipe.sessionless;
  # Fails with `fenced` unless `token` is that of the partition's current owner.

  configure @6 (call :Recipe.CallOptions, group :Text $Recipe.jsonRequired, partitions :Int64 = -1,
                settleMs :Int64 = -1) -> () $Recipe.sessionless;
  # Sets the number of partitions, and for how long changes of the members are collected into one
  # view. An omitted value stays as it is. It creates a missing group.

  describe @7 (group :Text $Recipe.jsonRequired)
           -> (summary :Summary $Recipe.jsonInline, members :List(MemberStatus))
           $Recipe.sessionless;
  # Returns the members of the current view and the joining ones, with their data and partitions.

  list @8 (after :Text) -> (groups :List(Summary), next :Text) $Recipe.sessionless;
  # Returns up to 20 groups that the caller may read, following the name `after`.
  # Unless `next` is empty, pass it as `after` to continue.

  remove @9 (call :Recipe.CallOptions, group :Text $Recipe.jsonRequired,
             member :Text $Recipe.jsonRequired) -> () $Recipe.sessionless;
  # Ends a membership as `removed`, and fences the member's partitions without its `release`.

  delete @10 (call :Recipe.CallOptions, group :Text $Recipe.jsonRequired) -> () $Recipe.sessionless;
  # Deletes a group that has no members, with its views and its configuration.
}

struct StoredMember {
  member @0 :Member;
  state @1 :State;
  native @2 :Bool;
  departedMs @3 :Int64;
  # The elapsed time of the member's departure. Zero if it is alive, or if a leader of a release
  # before 0.4.0 has written the record; the next view then drops a departed member.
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
  # The number of partitions cannot change. It is set only from feature level 6 on.
}
