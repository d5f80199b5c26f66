/// The generated codecs, compared with the code that Cap'n Proto generates for the same schema.

#include <cstring>
#include <limits>
#include <random>

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <catch2/catch.hpp>

#include <troupe/recipes/odd.hpp>

#include "schemas/odd.capnp.h"

namespace {

using namespace std::chrono_literals;
using troupe::client::fault;
namespace odd = troupe::recipes::odd;

/// Reads a flat message with Cap'n Proto's own code.
class wire_message {
public:
  explicit wire_message(const troupe::blob& bytes)
      : words_(kj::heapArray<capnp::word>(bytes.size() / sizeof(capnp::word))) {
    std::memcpy(words_.asBytes().begin(), bytes.view().data(), bytes.size());
    reader_.emplace(words_);
  }
  template <class Root>
  typename Root::Reader as() {
    return reader_->getRoot<Root>();
  }

private:
  kj::Array<capnp::word> words_;
  std::optional<capnp::FlatArrayMessageReader> reader_;
};

template <class Request>
troupe::call_result<troupe::encoded_call> encode(const Request& request) {
  return troupe::request_traits<Request>::encode(request);
}

/// Decodes the results that `fill` writes with Cap'n Proto's own code.
template <class Request, class Root, class Fill>
auto decode(const Fill& fill) {
  capnp::MallocMessageBuilder message;
  fill(message.initRoot<Root>());
  const auto words = capnp::messageToFlatArray(message);
  return troupe::request_traits<Request>::decode(
      troupe::blob{std::string_view{words.asChars().begin(), words.asChars().size()}});
}

/// `Odd.echo` has the same struct for parameters and results.
odd::odd_echo_result echo(const odd::odd_echo& request) {
  return troupe::request_traits<odd::odd_echo>::decode(encode(request)->params).value();
}

odd::odd_echo full_request() {
  return {.flag = false,
          .tiny = -128,
          .lowest = 5,
          .highest = 6,
          .ratio = 2.5F,
          .limit = -0.25,
          .colour = odd::colour::default_,
          .greeting = "",
          .bytes = std::string{"a\0b", 3},
          .version = 0,
          .delay = 2s,
          .due = std::chrono::system_clock::time_point{1234ms},
          .level = odd::level::low,
          .point = odd::point_info{.x = 1},
          .points = {{.x = 2, .y = 3}, {}},
          .flags = {true, false, true},
          .colours = {odd::colour::dark_blue},
          .names = {"ann", ""},
          .chunks = {"", "z"},
          .shape = {.box = odd::odd_echo_shape_box{.width = 9}}};
}

template <class... Requests>
std::vector<std::string_view> names_in(troupe::request_list<Requests...>) {
  return {troupe::request_traits<Requests>::method.name...};
}

}  // namespace

TEST_CASE("every method that plain structs can express has a request") {
  CHECK(names_in(odd::all_requests{}) ==
        std::vector<std::string_view>{"odd::ping", "odd::echo", "odd::odd_echo", "odd::buy",
                                      "odd::delete_", "odd::point", "odd::odd_point_result",
                                      "odd::odd_name_of", "odd::upload", "odd::grow"});
  CHECK(troupe::request_traits<odd::ping>::method.interface_id == capnp::typeId<odd_wire::Base>());
  CHECK(troupe::request_traits<odd::buy>::method.interface_id == capnp::typeId<odd_wire::Odd>());
  CHECK(troupe::request_traits<odd::buy>::method.ordinal == 1);
  CHECK(name_of(odd::colour::dark_blue) == "dark \"blue\"");
  CHECK(name_of(odd::colour{9}).empty());
}

TEST_CASE("an untouched request has the schema's defaults") {
  const auto call = encode(odd::odd_echo{});
  CHECK(call->mount == "/odd");
  wire_message message{call->params};
  const auto values = message.as<odd_wire::Values>();
  for (const auto byte : capnp::AnyStruct::Reader{values}.getDataSection())
    CHECK(byte == 0);
  CHECK_FALSE(values.hasGreeting());
  CHECK_FALSE(values.hasPoint());
  CHECK_FALSE(values.hasNames());
  CHECK(values.hasBytes());
}

TEST_CASE("Cap'n Proto reads every member of a request") {
  wire_message message{encode(full_request())->params};
  const auto values = message.as<odd_wire::Values>();
  CHECK_FALSE(values.getFlag());
  CHECK(values.getTiny() == -128);
  CHECK(values.getLowest() == 5);
  CHECK(values.getHighest() == 6);
  CHECK(values.getRatio() == 2.5F);
  CHECK(values.getLimit() == -0.25);
  CHECK(values.getColour() == odd_wire::Colour::DEFAULT);
  CHECK(values.getGreeting().size() == 0);
  CHECK(values.getBytes().size() == 3);
  CHECK(values.getVersion() == 0);
  CHECK(values.getDelayMs() == 2000);
  CHECK(values.getDueMs() == 1234);
  CHECK(values.getLevel() == 0);
  CHECK(values.getPoint().getY() == 7);
  CHECK(values.getPoints()[0].getY() == 3);
  CHECK(values.getFlags()[2]);
  CHECK(values.getColours()[0] == odd_wire::Colour::DARK_BLUE);
  CHECK(std::string{values.getNames()[0].cStr()} == "ann");
  CHECK(values.getChunks()[1].size() == 1);
  REQUIRE(values.getShape().isBox());
  CHECK(values.getShape().getBox().getWidth() == 9);
}

