@0xb5a9e0c7d1f34826;
# What the interfaces of recipes share (docs/extend/writing-a-recipe.md). Rules of evolution:
# README.md.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::api");

annotation stands @0xf2c0a7d3916b58e4 (method) :Void;
# What such a method did stands, whatever becomes of the capabilities in its answer. A client that
# gave up the call of any other method whose answer has capabilities makes it again after a lost
# connection, with the same request id, to drop what it gives.

annotation audited @0xc81d5e2f7a4b930b (method) :Void;
# The audit log records every call of this method, whatever its outcome and the option `writes`.
# The method must not be `jsonHidden`.

annotation readOnly @0xc81d5e2f7a4b9330 (method) :Void;
# The method is a query, so a delayed attempt does no harm. The typed SDK stores no retry record for
# a repeated call that is refused or changes nothing.

# The following annotations shape calls in JSON (docs/use/json-calls.md). None changes the wire
# format.

annotation jsonName @0xc81d5e2f7a4b9301 (field, param, group, union, method, enumerant) :Text;
# The public name, in snake_case. The schema's name is still accepted on input.

annotation jsonInline @0xc81d5e2f7a4b9302 (field, param, group, union) :Void;
# The fields of this struct appear directly in the enclosing object.

annotation jsonEnum @0xc81d5e2f7a4b9303 (field, param) :List(Text);
# Names for the values 0, 1, ... of an integer.

annotation jsonError @0xc81d5e2f7a4b9304 (struct) :Void;
# A result of this type turns the call into an error if it is set. The struct's first enum is the
# error's code, and its first Text is the message.

annotation jsonHidden @0xc81d5e2f7a4b9305 (field, param, method) :Void;
# Not available in JSON.

annotation jsonRequired @0xc81d5e2f7a4b9308 (field, param) :Void;
# A call in JSON must give this field. Use it where the default would fail or do harm.

annotation jsonZeroes @0xc81d5e2f7a4b9320 (param) :Void;
# For a list of an enum whose values are named like parameters. A call in JSON always has this list,
# and adds each of those parameters that it gives as 0, false or "". So a handler can tell them from
# omitted ones.

annotation jsonOmissionMark @0xc81d5e2f7a4b9321 (param) :Text;
# Names a hidden Text parameter. A call in JSON that omits this parameter sets that one to "". So a
# handler can tell the omission from the default, and a leader that lacks the mark ignores it.

annotation jsonSetByTask @0xc81d5e2f7a4b9322 (param) :List(Text);
# For a Bool. It is true if the header Troupe-Task names a task of the job in the parameter `job`,
# and the call gives neither this parameter nor one with a listed JSON name.

annotation needsSession @0xc81d5e2f7a4b9306 (method) :Void;
# The method is useful only in a session that outlives the call. Results with capabilities imply it.

annotation sessionless @0xc81d5e2f7a4b9307 (method) :Void;
# The handler accepts session zero, so a caller without a session does not cost a temporary one.

# The following annotations shape only the C++ request structs (docs/reference/cpp.md).

annotation timestamp @0xc81d5e2f7a4b9309 (field, param) :Void;
# This integer is a time in milliseconds since the Unix epoch, and not a duration.

annotation uniqueByDefault @0xc81d5e2f7a4b930a (method) :Text;
# Names a Text member of the request. If the caller leaves it empty, the client sends a unique value.

annotation addedIn @0xc81d5e2f7a4b930c (field, param, group, union) :UInt16;
# The number of the release that has added this field. Members are ordered by it, and the default is
# 0, so released members keep their positions.

struct CallOptions {
  # The first parameter of every method that changes something or waits.

  requestId @0 :UInt64;
  # Chosen by the client: never zero, and unique within the session. A call that is repeated with
  # the same id finds what the first one did, on any server.
  timeoutMs @1 :Int64;
  # How long the call may wait. Zero: not at all. Negative: without limit.
  takesBack @2 :Bool;
  # The client has abandoned an earlier attempt, which may still arrive. A recipe that refuses this
  # attempt can record the refusal for that one. Unless `detached` is set, the client drops the
  # results.
  detached @3 :Bool;
  # The caller receives no capabilities, and so never releases any. Set in every JSON call.
}

interface DetachedCalls {
  # For clients without generated code for a recipe. The gateway serves this interface on the
  # capability of every mount.

  describe @0 () -> (schema :Data, interfaces :List(UInt64));
  # Returns the plugin's schemas as a sequence of CodeGeneratorRequest messages, and the ids of the
  # interfaces that the recipe serves. `schema` is empty if the plugin embeds none.

  invoke @1 (call :CallOptions, interfaceId :UInt64, method :UInt16, params :AnyPointer)
      -> (results :Data);
  # Calls a method and returns its results as a flat message. The gateway forgets the capabilities
  # in them without releasing them. The recipe sees only the options inside `params`.
}
