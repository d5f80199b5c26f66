@0xc4a1f09be3d27a55;
# Every shape of a schema that the generator of request structs must map or skip.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("odd_wire");
using Recipe = import "/recipe.capnp";

enum Colour {
  red @0;
  default @1;
  darkBlue @2 $Recipe.jsonName("dark \"blue\"");
}

struct Point {
  # This comment ends with a backslash \
  x @0 :Int32;
  y @1 :Int32 = 7;
}

struct Values {
  flag @0 :Bool = true;
  tiny @1 :Int8 = -3;
  lowest @2 :Int64 = -9223372036854775808;
  highest @3 :UInt64 = 18446744073709551615;
  ratio @4 :Float32 = 0.1;
  limit @5 :Float64 = -inf;
  colour @6 :Colour = darkBlue;
  greeting @7 :Text = "say \"hi\"\n";
  bytes @8 :Data;
  version @9 :Int32 = -1;
  delayMs @10 :UInt16 = 250;
  dueMs @11 :Int64 $Recipe.timestamp;
  level @12 :UInt8 = 255 $Recipe.jsonEnum(["low", "high"]);
  point @13 :Point;
  points @14 :List(Point);
  flags @15 :List(Bool);
  colours @16 :List(Colour);
  names @17 :List(Text);
  chunks @18 :List(Data);
  nothing @19 :Void;
  shape :union {
    none @20 :Void;
    radius @21 :Float64;
    label @22 :Text;
    box :group {
      width @23 :UInt32;
      height @24 :UInt32 = 2;
    }
  }
  secret @25 :AnyPointer $Recipe.jsonHidden;
}

enum Reason {
  unknown @0;
  soldOut @1;
}

struct Failure $Recipe.jsonError {
  reason @0 :Reason;
  message @1 :Text;
}

struct Outcome {
  union {
    point @0 :Point $Recipe.jsonInline;
    failure @1 :Failure;
  }
}

struct Tree {
  children @0 :List(Tree);
}

struct Box(T) {
  content @0 :T;
}

interface Handle {
  close @0 ();
}

interface Base {
  ping @0 () -> (count :UInt32);
  echo @1 ();
}

interface Odd extends(Base) {
  echo @0 Values -> Values;
  buy @1 (call :Recipe.CallOptions, count :UInt32 $Recipe.jsonRequired, owner :Text)
      -> (outcome :Outcome $Recipe.jsonInline, handle :Handle) $Recipe.uniqueByDefault("owner");
  delete @2 (call :Recipe.CallOptions, class :Text, errno :Int32, std :Text, mount :Text,
             waitMs :Int64, first :Text $Recipe.jsonName("1st-choice"), delete :Bool);
  point @3 (point :Point) -> (pointResult :Point);
  pointResult @4 ();
  nameOf @5 ();
  upload @6 (chunk :Data) -> stream;

  subscribe @7 (listener :Handle);
  store @8 (value :AnyPointer);
  walk @9 () -> (tree :Tree);
  unbox @10 (box :Box(Text));
  identity @11 [T] (value :T) -> (value :T);
  matrix @12 (rows :List(List(Int32)));
  preset @13 (point :Point = (x = 1));
  internal @14 () $Recipe.jsonHidden;

  grow @15 (call :Recipe.CallOptions, size :Size $Recipe.jsonInline, name :Text,
            note :Text $Recipe.addedIn(2), point :Point $Recipe.jsonInline $Recipe.addedIn(2))
       -> (size :Size $Recipe.jsonInline, name :Text);
}

struct Size {
  width @0 :UInt32;
  height @1 :UInt32 $Recipe.addedIn(1);
  depth @2 :UInt32 $Recipe.addedIn(3);
}
