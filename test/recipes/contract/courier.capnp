@0xe1b5c93a7d204f68;
# A recipe that sends messages to other recipes.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("courier");
using Recipe = import "/recipe.capnp";

interface Courier {
  send @0 (call :Recipe.CallOptions, mount :Text, target :Text, ids :List(Text), padding :UInt32,
           sender :Text, when :Text) -> (timer :Text);
  # Sends one message for each id. Its data is the id, and then `padding` blanks. `sender` is
  # "caller", "server" or empty. `when` is "timer", "lease", "session end", or empty for now.

  cancel @1 (call :Recipe.CallOptions, timer :Text) -> ();
}
