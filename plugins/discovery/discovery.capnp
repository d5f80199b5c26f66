@0xe560ca7972a36a80;
# Service discovery (docs/recipes/discovery.md). Add methods and fields at the end, and never change
# a number.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::api::discovery");
using Recipe = import "/recipe.capnp";

enum State {
  available @0;
  # The only state that gets traffic.
  starting @1;
  # The TCP or HTTP check has not passed yet.
  failing @2;
  ejected @3;
  draining @4;
  # Drained, or the weight is zero.
  disabled @5;
  # A ZooKeeper client has set `enabled` to false, or Spring's `instance_status` to other than UP.
  invalid @6;
  # The znode holds no JSON object with an address and a port.
}

enum Strategy {
  weighted @0;
  random @1;
  roundRobin @2;
  leastLoaded @3;
  hash @4;
}

struct Instance {
  id @0 :Text;
  address @1 :Text;
  port @2 :UInt16;
  weight @3 :UInt32;
  zone @4 :Text;
  tags @5 :List(Text);
  load @6 :UInt32;
  state @7 :State;
  reason @8 :Text;
  # Why the instance gets no traffic, such as the error of its check. Empty while it is available.
  failingSinceMs @9 :Int64 $Recipe.timestamp;
  # When its check began to fail; zero while it does not fail, or if the time is unknown.
}

struct Service {
  service @0 :Text;
  instances @1 :UInt32;
  unavailable @2 :UInt32;
}

interface Services {
  # A registry of service instances, with health checks and load balancing.

  register @0 (call :Recipe.CallOptions, service :Text $Recipe.jsonRequired,
               address :Text $Recipe.jsonRequired, port :UInt16 $Recipe.jsonRequired, id :Text,
               weight :UInt32 = 1, zone :Text, tags :List(Text), ttlMs :Int64, check :Text,
               intervalMs :Int64 = 5000, resumes :UInt64 $Recipe.addedIn(6))
           -> (id :Text, token :UInt64) $Recipe.sessionless;
  # Adds an instance until the session ends or, with `ttl_ms`, until heartbeats stop for that long.
  # It replaces an instance with the same `id`, which defaults to ADDRESS:PORT. `check` is `tcp`,
  # `http:/PATH`, `https:/PATH` or `ttl`. A drained id stays drained, also across a restart, and a
  # healthy instance stays healthy if its address, port and check are unchanged.
  # To register again, pass the last token as `resumes`. The call then replaces no other
  # registration: while one has the id, it changes nothing and returns `resumes` as the token. It
  # fails with `no_node` after a recent `deregister` without a token.

  deregister @1 (call :Recipe.CallOptions, service :Text $Recipe.jsonRequired,
                 id :Text $Recipe.jsonRequired, token :UInt64)
             -> (removed :Bool) $Recipe.sessionless;
  # Removes an instance. With `token`, it leaves a later registration of the same id alone, and the
  # id stays drained. Without it, the id's running registrants stay unregistered, and the removed
  # instance's drain ends.

  heartbeat @2 (service :Text $Recipe.jsonRequired, id :Text $Recipe.jsonRequired)
            -> () $Recipe.sessionless;
  # Renews an instance's TTL, and passes its `ttl` check. Fails with `no_node` after the expiry.

  update @3 (service :Text $Recipe.jsonRequired, id :Text $Recipe.jsonRequired, weight :Int32 = -1,
             load :Int32 = -1) -> () $Recipe.sessionless;
  # Sets the weight, the reported load, or both.

  drain @4 (service :Text $Recipe.jsonRequired, id :Text $Recipe.jsonRequired,
            draining :Bool = true) -> () $Recipe.sessionless;
  # Takes an instance out of the traffic, or with `draining` false puts it back. A drain lasts for
  # a week after the instance has gone, and this call can end it meanwhile.

  reportFailure @5 (call :Recipe.CallOptions, service :Text $Recipe.jsonRequired,
                    id :Text $Recipe.jsonRequired) -> (ejected :Bool) $Recipe.sessionless;
  # Counts a failed request. Repeated failures eject the instance for a while, unless more than
  # half of the healthy instances would then be ejected.

  pick @6 (service :Text $Recipe.jsonRequired, strategy :Strategy, key :Text, zone :Text, tag :Text,
           canaryTag :Text, canaryPercent :UInt8, exclude :List(Text))
       -> (instance :Instance $Recipe.jsonInline) $Recipe.sessionless $Recipe.readOnly;
  # Chooses an available instance that has `tag` and whose id is not in `exclude`, preferably in
  # `zone`. The strategy `hash` needs a `key`; the others use it only to choose the canary side and
  # the zone. Fails with `no_node` if there is no such instance.

  list @7 (call :Recipe.CallOptions, service :Text $Recipe.jsonRequired, version :UInt64,
           max :UInt32, after :Text)
       -> (version :UInt64, complete :Bool, instances :List(Instance), removed :List(Text),
           next :Text) $Recipe.sessionless $Recipe.readOnly;
  # Returns a service's instances. With the `version` of an earlier answer, it waits for a change.
  # If `complete` is false, the answer holds only the changes since that version.
  # With `max`, a complete answer ends after that many instances, in the order of their ids. Get the
  # next page with `next` as `after` and without `version`, and keep the first page's version.
  # `next` is empty on the last page.

  get @8 (service :Text $Recipe.jsonRequired, id :Text $Recipe.jsonRequired)
      -> (instance :Instance $Recipe.jsonInline, token :UInt64 $Recipe.addedIn(6))
      $Recipe.sessionless $Recipe.readOnly;
  # Returns one instance. `token` identifies its registration.

  services @9 (after :Text) -> (services :List(Service), next :Text) $Recipe.sessionless
           $Recipe.readOnly;
  # Returns up to 100 services that the caller may read, following the name `after`.
  # Unless `next` is empty, pass it as `after` to continue.

  delete @10 (call :Recipe.CallOptions, service :Text $Recipe.jsonRequired)
         -> () $Recipe.sessionless;
  # Deletes a service that has no instances.
}
