// The pure parts of the native gateway.
#include <catch2/catch.hpp>

#include <cstdint>
#include <cstring>
#include <string>

#include <capnp/rpc.capnp.h>

#include "actors/gateway/rpc/codec/message_copy.hpp"
#include "actors/gateway/rpc/codec/message_queue.hpp"
#include "actors/gateway/rpc/core/barriers.hpp"
#include "actors/gateway/rpc/core/call_numbers.hpp"
#include "actors/gateway/rpc/core/pages.hpp"
#include "actors/gateway/sessions/disk_hint.hpp"

using namespace troupe;
using namespace troupe::rpc;
using namespace std::chrono_literals;

namespace {

monotonic_time at(nanoseconds since_start) { return {since_start}; }

}  // namespace

TEST_CASE("native pages: names with the prefix, behind the last, in order") {
  const name_list names{"b2", "a", "b1", "c", "b10", "b"};
  list_op asked{"/", "b", "", 2, false, false};
  auto page = page_of(names, asked);
  CHECK(page.names == std::vector<std::string>{"b", "b1"});
  CHECK(page.more);
  asked.after = "b1";
  page = page_of(names, asked);
  CHECK(page.names == std::vector<std::string>{"b10", "b2"});
  CHECK_FALSE(page.more);
  asked.after = "z";
  CHECK(page_of(names, asked).names.empty());
}

TEST_CASE("native pages: what the tree has not read comes later, and is not denied") {
  name_page page;
  page.names = {"a", "b", "c"};
  std::vector<read_result> nodes(3);
  nodes[1].error = nodes[2].error = error_code::system_error;
  add_nodes(page, std::move(nodes));
  CHECK(page.names == std::vector<std::string>{"a"});
  CHECK(page.nodes.size() == 1);
  CHECK(page.more);
}

TEST_CASE("native pages: what is gone is left out, and what does not fit comes later") {
  name_page page;
  page.names = {"a", "b", "c", "d"};
  std::vector<read_result> nodes(4);
  nodes[1].error = error_code::no_node;
  nodes[2].error = error_code::no_auth;
  nodes[3].data = blob{std::string(1000, 'x')};
  add_nodes(page, std::move(nodes));
  CHECK(page.names == std::vector<std::string>{"a", "c", "d"});
  REQUIRE(page.nodes.size() == 3);
  shorten(page, 900);
  CHECK(page.names == std::vector<std::string>{"a", "c"});
  CHECK(page.nodes.size() == 2);
  CHECK(page.more);
  // However little fits, one entry comes, or nobody would ever get on.
  shorten(page, 1);
  CHECK(page.names == std::vector<std::string>{"a"});
}

TEST_CASE("native pages: sessions count for the size of an answer") {
  read_result page;
  const auto empty = size_of(outcome{{}, page});
  page.sessions.resize(1000);
  CHECK(size_of(outcome{{}, page}) >= empty + 32'000);
}

TEST_CASE("native barriers: a sync serves the reads of its turn, and those that may lag") {
  barriers all;
  CHECK_FALSE(all.usable(at(1s), 0ns));
  all.begin(7, at(1s));
  CHECK(all.usable(at(1s), 0ns)->sequence == 7);
  all.turn_ends();
  // It left; what happened since it may not show.
  CHECK_FALSE(all.usable(at(1s), 0ns));
  CHECK(all.usable(at(1100ms), 200ms)->sequence == 7);
  CHECK_FALSE(all.usable(at(1300ms), 200ms));
  CHECK_FALSE(all.finish(6, true));
  CHECK(all.finish(7, true));
  CHECK(all.usable(at(1100ms), 200ms)->sequence == 0);
  CHECK_FALSE(all.usable(at(1100ms), 0ns));
  CHECK_FALSE(all.usable(at(1201ms), 200ms));
}

TEST_CASE("native barriers: a sync that failed serves nobody") {
  barriers all;
  all.begin(3, at(1s));
  all.turn_ends();
  CHECK(all.finish(3, false));
  CHECK(all.failed(3));
  CHECK_FALSE(all.failed(0));
  CHECK_FALSE(all.usable(at(1s), 1s));
  all.begin(5, at(2s));
  CHECK(all.finish(5, true));
  CHECK(all.failed(3));
  CHECK_FALSE(all.failed(5));
  all.begin_anew();
  CHECK_FALSE(all.usable(at(2s), 1s));
}

TEST_CASE("native disk hint: somebody else who reads waits for something else") {
  gateways::disk_hint hint{10ms};
  hint.heard(1, at(1s));
  hint.read(at(1s));
  CHECK(hint.disk_bound(at(1s)));  // alone
  hint.heard(2, at(1s));
  CHECK_FALSE(hint.disk_bound(at(1001ms)));
  CHECK(hint.must_tell(at(1001ms), false));
  CHECK_FALSE(hint.must_tell(at(1002ms), false));
  CHECK(hint.must_tell(at(1012ms), false));
  CHECK(hint.disk_bound(at(1100ms)));
  CHECK_FALSE(hint.must_tell(at(1100ms), false));
}

TEST_CASE("native input: a large message leaves no room behind for the small one after it") {
  codec::message_queue input{1 << 20};
  constexpr std::uint32_t words = 100'000;
  std::string message(sizeof words * 2 + words * sizeof(capnp::word), '\0');
  std::memcpy(message.data() + sizeof words, &words, sizeof words);
  const auto half = message.size() / 2;
  input.push({message.data(), half});
  input.keep_rest();
  CHECK((input.empty() && input.held() >= half));
  const auto other = message.substr(half) + "\x01";  // the next one begins
  input.push(other);
  REQUIRE_FALSE(input.empty());
  CHECK(input.pop().size() == words + 1);
  input.keep_rest();
  CHECK((input.empty() && input.held() < 1000));
}

TEST_CASE("native input: the copy of a message leaves little room behind, for the next one") {
  const auto message_of = [](unsigned size) {
    capnp::MallocMessageBuilder message;
    message.initRoot<capnp::rpc::Message>().initAbort().initReason(size);
    return capnp::messageToFlatArray(message);
  };
  codec::message_copy copy;
  const auto reason_bytes = [&](const kj::Array<capnp::word>& message) {
    copy.take(message);
    return copy.reader().getRoot<capnp::rpc::Message>().getAbort().getReason().size();
  };
  CHECK(reason_bytes(message_of(100'000)) == 100'000);
  CHECK(copy.bytes() > 100'000);
  copy.clear();
  CHECK((copy.bytes() == 0 && copy.held() == 0));
  CHECK(reason_bytes(message_of(100)) == 100);
  copy.clear();
  CHECK((copy.bytes() == 0 && copy.held() >= 100));
  CHECK(reason_bytes(message_of(50)) == 50);
}

TEST_CASE("native calls: those that have not ended are known by any number") {
  call_numbers open;
  for (const std::uint32_t one : {0U, 63U, 64U, 0xffffffffU}) {
    CAPTURE(one);
    const auto before = open.size();
    CHECK_FALSE((open.contains(one) || open.erase(one)));
    CHECK(open.insert(one));
    CHECK_FALSE(open.insert(one));
    CHECK(open.contains(one));
    CHECK(open.size() == before + 1);
  }
  CHECK((open.erase(63) && open.erase(64)));
  CHECK_FALSE((open.contains(63) || open.contains(64)));
  CHECK((open.contains(0) && open.contains(0xffffffffU)));
  CHECK(open.size() == 2);
}
