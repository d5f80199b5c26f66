@0xa1fa9076a390cc0e;
# Triggers (docs/recipes/triggers.md). Add methods and fields at the end, and never change a number.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::api::triggers");
using Recipe = import "/recipe.capnp";

enum Change {
  created @0;
  changed @1;
  deleted @2;
}

struct Rule {
  name @0 :Text $Recipe.jsonRequired;
  path @1 :Text $Recipe.jsonRequired;
  # A pattern for znode paths. `*`, `?` and `[a-z]` match within a name, and `**` any number of names.
  on @2 :List(Change);
  # The changes that fire the rule. Empty: all.
  queue @3 :Text;
  # The action: put the event into this queue. Give exactly one action.
  topic @4 :Text;
  # The action: publish the event to this topic.
  job @5 :Text;
  # The action: start a run of this job, with the event as its parameters.
  webhook @6 :Text;
  # The action: POST the event to this URL. The mount's `webhook_hosts` must list its host.
  maxAttempts @7 :UInt32 = 10;
  # Failed actions after which an event becomes a dead letter; 0: no limit.
  maxPerMinute @8 :UInt32 = 10000;
  # More actions in a minute count as a loop, and pause the rule; 0: no limit. The backlog after a
  # resume or an outage is delivered at this rate instead.
  receiver @9 :Text $Recipe.addedIn(5);
  # The action: post the event to this receiver of the deployment file.
}

struct Status {
  rule @0 :Rule $Recipe.jsonInline;
  paused @1 :Text;
  # Why the rule is paused; empty while it runs.
  pending @2 :UInt32;
  # Events that wait for their action.
  dead @3 :UInt32;
  done @4 :Int64;
  dropped @5 :Int64;
  # Events that were lost because `max_pending` was reached.
  gaps @6 :Int64;
  lastError @7 :Text;
  owner @8 :Text;
  # The caller that has defined the rule, such as `user:ann`, `x509:CN=ann` or `ip:10.0.0.7`.
}

struct DeadLetter {
  id @0 :Text;
  event @1 :Text;
  # The event, as JSON.
  error @2 :Text;
}

interface Triggers {
  # Stored rules that turn changes of znodes into messages, runs of jobs, and calls of webhooks.

  define @0 (rule :Rule $Recipe.jsonInline) -> () $Recipe.sessionless;
  # Creates or replaces a rule. The rule reads and acts with the caller's identities.

  describe @1 (name :Text $Recipe.jsonRequired)
           -> (status :Status $Recipe.jsonInline) $Recipe.sessionless $Recipe.readOnly;
  # Returns a rule and its counts.

  list @2 (after :Text) -> (rules :List(Status), next :Text) $Recipe.sessionless $Recipe.readOnly;
  # Lists the rules following the name `after`. A webhook's path and query appear as `/***`, and
  # only the rule's owner sees its last error. Unless `next` is empty, pass it as `after` to get the
  # next page.

  pause @3 (name :Text $Recipe.jsonRequired) -> () $Recipe.sessionless;
  # Stops a rule's actions. Its events are kept.

  resume @4 (name :Text $Recipe.jsonRequired) -> () $Recipe.sessionless $Recipe.audited;
  # Continues a rule's actions at once, also after a loop or a failure. If the caller owns the rule,
  # the rule takes the caller's current credentials, such as a new token.

  deadLetters @5 (name :Text $Recipe.jsonRequired, after :Text)
              -> (letters :List(DeadLetter), next :Text) $Recipe.sessionless $Recipe.readOnly;
  # Returns up to 20 events whose action has failed `max_attempts` times, following the id `after`.
  # Unless `next` is empty, pass it as `after` to continue.

  redrive @6 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired)
          -> (moved :UInt32, remaining :UInt32) $Recipe.sessionless;
  # Makes up to 100 dead letters pending again, with their old ids.

  purge @7 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired, dead :Bool)
        -> (events :UInt32) $Recipe.sessionless;
  # Deletes a rule's pending events, or its dead letters.

  delete @8 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired)
         -> () $Recipe.sessionless;
  # Deletes a rule with its events.

  testReceiver @9 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired, poll :Bool)
               -> (done :Bool, answer :Text, error :Text) $Recipe.sessionless;
  # Has the leader post a sample to a receiver. Until `done`, call it again with `poll`, which waits
  # for the outcome. `error` is empty if the receiver has accepted the sample.

  rulesOfToken @10 (token :Text $Recipe.jsonRequired, after :Text)
               -> (rules :List(Text), next :Text) $Recipe.sessionless $Recipe.readOnly;
  # Names the rules, also those of jobs' `on_failure`, that were defined with the token of this id.
  # Unless `next` is empty, pass it as `after` to continue. It needs the grant read on /.
}

# The data of znodes below .sdk/data (docs/internals/formats.md).

struct StoredIdentity {
  scheme @0 :Text;
  id @1 :Text;
}

struct StoredRule {
  status @0 :Status;
  owner @1 :List(StoredIdentity);
  since @2 :UInt64;
  pendingFolder @3 :UInt64;
  deadFolder @4 :UInt64;
  attempts @5 :UInt32;
  retryAtMs @6 :Int64;
  minuteStartMs @7 :Int64;
  actionsInMinute @8 :UInt32;
  backlog @9 :UInt32;
}
