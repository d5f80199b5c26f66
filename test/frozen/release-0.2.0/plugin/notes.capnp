@0xc7b3e91d52a4f608;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("notes::api");
using Recipe = import "/recipe.capnp";

struct Note {
  text @0 :Text;
  edits @1 :UInt32 $Recipe.jsonName("revision");
}

interface Notes {
  write @0 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired, text :Text)
        -> (revision :UInt32) $Recipe.sessionless;
  read @1 (call :Recipe.CallOptions, name :Text) -> (note :Note $Recipe.jsonInline)
       $Recipe.sessionless;
  # Waits until the note exists.
  remind @2 (name :Text, delayMs :Int64) -> () $Recipe.sessionless;
  # Writes the note after the delay.
  attend @3 () -> () $Recipe.needsSession;
  # Writes the note `farewell` after the end of the caller's session.
}
