#include <catch2/catch.hpp>
#include <rapidcheck.h>

#include <fstream>
#include <iterator>

#include <troupe/base/restore_info.hpp>

namespace troupe {
namespace {

TEST_CASE("the frozen list of restores keeps its meaning") {
  std::ifstream file{"test/frozen/restores/v1"};
  const std::string text{std::istreambuf_iterator<char>{file}, {}};
  const restore_info frozen{525'800, zxid::of(3, 42), {1'798'770'000'000}, {1'798'773'600'000}};
  CHECK(append_restore("", frozen) == text);
  CHECK(decode_restores(text) == std::vector{frozen});
  CHECK(decode_restores("junk\n" + text.substr(0, text.size() - 1) + " later=1") ==
        std::vector{frozen});
}

TEST_CASE("the list of restores keeps the newest ones") {
  const bool holds = rc::check([](std::string text, const std::vector<std::int64_t>& values) {
    std::vector<restore_info> expected;
    std::uint32_t epoch = 0;
    for (const auto value : values) {
      expected.push_back(
          {++epoch, {static_cast<std::uint64_t>(value)}, {value}, {~value}, value < 0});
      if (expected.size() > max_listed_restores) expected.erase(expected.begin());
      text = append_restore(text, expected.back());
    }
    RC_ASSERT(decode_restores(text) == expected);
  });
  CHECK(holds);
}

}  // namespace
}  // namespace troupe
