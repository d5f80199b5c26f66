@0xa7c3e91f5b2d8046;

using Recipe = import "/recipe.capnp";

interface Sample @0xa7c3e91f5b2d8001 {
  # A sample.

  echo @0 Everything -> Everything;
  # Returns its
  # parameters.

  takeTicket @1 (call :Recipe.CallOptions, mostTries :UInt8 $Recipe.jsonName("max_tries"))
      -> (ticket :Ticket, number :UInt32);
  refuse @2 Refusable -> Refusable $Recipe.sessionless;
  secret @3 () -> () $Recipe.jsonHidden;
}

interface Ticket @0xa7c3e91f5b2d8002 {
  punch @0 () -> ();
}

interface Clash @0xa7c3e91f5b2d8003 {
  both @0 (data :Data, dataBase64 :Text) -> ();
}

interface Endless @0xa7c3e91f5b2d8004 {
  loop @0 (next :Loop) -> ();
  struct Loop {
    next @0 :Loop $Recipe.jsonInline;
  }
}

struct Refusable {
  count @0 :UInt32;
  failure @1 :Failure;
}

struct Failure $Recipe.jsonError {
  kind @0 :Colour;
  why @1 :Text;
}

enum Colour {
  red @0;
  darkBlue @1;
  green @2 $Recipe.jsonName("verdant");
}

struct Box(T) {
  value @0 :T;
}

struct Point {
  x @0 :Int32;
  y @1 :Int32 = 7;
}

struct Everything {
  flag @0 :Bool;                # A flag.
  small @1 :Int8;
  signed @2 :Int64;
  count @3 :UInt32;
  token @4 :UInt64;
  single @5 :Float32;
  real @6 :Float64;
  text @7 :Text;
  data @8 :Data;
  colour @9 :Colour;
  level @10 :UInt8 $Recipe.jsonEnum(["low", "high"]);
  chunks @11 :List(Data);
  grid @12 :List(List(UInt16));
  children @13 :List(Everything);
  next @14 :Everything;
  point @15 :Point $Recipe.jsonInline;
  box @16 :Box(Text);
  anything @17 :AnyPointer;
  union {
    nothing @18 :Void;
    fullName @19 :Text;
    range :group {
      from @20 :UInt16;
      until @21 :UInt16;
    }
  }
}
