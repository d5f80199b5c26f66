// Fan-out in the native gateway is sliced and shares its payloads.
#include <catch2/catch.hpp>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "actors/gateway/rpc/codec/recipe_link.hpp"
#include "actors/gateway/rpc/core/output_buffer.hpp"
#include "actors/gateway/rpc/router/repeated_results.hpp"
#include "actors/gateway/rpc/streams.hpp"

using namespace troupe;
using namespace troupe::rpc;

namespace {

/// Records the order in which streams receive changes.
class ordering_sink final : public stream_sink {
public:
  explicit ordering_sink(std::vector<std::string>& paths) : paths_(paths) {}
  void opened(std::uint64_t, zxid) override {}
  void refused(problem&&) override { FAIL("the stream is refused"); }
  void ended(const stream_end&) override { FAIL("the stream has ended"); }
  void happened(const std::vector<role::tree::tree_change>& changes, zxid, std::size_t) override {
    paths_.push_back(changes.at(0).path);
  }

private:
  std::vector<std::string>& paths_;
};

}  // namespace

TEST_CASE("fan-out: streams run in slices, and their paths take turns") {
  constexpr std::size_t count = 700;
  const blob data{std::string(900'000, 'x')};
  std::vector<std::string> paths;
  rpc::streams all{{}};
  for (std::uint64_t number = 0; number <= count; ++number) {
    all.open(number, number, 1, {}, {number < count ? "/busy" : "/quiet", {}, {}, true},
             std::make_unique<ordering_sink>(paths));
  }
  all.close(0);  // Its question is outstanding.
  do {
    all.begin_slice();
    const auto before = paths.size();
    while (all.has_turn()) {
      for (const auto& question : all.take_turn().questions) {
        role::tree::changes page;
        page.token = question.token;
        page.changes.push_back({{}, question.prefix, data, {}, {}, {}});
        all.on(page);
      }
    }
    REQUIRE(paths.size() - before <= rpc::streams::max_questions + 1);
  } while (all.paused());
  CHECK(paths.size() == count);
  CHECK(std::ranges::find(paths, "/quiet") - paths.begin() < 20);
  CHECK(all.held(1) < data.size());
}

TEST_CASE("fan-out: connections share a chunk and its cost") {
  const std::string large(100'000, 'x');
  chunk_pool pool;
  output_buffer fast, slow;
  fast.append("sent head");
  fast.consume(5);
  fast.append(pool.share(large));
  fast.append("tail");
  slow.append(pool.share(large));
  CHECK(slow.held() == large.size() / 2);
  std::string output;
  while (!fast.empty()) {
    const auto part = fast.front().substr(0, 30'000);
    output += part;
    fast.consume(part.size());
  }
  CHECK(output == "head" + large + "tail");
  CHECK(slow.held() == large.size());
}

TEST_CASE("fan-out: equal results cross a link once") {
  repeated_results leader, follower;
  const auto transferred = [&](std::string_view letters) {
    std::string in_full;
    for (const char letter : letters) {
      const blob results{std::string(20'000, letter)};
      remote_answer reply{{1, error_code::ok, {}, results, {}}};
      leader.compress(reply);
      const auto bytes = rpc::codec::encode(reply);
      if (bytes.size() > results.size()) in_full += letter;
      reply = std::get<remote_answer>(*rpc::codec::decode(bytes));
      follower.expand(reply);
      REQUIRE(reply.what.results == results);
    }
    return in_full;
  };
  CHECK(transferred("aababcdeba") == "abcdea");
  remote_answer invalid{{}, 0, 5};
  follower.expand(invalid);
  CHECK(invalid.what.error == error_code::system_error);
}
