@0xb81d5e3c7a92f406;
# One method in two releases. `New` only adds to `Old`.

interface Old @0xb81d5e3c7a920001 {
  run @0 (flag :Bool, item :Item, items :List(Item), mode :Mode = slow, modes :List(Mode),
          names :List(Text), grid :List(List(Item)), choice :Choice) -> ();

  enum Mode {
    fast @0;
    slow @1;
  }
  struct Item {
    id @0 :UInt8;
    next @1 :Item;
  }
  struct Choice {
    union {
      wide @0 :UInt64;
      narrow :group {
        low @1 :UInt8;
      }
      item @2 :Item;
    }
  }
}

interface New @0xb81d5e3c7a920002 {
  run @0 (flag :Bool, item :Item, items :List(Item), mode :Mode = slow, modes :List(Mode),
          names :List(Name), grid :List(List(Item)), choice :Choice,
          dryRun :Bool, strict :Bool = true, limit :UInt64 = 7, note :Text, tags :List(Text),
          extra :Item, label :Text = "plain") -> ();

  enum Mode {
    fast @0;
    slow @1;
    careful @2;
  }
  struct Item {
    id @0 :UInt8;
    next @1 :Item;
    weight @2 :UInt8;
  }
  struct Name {
    text @0 :Text;
    hidden @1 :Bool;
  }
  struct Choice {
    union {
      wide @0 :UInt64;
      narrow :group {
        low @1 :UInt8;
        high @3 :UInt8;
      }
      item @2 :Item;
      nothing @4 :Void;
    }
  }
}
