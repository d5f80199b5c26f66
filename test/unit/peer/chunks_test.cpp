#include <catch2/catch.hpp>

#include <cstddef>
#include <string>
#include <vector>

#include "test/unit/peer/connection_pair.hpp"

namespace troupe::test::peer_chunks {
namespace {

constexpr std::size_t large_bytes = 1'000'000;

struct linked_ends {
  explicit linked_ends(feature_level receiver_level) {
    for (auto* const end : {&sender, &receiver})
      end->limits.message_bytes = end->limits.unsent_bytes = 2 * large_bytes;
    sender.level = program_level;
    receiver.level = receiver_level;
    sender.dial(1);
    receiver.accept();
    talk(sender, receiver);
  }
  link_end sender{3}, receiver{1};
};

}  // namespace

TEST_CASE("peer link: an urgent message overtakes a large one, if the receiver takes chunks") {
  const bool takes_chunks = GENERATE(true, false);
  linked_ends ends{takes_chunks ? feature_level::v0_9 : min_level};
  std::string body;
  while (body.size() < large_bytes)
    body += std::to_string(body.size());
  const std::vector<std::vector<blob>> tails{blobs({body, "", "end"})};
  ends.sender->send(blobs({"head", "small"}), {}, tails);
  CHECK(ends.sender->unsent_bytes() > large_bytes);
  carry(ends.sender, ends.receiver);
  ends.sender->send_urgent(blobs({"ping"}), {});
  talk(ends.sender, ends.receiver);

  const auto large = "head" + body + "end";
  const auto expected = takes_chunks ? std::vector<std::string>{"ping", large, "small"}
                                     : std::vector<std::string>{large, "ping", "small"};
  CHECK((ends.receiver.take() == expected));
  CHECK(ends.sender->unsent_bytes() == 0);
}

TEST_CASE("peer link: the chunks of a message do not exceed its limit together") {
  linked_ends ends{feature_level::v0_9};
  ends.receiver.limits.message_bytes = large_bytes - 1;
  ends.sender->send(blobs({std::string(large_bytes, 'x')}), {});
  talk(ends.sender, ends.receiver);
  CHECK(ends.receiver.has_ended());
  CHECK(ends.receiver.take().empty());
}

}  // namespace troupe::test::peer_chunks
