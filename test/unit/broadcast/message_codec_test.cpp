#include <catch2/catch.hpp>

#include <algorithm>
#include <memory>
#include <string>
#include <tuple>
#include <type_traits>
#include <vector>

#include "actors/broadcast/codec/message_codec.hpp"

namespace troupe::broadcast {
namespace {

using zab::message;

write_request request(write_op op) {
  write_request one;
  one.origin = {server_id{2}, 3, 4, 5};
  one.session = {0x1122};
  one.who = std::make_shared<const std::vector<identity>>(
      std::vector<identity>{{"ip", "10.0.0.1"}, {"digest", "a:b"}});
  one.request_id = 6;
  one.op = std::move(op);
  one.since = zxid::of(1, 7);
  return one;
}

script_op every_step() {
  const acl open{{permission_all, {"world", "anyone"}}};
  const create_op node{"/m", blob{"d"}, open, node_kind::persistent, false, -1};
  std::vector<script_step> steps{{node},
                                 {delete_op{"/x", 1}},
                                 {set_data_op{"/y", {}, 2}},
                                 {set_acl_op{"/y", open, 3}},
                                 {check_op{"/z", 3}},
                                 {check_absent_op{"/u"}},
                                 {create_if_absent_op{node}},
                                 {create_with_parents_op{node, open}},
                                 {delete_tree_op{"/v", 100}},
                                 {add_op{"/w", -5}},
                                 {guard_op{"/lock", zxid::of(1, 5)}}};
  // Whoever adds a kind adds it here.
  static_assert(std::variant_size_v<decltype(script_step::what)> == 12);
  auto inner = steps;
  for (std::size_t i = 0; i < script_op::deepest; ++i)
    inner = {{choose_op{{{check_op{"/c"}}, {guard_op{"/g", zxid{7}, true, 3U}}}, inner, {{node}}}}};
  steps.push_back(std::move(inner.front()));
  return {std::move(steps)};
}

std::vector<write_request> every_request() {
  const acl open{{permission_all, {"world", "anyone"}}};
  multi_op multi{{create_op{"/m", blob{"d"}, open, node_kind::ephemeral, true, -1},
                  delete_op{"/x", 1}, set_data_op{"/y", {}, 2}, check_op{"/z", 3}}};
  return {request(create_op{"/a", blob{"data"}, open, node_kind::ttl, false, 1000}),
          request(delete_op{"/a", 7}),
          request(set_data_op{"/a", blob{std::string_view{}}, -1}),
          request(set_acl_op{"/a", open, 8}),
          request(std::move(multi)),
          request(create_session_op{milliseconds{4000}}),
          request(close_session_op{close_cause::expired}),
          request(every_step()),
          request(sync_op{"/s"})};
}

std::vector<message> every_message() {
  verdict refused;
  refused.origin = {server_id{2}, 3, 4, 5};
  refused.session = {7};
  refused.after = zxid::of(1, 2);
  refused.kind = txn_kind::multi;
  refused.results = {{error_code::no_node, "/p", {}}, {error_code::ok, "", {}}};
  refused.results[1].stat.version = 9;
  refused.results[1].number = -10;
  refused.repeats = 11;
  refused.results[1].stat.pzxid = zxid::of(1, 1);
  return {{1, zab::join{1, 2, zxid::of(2, 3), true, true, true}},
          {2,
           zab::epoch_promised{
               3, true, 2, zxid::of(2, 3), zxid::of(2, 1), {zxid::of(1, 9), zxid::of(2, 3)}}},
          {3, zab::leader_accepted{4, nanoseconds{5}}},
          {4, zab::durable{zxid::of(3, 3)}},
          {5, zab::forward{every_request()}},
          {6, zab::touched{{session_id{1}, session_id{2}}}},
          {7, zab::pong{11, nanoseconds{6}}},
          {8, zab::new_epoch{5, true}},
          {9, zab::cut{zxid::of(1, 1)}},
          {10, zab::entries{{{zxid::of(1, 2), blob{"body"}}, {zxid::of(1, 3), blob{"more"}}}}},
          {11, zab::new_leader{6, zxid::of(1, 3), 77}},
          {12, zab::commit{zxid::of(1, 3), {refused}}},
          {13, zab::ping{12}},
          {14, zab::leave{"why", server_id{3}}},
          {15, zab::history_differs{}},
          {16, zab::snapshot_taken{}},
          {17, zab::snapshot_begin{zxid::of(1, 2), 8, 9}},
          {18, zab::snapshot_chunk{blob{"a piece"}}},
          {19, zab::snapshot_end{3}},
          {20, zab::tree_digest{zxid::of(1, 2), 5}},
          {21, zab::tree_differs{zxid::of(1, 3)}},
          {20, zab::session_claims{{{1, {0x1122}, milliseconds{4000}}, {2, {3}, {}}}}},
          {21, zab::session_answers{{{1, true, milliseconds{4000}}, {2, false, {}}}}},
          {22, zab::sessions_moved{{session_id{1}, session_id{2}}}},
          {0, zab::watch_query{7, {"/a", "/b/c"}, {{"/troupe/queues", 4096}}}},
          {0, zab::watch_answer{7, {1, 5}}},
          {0, zab::leader_complaint{zab::complaint_kind::replacement, {3}, {nanoseconds{7}}, 2, 1}},
          {0, zab::committed_members{{zxid::of(3, 1), "server.1=a:2888\nversion=300000001"}}}};
}

zab::entries entries_of_sizes(const std::vector<std::size_t>& sizes) {
  zab::entries all;
  for (std::uint32_t i = 0; i < sizes.size(); ++i) {
    const std::string body(sizes[i], static_cast<char>('a' + i));
    all.txns.push_back({zxid::of(1, i + 1), blob{body}});
  }
  return all;
}

blob joined_chunks(const codec::chunked_message& chunks) {
  std::string bytes{chunks.head.view()};
  for (const auto& chunk : chunks.tail)
    bytes += chunk.view();
  return blob{bytes};
}

}  // namespace

TEST_CASE("messages of the ensemble: every kind comes back as it was") {
  const auto all = every_message();
  // Whoever adds a kind adds it here.
  CHECK(all.size() == std::variant_size_v<zab::body>);
  for (const auto& one : all) {
    CAPTURE(one.body.index());
    const auto bytes = codec::encode(one);
    const auto back = codec::decode(bytes);
    REQUIRE(back);
    CHECK(back->conversation == one.conversation);
    CHECK(back->body.index() == one.body.index());
    // Equal bytes are equal messages: nothing was lost on the way.
    CHECK(codec::encode(*back) == bytes);
  }
}

TEST_CASE("messages of the ensemble: a proof keeps its times") {
  const auto sent_again = [](auto body) {
    return std::get<decltype(body)>(codec::decode(codec::encode({1, body})).value().body);
  };
  const monotonic_time time{nanoseconds{7}};
  CHECK(sent_again(zab::pong{.sent_at = time}).sent_at == time);
  CHECK(sent_again(zab::leader_accepted{.sent_at = time}).sent_at == time);
  CHECK(sent_again(zab::join{.last = {}, .has_restarted = true}).has_restarted);
  const auto ping = sent_again(zab::ping{1, {{time, nanoseconds{8}}}, zxid::of(2, 3)});
  CHECK(ping.proof.value().pong_sent_at == time);
  CHECK(ping.proof.value().remaining == nanoseconds{8});
  CHECK(ping.last == zxid::of(2, 3));

  CHECK_FALSE(sent_again(zab::ping{}).proof);
}

TEST_CASE("messages of the ensemble: a batch of undo keeps every field", "[undo]") {
  const acl list{{permission_read, {"digest", "a:b"}}};
  const revert_step step{
      revert_step::action::remove, {"/a/b", blob{"d"}, list, node_kind::ttl, false, 9}, 1, 2, 3, 4,
      5};
  const revert_op sent{"/a", zxid::of(2, 3), {step}, {"/a/m"}, root_requirement::all};
  const auto back = codec::decode(codec::encode({1, zab::forward{{request(sent)}}}));
  REQUIRE(back);
  const auto& got = std::get<revert_op>(std::get<zab::forward>(back->body).requests.at(0).op);
  CHECK((std::tie(got.path, got.since, got.untracked, got.required) ==
         std::tie(sent.path, sent.since, sent.untracked, sent.required)));
  const auto fields = [](const revert_step& of) {
    return std::tie(of.what, of.node.path, of.node.data, of.node.acl, of.node.kind, of.node.ttl_ms,
                    of.version, of.last_version, of.last_aversion, of.last_sequence,
                    of.parent_last_sequence);
  };
  CHECK((fields(got.steps.at(0)) == fields(step)));
}

TEST_CASE("messages of the ensemble: chunks have the bytes of the whole message") {
  for (const auto& one : every_message())
    CHECK(joined_chunks(codec::encode_in_chunks(one)) == codec::encode(one));
  constexpr auto large = codec::min_shared_txn_bytes;
  const std::vector<std::vector<std::size_t>> layouts{
      {},      {0},        {3000, 1},      {0, 5, 0, 8},
      {large}, {large, 0}, {large, large}, {7, large, 9, 16, large + 8, large + 3, large - 8}};
  for (const auto& sizes : layouts) {
    CAPTURE(sizes);
    message sent{0x1122334455667788, entries_of_sizes(sizes)};
    CHECK(bool{joined_chunks(codec::encode_in_chunks(sent)) == codec::encode(sent)});
    sent.ensemble = zab::ensemble_tag{5, true};
    sent.required_level = min_level;
    sent.clock = zab::clock_reading{wall_time{1}, wall_time{2}};
    CHECK(bool{joined_chunks(codec::encode_in_chunks(sent)) == codec::encode(sent)});
  }
}

TEST_CASE("messages of the ensemble: chunks share large transactions, and copy small ones") {
  constexpr auto large = codec::min_shared_txn_bytes;
  const auto sent = entries_of_sizes({8, large, 16, 24, large});
  const auto chunks = codec::encode_in_chunks({1, sent});
  CHECK(chunks.head.size() < 256);
  REQUIRE(chunks.tail.size() == 3);
  CHECK(bool{chunks.tail[0].view().data() == sent.txns[1].body.view().data()});
  CHECK(chunks.tail[1].size() == 16 + 24);
  CHECK(bool{chunks.tail[2].view().data() == sent.txns[4].body.view().data()});
  CHECK(codec::encode_in_chunks({1, entries_of_sizes({large - 8, 8})}).tail.empty());
}

TEST_CASE("messages of the ensemble: writes for the leader are never too long together") {
  zab::forward all;
  for (const std::size_t size : {10, 900, 900, 10, 10, 5000, 10, 900})
    all.requests.push_back(request(set_data_op{"/a", blob{std::string(size, 'x')}, -1}));
  for (std::size_t i = 0; i < all.requests.size(); ++i)
    all.requests[i].request_id = i;
  std::vector<blob> messages;
  codec::encode_in_parts({7, all}, 2000, messages);
  CHECK(messages.size() > 3);
  std::uint64_t next = 0;
  for (const auto& one : messages) {
    const auto said = codec::decode(one);
    REQUIRE(said);
    CHECK(said->conversation == 7);
    const auto& writes = std::get<zab::forward>(said->body).requests;
    CHECK((one.size() <= 2000 || writes.size() == 1));
    for (const auto& each : writes)
      CHECK(each.request_id == next++);
  }
  CHECK(next == all.requests.size());
  messages.clear();
  codec::encode_in_parts({7, all}, 1 << 20, messages);
  CHECK(messages == std::vector{codec::encode({7, all})});
}

TEST_CASE("messages of the ensemble: forwarded writes share only equal identities") {
  using identities = std::vector<identity>;
  const identity alice{"digest", "alice"}, bob{"digest", "bob"}, other_scheme{"sasl", "bob"};
  zab::forward sent;
  for (const auto& who : std::vector<identities>{
           {alice}, {alice}, {bob}, {other_scheme}, {other_scheme, alice}, {other_scheme}, {}}) {
    sent.requests.push_back(request(sync_op{"/"}));
    sent.requests.back().who = std::make_shared<const identities>(who);
  }
  sent.requests.push_back(request(sync_op{"/"}));
  sent.requests.back().who = nullptr;
  sent.requests.push_back(request(sync_op{"/"}));
  const auto bytes = codec::encode({7, sent});
  const auto received = codec::decode(bytes);
  REQUIRE(received);
  CHECK(codec::encode(*received) == bytes);
  const auto& requests = std::get<zab::forward>(received->body).requests;
  CHECK(requests[0].who == requests[1].who);
}

TEST_CASE("messages of the ensemble: many writes for the leader are one segment") {
  zab::forward all;
  for (std::size_t i = 0; i < 100; ++i)
    all.requests.push_back(request(set_data_op{"/some/node", blob{std::string(i, 'x')}, -1}));
  const auto bytes = codec::encode({7, all});
  // A message begins with the number of its segments, less one.
  CHECK(bytes.view().substr(0, 4) == std::string(4, '\0'));
}

TEST_CASE("messages of the ensemble: refusals keep their places among the transactions") {
  zab::commit all{zxid::of(1, 9), {}};
  for (const std::uint32_t after : {1, 1, 4, 4, 4, 8}) {
    auto& one = all.verdicts.emplace_back();
    one.after = zxid::of(1, after);
    one.results.resize(10);
  }
  std::vector<blob> messages;
  codec::encode_in_parts({7, all}, 1000, messages);
  CHECK(messages.size() > 2);
  zxid through;
  std::vector<zxid> places;
  for (const auto& one : messages) {
    const auto said = std::get<zab::commit>(codec::decode(one).value().body);
    for (const auto& refused : said.verdicts) {
      CHECK((refused.after >= through && refused.after <= said.through));
      places.push_back(refused.after);
    }
    through = said.through;
  }
  CHECK(through == all.through);
  CHECK(places.size() == all.verdicts.size());
  CHECK(std::is_sorted(places.begin(), places.end()));
}

TEST_CASE("messages of the ensemble: what is cut short or altered is refused or understood") {
  for (const auto& one : every_message()) {
    const auto bytes = codec::encode(one);
    const std::string whole{bytes.view()};
    for (std::size_t length = 0; length < whole.size(); length += 8)
      CHECK_FALSE(codec::decode(blob{whole.substr(0, length)}));
    for (std::size_t i = 0; i < whole.size(); ++i) {
      auto altered = whole;
      altered[i] = static_cast<char>(altered[i] ^ 0xff);
      const auto result = codec::decode(blob{altered});
      // Never an exception; a failure says why.
      if (!result) CHECK_FALSE(result.error().message.empty());
    }
  }
}

TEST_CASE("messages of the ensemble: numbers that this version does not know are refused") {
  const auto refused = [](std::string bytes) { return !codec::decode(blob{bytes}); };
  CHECK(refused(""));
  CHECK(refused("seven b"));
  CHECK(refused(std::string(64, '\xff')));
}

}  // namespace troupe::broadcast
