#include <catch2/catch.hpp>

#include <troupe/base/prng.hpp>

#include "core/curator_frame.hpp"

TEST_CASE("a frame has Curator's bytes") {
  const std::vector<std::string_view> items{"hi", ""};
  CHECK(queues::write_frame(items) == std::string{"\0\1\0\1\1\0\0\0\2hi\1\0\0\0\0\2", 17});
}

TEST_CASE("frames survive a round trip, and a changed frame is rejected or read as it is") {
  troupe::prng random{1};
  for (int round = 0; round < 2000; ++round) {
    std::vector<std::string> texts(random.below(4));
    for (auto& text : texts)
      text.assign(random.below(300), static_cast<char>(random.below(3)));
    const std::vector<std::string_view> items(texts.begin(), texts.end());
    auto frame = queues::write_frame(items);
    REQUIRE(queues::read_frame(frame) == items);
    REQUIRE_FALSE(queues::read_frame(std::string_view{frame}.substr(0, frame.size() - 1)));
    frame[random.below(frame.size())] = static_cast<char>(random());
    if (const auto changed = queues::read_frame(frame))
      REQUIRE(queues::write_frame(*changed) == frame);
  }
}
