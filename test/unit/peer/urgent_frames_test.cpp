#include <catch2/catch.hpp>

#include <string>
#include <utility>

#include <troupe/base/prng.hpp>

#include "actors/peer/link/output_queue.hpp"
#include "actors/peer/link/write_sizer.hpp"

namespace troupe::peer::urgent_frames {
namespace {

/// Takes up to `limit` bytes, as a socket does.
std::string take(output_queue& queue, std::size_t limit) {
  std::string taken;
  while (taken.size() < limit && !queue.front().empty()) {
    const auto bytes = queue.offer(limit - taken.size());
    taken += bytes;
    queue.consume(bytes.size());
  }
  return taken;
}

void append_frame(output_queue& queue, const std::string& frame) {
  queue.append(blob{frame});
  queue.end_frame();
}

}  // namespace

TEST_CASE("peer output: an urgent frame leaves behind the frame that has begun") {
  output_queue queue;
  const std::string first(100'000, 'a');
  const std::string second(100'000, 'b');
  append_frame(queue, first);
  append_frame(queue, second);
  CHECK(take(queue, 10) == first.substr(0, 10));
  queue.append_urgent("<", "ping>");
  CHECK(queue.size() == 199'996);
  CHECK(take(queue, 1'000'000) == first.substr(10) + "<ping>" + second);
  CHECK(queue.size() == 0);
}

TEST_CASE("peer output: frames stay whole, and each kind keeps its order") {
  const auto seed = GENERATE(range<std::uint64_t>(1, 30));
  CAPTURE(seed);
  prng random{seed};
  output_queue queue;
  std::string normal;
  std::string urgent;
  std::string sent;
  std::size_t unreported = 0;  // Bytes that the socket has taken without saying so yet.
  for (int step = 0; step < 150; ++step) {
    const auto number = std::to_string(step);
    if (random.chance(1, 3)) {
      queue.append_urgent("<", number + ">");
      urgent += "<" + number + ">";
    } else {
      const auto size = random.below(random.chance(1, 4) ? 90'000 : 3000);
      const auto frame = "[" + number + std::string(size, '.') + "]";
      append_frame(queue, frame);
      normal += frame;
    }
    if (random.chance(1, 2)) continue;
    queue.consume(std::exchange(unreported, 0));
    sent += take(queue, random.below(random.chance(1, 2) ? 8 : 80'000));
    REQUIRE(sent.size() + queue.size() == normal.size() + urgent.size());
    const auto offered = queue.offer(random.below(80'000));
    sent += offered;
    unreported = offered.size();
  }
  queue.consume(unreported);
  sent += take(queue, queue.size());
  std::string sent_normal;
  std::string sent_urgent;
  for (std::size_t begin = 0; begin < sent.size();) {
    const bool is_urgent = sent[begin] == '<';
    const auto end = sent.find(is_urgent ? '>' : ']', begin);
    REQUIRE(end != std::string::npos);
    (is_urgent ? sent_urgent : sent_normal) += sent.substr(begin, end + 1 - begin);
    begin = end + 1;
  }
  CHECK(sent_urgent == urgent);
  CHECK((sent_normal == normal));
}

TEST_CASE("peer output: the size of a write follows the rate of the link") {
  write_sizer sizer;
  monotonic_time now;
  const auto send = [&](std::size_t total, std::size_t mbit_per_s) {
    for (std::size_t sent = 0; sent < total;) {
      sizer.advance_to(now);
      const auto bytes = sizer.write_bytes();
      sizer.wrote(bytes);
      sizer.waited();
      sent += bytes;
      now = now + nanoseconds{static_cast<std::int64_t>(bytes * 8000 / mbit_per_s)};
    }
  };
  send(1'200'000, 10'000);
  CHECK(sizer.write_bytes() == write_sizer::max_bytes);
  sizer.advance_to(now);
  now = now + milliseconds{100};  // The sender pauses.
  sizer.advance_to(now);
  CHECK(sizer.write_bytes() > write_sizer::max_bytes / 2);
  CHECK(sizer.max_unsent_bytes() == 16 * 1024);
  send(200'000, 2);
  CHECK(sizer.write_bytes() == write_sizer::min_bytes);
  CHECK(sizer.max_unsent_bytes() == 2 * 1024);
}

}  // namespace troupe::peer::urgent_frames
