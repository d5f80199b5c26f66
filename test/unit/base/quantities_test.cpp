#include <catch2/catch.hpp>

#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <limits>
#include <optional>

#include <troupe/base/prng.hpp>
#include <troupe/base/quantities.hpp>

namespace {

using namespace std::chrono_literals;
using troupe::bare_number;

std::optional<std::int64_t> typed_ns(std::string_view text,
                                     bare_number bare = bare_number::refused) {
  const auto duration = troupe::read_duration(text, bare);
  return duration ? std::optional{duration->count()} : std::nullopt;
}

std::optional<std::int64_t> typed_bytes(std::string_view text,
                                        bare_number bare = bare_number::refused) {
  const auto size = troupe::read_size(text, bare);
  return size ? std::optional{*size} : std::nullopt;
}

std::optional<std::int64_t> typed_epoch_ms(std::string_view text) {
  const auto time = troupe::read_time(text);
  return time ? std::optional{time->ms} : std::nullopt;
}

std::uint64_t quantity_seeds() {
  const char* const wanted = std::getenv("TROUPE_SEEDS");
  return wanted == nullptr ? 500 : std::strtoull(wanted, nullptr, 10);
}

TEST_CASE("a duration can have every form that a release accepted", "[quantities]") {
  const std::pair<const char*, std::chrono::nanoseconds> samples[] = {
      {"1.5h", 90min},  {".5s", 500ms}, {"1.s", 1s},       {"+4s", 4s},    {"04s", 4s},
      {"30s1m", 90s},   {"1s1s", 2s},   {"1.5d", 36h},     {"1d12h", 36h}, {"0.1s", 100ms},
      {"0.001ns", 1ns}, {"0.0s", 0s},   {"1m.5s", 60500ms}};
  for (const auto& [text, expected] : samples) {
    INFO(text);
    for (const auto bare : {bare_number::refused, bare_number::whole, bare_number::seconds})
      CHECK(typed_ns(text, bare) == expected.count());
  }
}

TEST_CASE("a bare number has the unit of its option", "[quantities]") {
  CHECK_FALSE(typed_ns("0"));
  CHECK(typed_ns("0", bare_number::only_zero) == 0);
  CHECK_FALSE(typed_ns("7", bare_number::only_zero));
  CHECK(typed_ns("010", bare_number::whole) == 10'000'000);
  CHECK_FALSE(typed_ns("1.5", bare_number::whole));
  CHECK(typed_ns("0.1", bare_number::seconds) == 100'000'000);
  CHECK(typed_ns("1e-05", bare_number::seconds) == 10'000);
  CHECK(typed_ns("1e-30", bare_number::seconds) == 1);
  CHECK_FALSE(typed_ns("1m30", bare_number::seconds));
  CHECK_FALSE(typed_bytes("1024"));
  CHECK(typed_bytes("0x400", bare_number::whole) == 1024);
  CHECK(typed_bytes("1.5KiB", bare_number::whole) == 1536);
  CHECK(typed_bytes("9223372036854775807", bare_number::whole) ==
        std::numeric_limits<std::int64_t>::max());
  CHECK_FALSE(typed_bytes("9223372036854775808", bare_number::whole));
}

TEST_CASE("negative, excessive and malformed quantities are refused", "[quantities]") {
  using namespace std::string_literals;
  for (const auto& text : {""s,
                           "."s,
                           "+"s,
                           "-1"s,
                           "-.5"s,
                           "-1s"s,
                           "1s-1s"s,
                           "-1B"s,
                           "nan"s,
                           "inf"s,
                           "-inf"s,
                           "1e99"s,
                           "1..5s"s,
                           "1,5s"s,
                           "5\0"s,
                           "5s\0"s,
                           "106752d"s,
                           "106751.999d"s,
                           "8388608TiB"s,
                           "9223372036854775807.1ns"s,
                           std::string(1'000'000, '0')}) {
    INFO(text.substr(0, 40));
    for (const auto bare : {bare_number::refused, bare_number::whole, bare_number::seconds})
      CHECK_FALSE(typed_ns(text, bare));
    CHECK_FALSE(typed_bytes(text, bare_number::whole));
  }
}

TEST_CASE("an error shows the text safely, and the accepted form", "[quantities]") {
  const auto message = [](const std::string& text) {
    return troupe::read_duration(text).error().message(text);
  };
  CHECK(message("1.5hours") ==
        R"("1.5hours" is not a duration: there is no unit "hours"; did you mean 1.5h?)");
  CHECK_THAT(message("-4s"), Catch::Contains("it is negative") && Catch::Contains("1h30m"));
  CHECK_THAT(message("\x1b[0m"), Catch::StartsWith("\"?[0m\" is not a duration"));
  CHECK(message(std::string(100'000, '1')).size() < 250);
}

TEST_CASE("random terms add up exactly, or are refused as too large", "[quantities]") {
  const std::pair<const char*, std::uint64_t> units[] = {
      {"us", 1},         {"ms", 1000},         {"s", 1'000'000},
      {"m", 60'000'000}, {"h", 3'600'000'000}, {"d", 86'400'000'000}};
  for (std::uint64_t seed = 0; seed < quantity_seeds(); ++seed) {
    troupe::prng random{seed};
    std::string text;
    std::uint64_t total_ns = 0;
    // Three terms of at most 70,000 days exceed the limit, but not 64 bits.
    for (auto terms = 1 + random.below(3); terms > 0; --terms) {
      const auto& [name, microseconds] = units[random.chance(1, 2) ? 5 : random.below(5)];
      const auto thousandths = random.below(70'000'000);
      text += std::to_string(thousandths / 1000) + "." +
              std::to_string(1000 + thousandths % 1000).substr(1) + name;
      total_ns += thousandths * microseconds;
    }
    INFO("seed " << seed << ": " << text);
    if (total_ns >> 63U == 0)
      CHECK(typed_ns(text) == static_cast<std::int64_t>(total_ns));
    else
      CHECK_FALSE(typed_ns(text));
    const auto quarters = static_cast<std::int64_t>(random.below(1U << 24U));
    CHECK(typed_bytes(std::to_string(quarters / 4) + "." + std::to_string(quarters % 4 * 25) +
                      "TiB") == quarters << 38U);
  }
}

TEST_CASE("a time has a date, a clock time and a zone", "[quantities]") {
  for (const auto* text :
       {"2026-11-22T05:04:09Z", "20261122T050409Z", "2026-11-22T5:4:9Z", "2026-11-22t05:04:09.000z",
        "2026-11-22 07:04:09+02:00", "2026-11-21T23:34:09,000999-0530", "20261122T060409+01"}) {
    INFO(text);
    CHECK(typed_epoch_ms(text) == 1'795'323'849'000);
  }
  CHECK(typed_epoch_ms("1970-01-01T00:00:00.5Z") == 500);
  for (const auto* text :
       {"", "now", "1795323849", "2026-11-22", "2026-11-22T05:04:09", "2026-02-29T00:00:00Z",
        "2026-11-22T24:00:00Z", "2026-11-22T05:04:09.Z", "2026-11-22T05:04:09+24:00",
        "2026-11-22T05:04:09+02:60", "2026-11-22T05:04:09+02:", "2026-11-22T05:04:09Zx"}) {
    INFO(text);
    CHECK_FALSE(typed_epoch_ms(text));
  }
}

TEST_CASE("a random time reads back from any zone", "[quantities]") {
  for (std::uint64_t seed = 0; seed < quantity_seeds(); ++seed) {
    troupe::prng random{seed};
    const auto ms = static_cast<std::int64_t>(random.below(250'000'000'000'000));
    const int offset_minutes = static_cast<int>(random.below(2 * 1439 + 1)) - 1439;
    const std::time_t local = ms / 1000 + offset_minutes * 60;
    std::tm parts{};
    char text[80];
    const auto used = std::strftime(text, 40, "%FT%T", gmtime_r(&local, &parts));
    std::snprintf(text + used, 40, ".%03d%c%02d:%02d", static_cast<int>(ms % 1000),
                  offset_minutes < 0 ? '-' : '+', std::abs(offset_minutes) / 60,
                  std::abs(offset_minutes) % 60);
    INFO("seed " << seed << ": " << text);
    CHECK(typed_epoch_ms(text) == ms);
  }
}

}  // namespace