TEST_CASE("a result has every member that was sent") {
  const auto sent = full_request();
  CHECK(echo(sent) == odd::odd_echo_result{sent.flag,    sent.tiny,    sent.lowest, sent.highest,
                                           sent.ratio,   sent.limit,   sent.colour, sent.greeting,
                                           sent.bytes,   sent.version, sent.delay,  sent.due,
                                           sent.level,   sent.point,   sent.points, sent.flags,
                                           sent.colours, sent.names,   sent.chunks, sent.shape});
}

TEST_CASE("the results of an older schema give defaults") {
  const auto result = decode<odd::odd_echo, odd_wire::Base::EchoResults>([](auto) {});
  CHECK(*result == odd::odd_echo_result{.shape = {.none = true}});
}

TEST_CASE("durations and times saturate") {
  CHECK(echo({.delay = 24h}).delay == 65535ms);
  CHECK(echo({.delay = -1ms}).delay == 0ms);
  const auto result = decode<odd::odd_echo, odd_wire::Values>(
      [](auto values) { values.setDueMs(std::numeric_limits<std::int64_t>::max()); });
  CHECK(result->due.value() > std::chrono::system_clock::time_point::max() - 1ms);
}

TEST_CASE("a request that breaks the schema's rules is not encoded") {
  const auto two_shapes = encode(odd::odd_echo{.shape = {.radius = 1, .label = "a"}});
  CHECK(two_shapes.error().is(fault::bad_arguments));
  CHECK_THAT(two_shapes.error().message, Catch::Contains("only one of the fields none, radius"));
  CHECK(encode(odd::buy{}).error().message == "odd::buy: set the required field `count`");
}

TEST_CASE("the call options have the wait and the attempt's id") {
  const auto call = encode(odd::buy{.count = 0, .wait = 5s, .mount = "/shop"});
  CHECK(call->mount == "/shop");
  wire_message first{call->params};
  CHECK(first.as<odd_wire::Odd::BuyParams>().getCall().getTimeoutMs() == 5000);

  wire_message retry{troupe::params_for_attempt(*call, 42, 3s)};
  const auto params = retry.as<odd_wire::Odd::BuyParams>();
  CHECK(params.getCall().getRequestId() == 42);
  CHECK(params.getCall().getTimeoutMs() == 3000);
  CHECK(params.getCall().getDetached());
  CHECK(params.getOwner().size() > 0);
}

TEST_CASE("an empty owner becomes a unique one") {
  const auto owner_sent = [](const std::string& owner) {
    wire_message message{encode(odd::buy{.count = 1, .owner = owner})->params};
    return std::string{message.as<odd_wire::Odd::BuyParams>().getOwner().cStr()};
  };
  CHECK(owner_sent("") != owner_sent(""));
  CHECK(owner_sent("ann") == "ann");
}

TEST_CASE("a recipe's error struct fails the call with its code") {
  using results = odd_wire::Odd::BuyResults;
  const auto bought =
      decode<odd::buy, results>([](auto into) { into.initOutcome().initPoint().setX(4); });
  CHECK(*bought == odd::buy_result{.x = 4, .y = 7});

  const auto refused = decode<odd::buy, results>([](auto into) {
    auto failure = into.initOutcome().initFailure();
    failure.setReason(odd_wire::Reason::SOLD_OUT);
    failure.setMessage("no seats are left");
  });
  CHECK(to_string(refused.error()) == "sold_out: no seats are left");
  CHECK(refused.error().is(odd::reason::sold_out));
  CHECK_FALSE(refused.error().is(odd::reason::unknown));

  const auto newer = decode<odd::buy, results>([](auto into) {
    capnp::AnyStruct::Builder{into.initOutcome()}.getDataSection()[0] = 2;  // the union's tag
  });
  CHECK(newer.error().code == "invalid_results");
}

TEST_CASE("members of later releases follow the released ones") {
  const odd::grow request{1, "box", 5s, "/odd", 2, "fragile", 7, 8, 3};
  CHECK(request.width == 1);
  CHECK(request.name == "box");
  CHECK(request.wait == 5s);
  CHECK(request.mount == "/odd");
  CHECK(request.height == 2);
  CHECK(request.note == "fragile");
  CHECK(request.x == 7);
  CHECK(request.depth == 3);
  const odd::grow_result result{1, "box", 2, 3};
  CHECK(result.name == "box");
  CHECK(result.depth == 3);
}

TEST_CASE("corrupt results give a result or invalid_results") {
  const std::string valid{encode(full_request())->params.view()};
  std::mt19937 random{1};
  int rejected = 0;
  for (int round = 0; round < 2000; ++round) {
    auto bytes = valid;
    bytes[random() % bytes.size()] = static_cast<char>(random());
    if (round % 10 == 0) bytes.resize(random() % bytes.size());
    const auto result = troupe::request_traits<odd::odd_echo>::decode(troupe::blob{bytes});
    if (result) continue;
    REQUIRE(result.error().code == "invalid_results");
    ++rejected;
  }
  CHECK(rejected > 0);
}
