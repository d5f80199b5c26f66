@0xa169a7c1ff0fc788;
# Configuration (docs/recipes/configuration.md). Add methods and fields at the end, and never change
# a number.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::api::configuration");
using Recipe = import "/recipe.capnp";

enum Kind {
  set @0;
  rollback @1;
  direct @2;
  # A client wrote the znode without this recipe.
  staged @3;
  promoted @4;
  aborted @5;
  deleted @6;
}

struct Revision {
  revision @0 :Int64;
  kind @1 :Kind;
  author @2 :Text;
  # The caller's authenticated identity or address. Empty for a direct write.
  timeMs @3 :Int64 $Recipe.timestamp;
  message @4 :Text;
  zxid @5 :UInt64;
  # The revisions of one release have the same zxid.
}

struct Change {
  key @0 :Text $Recipe.jsonRequired;
  data @1 :Data;
  expectedRevision @2 :Int64 = -1;
  # The call fails with `bad_version` unless this is the current revision. 0: the key has no value.
}

struct Outcome {
  key @0 :Text;
  revision @1 :Int64;
  changed @2 :Bool;
  # False if the key had this value already, so that no revision was added.
}

struct Target {
  # A subscriber gets the staged revision if it is within the percentage or has the label.

  percent @0 :UInt32;
  label @1 :Text;
}

enum TargetPart {
  percent @0;
  label @1;
}

struct Entry {
  key @0 :Text;
  revision @1 :Int64;
  # Zero if the key has no value.
  stagedRevision @2 :Int64;
  data @3 :Data;
}

struct Subscriber {
  subscriber @0 :Text;
  applied @1 :Int64;
  wanted @2 :Int64;
  # The revision that `get` returns to this subscriber.
}

interface Config {
  # Values in ordinary znodes, with a history, atomic releases, validation and staged rollouts.

  set @0 (call :Recipe.CallOptions, change :Change $Recipe.jsonInline, message :Text)
      -> (outcome :Outcome $Recipe.jsonInline) $Recipe.sessionless;
  # Gives a key a new value.

  release @1 (call :Recipe.CallOptions, changes :List(Change) $Recipe.jsonRequired, message :Text)
          -> (outcomes :List(Outcome)) $Recipe.sessionless;
  # Sets up to 200 keys in one transaction, or none of them.

  get @2 (call :Recipe.CallOptions, key :Text $Recipe.jsonRequired, revision :Int64,
          subscriber :Text, labels :List(Text), knownRevision :Int64)
      -> (info :Revision $Recipe.jsonInline, data :Data) $Recipe.sessionless $Recipe.readOnly;
  # Returns `revision`, or else the revision that applies to the subscriber. While that is
  # `known_revision`, the call waits, and returns no data.

  history @3 (key :Text $Recipe.jsonRequired, after :Int64)
          -> (revisions :List(Revision), hidden :UInt32, next :Int64) $Recipe.sessionless
          $Recipe.readOnly;
  # Returns up to 100 revisions following the number `after`, oldest first. `hidden` counts those
  # from before a deletion that the caller may not read.
  # Unless `next` is zero, pass it as `after` to continue.

  rollback @4 (call :Recipe.CallOptions, key :Text $Recipe.jsonRequired,
               revision :Int64 $Recipe.jsonRequired, expectedRevision :Int64 = -1, message :Text)
           -> (outcome :Outcome $Recipe.jsonInline) $Recipe.sessionless;
  # Adds a revision with the value of an earlier one.

  list @5 (prefix :Text, after :Text, withData :Bool)
       -> (keys :List(Entry), next :Text, omitted :Bool, corrupt :List(Text))
       $Recipe.sessionless $Recipe.readOnly;
  # Returns the next 200 readable keys below `prefix`, with up to 1 MiB of data, from
  # one state of the tree. Unless `next` is empty, pass it as `after` to continue. `omitted`
  # reports that there are keys which the caller may not read.
  # `corrupt` names the keys that have no value because their stored record is not valid.

  delete @6 (call :Recipe.CallOptions, key :Text $Recipe.jsonRequired, expectedRevision :Int64 = -1,
             message :Text, purge :Bool) -> () $Recipe.sessionless;
  # Deletes a key's znode. `purge` also deletes its history and its schema.

  setSchema @7 (key :Text $Recipe.jsonRequired, schema :Text) -> (warnings :List(Text))
            $Recipe.sessionless;
  # Requires the key's values to match a JSON Schema. An empty text removes the schema. A keyword
  # that would check nothing, such as a misspelt one, fails the call. `warnings` is always empty.

  stage @8 (call :Recipe.CallOptions, change :Change $Recipe.jsonInline,
            target :Target $Recipe.jsonInline, message :Text) -> (revision :Int64)
        $Recipe.sessionless;
  # Starts a rollout: only the targeted subscribers get the new value, and the znode is unchanged.

  retarget @9 (key :Text $Recipe.jsonRequired, target :Target $Recipe.jsonInline, revision :Int64,
               reset :List(TargetPart) $Recipe.jsonZeroes $Recipe.addedIn(9))
           -> () $Recipe.sessionless;
  # Changes the rollout's percentage or label, and keeps an omitted one. `reset` removes one, and so
  # does 0 or "" in JSON. Here and in `promote` and `abort`, a `revision` other than zero must be
  # the staged one.

  promote @10 (call :Recipe.CallOptions, key :Text $Recipe.jsonRequired, revision :Int64,
               force :Bool $Recipe.addedIn(9)) -> (revision :Int64) $Recipe.sessionless;
  # Makes the staged revision the current one. Without `force`, it fails while a subscriber that got
  # that revision has not acknowledged it.

  abort @11 (call :Recipe.CallOptions, key :Text $Recipe.jsonRequired, revision :Int64)
        -> (revision :Int64) $Recipe.sessionless;
  # Ends the rollout. All subscribers get the current revision again, which the call returns.

  acknowledge @12 (key :Text $Recipe.jsonRequired, subscriber :Text $Recipe.jsonRequired,
                   labels :List(Text), revision :Int64) -> () $Recipe.needsSession;
  # Records the revision that a subscriber has applied (0: none), until the end of the session.

  unsubscribe @13 (key :Text $Recipe.jsonRequired, subscriber :Text $Recipe.jsonRequired)
              -> () $Recipe.needsSession;
  # Removes the session's subscriber from `status`.

  status @14 (key :Text $Recipe.jsonRequired)
         -> (revision :Int64, stagedRevision :Int64, target :Target $Recipe.jsonInline,
             lagging :UInt32, revertedWrite :Text, schema :Text, subscribers :List(Subscriber),
             leftUnconfirmed :List(Text))
         $Recipe.sessionless $Recipe.readOnly;
  # Returns the rollout, the schema and the subscribers. `reverted_write` is the reason why a direct
  # write was undone since the last revision. `left_unconfirmed` names the subscribers that got
  # the staged revision, and have left without acknowledging it.
}

struct StoredKey {
  # The data of .sdk/data/keys/KEY.

  latest @0 :Int64;
  current @1 :Int64;
  staged @2 :Int64;
  target @3 :Target;
  czxid @4 :UInt64;
  lastDeletion @5 :Int64;
  revertedWrite @6 :Text;
  wasClosed @7 :Bool;
}

struct StoredSubscriber {
  # The data of .sdk/data/subscribers/KEY/NAME.

  applied @0 :Int64;
  labels @1 :List(Text);
}
