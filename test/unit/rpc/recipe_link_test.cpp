// The encoding of the messages about recipe calls between members.
#include <catch2/catch.hpp>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <capnp/any.h>
#include <capnp/message.h>
#include <capnp/serialize.h>
#include <kj/encoding.h>
#include <recipe_link.capnp.h>

#include "actors/gateway/rpc/codec/recipe_link.hpp"

using namespace troupe;
using namespace troupe::rpc;

TEST_CASE("recipe messages: what they say survives the link, and garbage is none") {
  remote_call call{3, "/m", {4, 5}, 6, 7, blob{std::string_view{"p"}}, {8}, nullptr};
  call.who = std::make_shared<std::vector<identity>>(std::vector<identity>{{"ip", "1"}});
  const auto read = codec::decode(codec::encode(call));
  REQUIRE(read);
  const auto& back = std::get<remote_call>(*read);
  CHECK((back.number == 3 && back.mount == "/m" && back.target.number == 4));
  CHECK((back.target.generation == 5 && back.interface_id == 6 && back.method == 7));
  CHECK((back.params.view() == "p" && back.session == session_id{8}));
  CHECK(*back.who == *call.who);
  remote_answer answer{{3, error_code::throttled, "w", {}, {}, zxid{4}, {"/p", 5, 6}}, 7};
  const auto told = codec::decode(codec::encode(answer));
  REQUIRE(told);
  const auto& what = std::get<remote_answer>(*told).what;
  CHECK((what.error == error_code::throttled && what.why == "w" && what.zxid == zxid{4}));
  CHECK((what.about.path == "/p" && what.about.limit == 5 && what.about.size == 6));
  for (const std::string& bytes :
       {std::string{}, std::string(7, 'x'), std::string(64, '\xff'), std::string(4096, '\x7f')})
    CHECK_FALSE(codec::decode(blob{std::string_view{bytes}}));
}

TEST_CASE("recipe messages: a keyed call of release 0.8.0 has its mount in `keyedMount`") {
  capnp::MallocMessageBuilder message;
  auto call = message.initRoot<wire::RecipeMessage>().initCall();
  call.setMount("/m for an Idempotency-Key without a session; install release 0.3.0 or later");
  call.setKeyedMount("/m");
  const auto words = capnp::messageToFlatArray(message);
  const auto bytes = words.asChars();
  const auto read = codec::decode(blob{std::string_view{bytes.begin(), bytes.size()}});
  CHECK(std::get<remote_call>(read.value()).mount == "/m");
}

TEST_CASE("recipe messages: a short one cannot claim to hold millions of identities") {
  capnp::MallocMessageBuilder message;
  auto call = message.initRoot<wire::RecipeMessage>().initCall();
  const auto reader = call.asReader();
  // A list of nothing is a list of empty structs as well, and takes one word whatever its length.
  constexpr unsigned place_of_who = 2, many = 1U << 22;
  capnp::AnyStruct::Builder{wire::RecipeCall::Builder{call}}
      .getPointerSection()[place_of_who]
      .initAs<capnp::List<capnp::Void>>(many);
  REQUIRE(reader.getWho().size() == many);
  const auto words = capnp::messageToFlatArray(message);
  const auto bytes = words.asChars();
  CHECK_FALSE(codec::decode(blob{std::string_view{bytes.begin(), bytes.size()}}));
}

TEST_CASE("recipe messages: the frozen sample of a call with a stamp") {
  const auto bytes = kj::decodeHex(kj::StringPtr{
      "00000000110000000000000002000100000000000000000000000000000000000000000008000500"
      "01000000000000000000000000000000000000000000000000000000000000000000040000000000"
      "00000000000000000000000000000000591b00000000000000000000000000000000000000000000"
      "000000000000000000000000000000000000000000000000"});
  const auto message = codec::decode(blob{std::string_view{bytes.asChars().begin(), bytes.size()}});
  const auto call = std::get<remote_call>(message.value());
  CHECK(call.arrival == 7001);
  CHECK(call.is_cancelled);
  CHECK_FALSE(call.is_privileged);
}
