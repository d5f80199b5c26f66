@0xf5894aa61e6c9027;
# Topics (docs/recipes/topics.md). Add methods and fields at the end, and never change a number.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::api::topics");
using Recipe = import "/recipe.capnp";

struct NewMessage {
  data @0 :Data;
  dedupId @1 :Text;
  # Another publish with this id adds nothing within the mount's `dedup_window`.
}

struct Message {
  offset @0 :Int64;
  data @1 :Data;
  timeMs @2 :Int64 $Recipe.timestamp;
  # The time of the publish, in milliseconds since the Unix epoch.
}

struct Page {
  messages @0 :List(Message);
  nextOffset @1 :Int64;
  # The offset after these messages: read from there next, or commit it.
  missed @2 :Int64;
  # The messages at the requested offset that the retention has already deleted.
}

struct Retention {
  # The oldest messages are deleted as soon as one limit is exceeded. Zero: the default.

  maxMessages @0 :Int64;
  maxBytes @1 :Int64;
  maxAgeMs @2 :Int64;
}

enum Limit {
  maxMessages @0;
  maxBytes @1;
  maxAgeMs @2;
}

struct Group {
  group @0 :Text;
  offset @1 :Int64;
  # The cursor: the first message that the group has not committed.
  lag @2 :Int64;
  # The messages from the cursor onwards, including the missed ones.
  missed @3 :Int64;
  consumer @4 :Text;
  # The name of the active consumer; empty if there is none.
}

struct Stats {
  topic @0 :Text;
  firstOffset @1 :Int64;
  nextOffset @2 :Int64;
  messages @3 :Int64;
  bytes @4 :Int64;
  retention @5 :Retention;
  generation @6 :UInt64;
  # Differs from that of every earlier topic with this name, and changes with each restore.
}

enum Start {
  earliest @0;
  latest @1;
}

interface Topics {
  # Ordered logs of messages that are kept for a while, with a durable cursor per consumer group.

  publish @0 (call :Recipe.CallOptions, topic :Text $Recipe.jsonRequired,
              message :NewMessage $Recipe.jsonInline, messages :List(NewMessage))
          -> (offsets :List(Int64), duplicates :UInt32) $Recipe.sessionless;
  # Appends one message, or all of `messages` atomically, and creates the topic if it is missing.
  # A duplicate gets the offset of the first message.

  read @1 (call :Recipe.CallOptions, topic :Text $Recipe.jsonRequired, offset :Int64 = -1,
           max :UInt32 = 100, generation :UInt64)
       -> (page :Page $Recipe.jsonInline, generation :UInt64, restored :Bool $Recipe.addedIn(5),
           lost :Int64 $Recipe.addedIn(5), reused :Int64 $Recipe.addedIn(5)) $Recipe.sessionless
       $Recipe.readOnly;
  # Returns messages without a group, or none when the wait is over. Without `offset`, it begins
  # with the oldest message. Pass each answer's `generation` with its `next_offset`: if the topic
  # has been deleted since, the offset is ignored, and the answer begins with the oldest message of
  # the new generation. The generation of a missing topic is zero, and zero matches every topic.
  # If only a restore has changed the generation, `restored` is true, and the answer begins `lost`
  # messages before `offset`, so that it skips no new message. Without a generation, `reused` counts
  # the messages before `offset` that were published after a restore.

  join @2 (call :Recipe.CallOptions, topic :Text $Recipe.jsonRequired,
           group :Text $Recipe.jsonRequired, consumer :Text, from :Start, takeover :Bool)
       -> (active :Bool, token :UInt64, offset :Int64) $Recipe.needsSession;
  # Makes the caller the group's active consumer, until `leave` or the end of its session. It waits
  # while another consumer is active, unless `takeover` is set; `active` is false if the wait is over
  # first. `from` places the cursor of a new group. Each consumer of a session needs its own name.

  fetch @3 (call :Recipe.CallOptions, topic :Text $Recipe.jsonRequired,
            group :Text $Recipe.jsonRequired, token :UInt64 $Recipe.jsonRequired,
            offset :Int64 = -1, max :UInt32 = 100)
        -> (page :Page $Recipe.jsonInline) $Recipe.sessionless $Recipe.readOnly;
  # Returns messages from the group's cursor, or from `offset`, and does not move the cursor.
  # Fails with `fenced` unless `token` is that of the active consumer.

  commit @4 (topic :Text $Recipe.jsonRequired, group :Text $Recipe.jsonRequired,
             token :UInt64 $Recipe.jsonRequired, offset :Int64)
         -> () $Recipe.sessionless;
  # Moves the cursor forward to `offset`, the first message that is not handled yet. Fails with
  # `fenced` unless `token` is that of the active consumer.

  leave @5 (topic :Text $Recipe.jsonRequired, group :Text $Recipe.jsonRequired,
            token :UInt64) -> () $Recipe.sessionless;
  # Lets the next consumer become active. A stale token changes nothing.

  seek @6 (call :Recipe.CallOptions, topic :Text $Recipe.jsonRequired,
           group :Text $Recipe.jsonRequired, to :Text, timeMs :Int64 = -1 $Recipe.timestamp,
           create :Bool $Recipe.addedIn(9))
       -> (offset :Int64) $Recipe.sessionless;
  # Moves a group's cursor to `to` (`earliest`, `latest` or an offset), or to the first message at
  # or after `time_ms`. It fences the active consumer. A missing group fails with `no_node`, unless
  # `create` is set.

  stats @7 (topic :Text $Recipe.jsonRequired)
        -> (stats :Stats $Recipe.jsonInline, groups :List(Group)) $Recipe.sessionless
        $Recipe.readOnly;
  # Returns the size of a topic, its retention, and each group's lag.

  configure @8 (topic :Text $Recipe.jsonRequired, retention :Retention $Recipe.jsonInline,
                reset :List(Limit) $Recipe.jsonZeroes $Recipe.addedIn(9))
            -> () $Recipe.sessionless;
  # Changes limits of a topic's retention, keeps the omitted ones, and creates the topic if it is
  # missing. `reset` returns a limit to the default, and so does 0 in JSON.

  list @9 (after :Text) -> (topics :List(Stats), next :Text) $Recipe.sessionless $Recipe.readOnly;
  # Returns up to 100 topics that the caller may read, following the name `after`.
  # Unless `next` is empty, pass it as `after` to continue.

  deleteGroup @10 (call :Recipe.CallOptions, topic :Text $Recipe.jsonRequired,
                   group :Text $Recipe.jsonRequired) -> () $Recipe.sessionless;
  # Deletes a group's cursor, and fences its consumer.

  delete @11 (call :Recipe.CallOptions, topic :Text $Recipe.jsonRequired) -> () $Recipe.sessionless;
  # Deletes a topic with its messages and groups.
}

struct StoredTopic {
  # The data of a topic's znode below .sdk/data (docs/internals/formats.md).

  generation @0 :UInt64;
  firstOffset @1 :Int64;
  nextOffset @2 :Int64;
  bytes @3 :Int64;
  retention @4 :Retention;
  timer @5 :Text;
  timerAtMs @6 :Int64;
  defaults @7 :Retention;
  # Stands in for the zeros of `retention`, for the messages that all groups have committed. Set if
  # the topic was created under a hard quota.
  restores @8 :List(Restore);

  struct Restore {
    epoch @0 :UInt32;
    nextOffset @1 :Int64;
  }
}
