@0xc7a41e5b92d6f083;
# A recipe that breaks the recipe contract.

using Recipe = import "/recipe.capnp";

interface Faulty @0xd94b6c1f3a8e7205 {
  add @0 (call :Recipe.CallOptions, note :Text) -> () $Recipe.sessionless;
  check @1 (call :Recipe.CallOptions) -> ();
  remove @2 (call :Recipe.CallOptions) -> ();
}
