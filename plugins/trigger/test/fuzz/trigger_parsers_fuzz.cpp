/// The input is a file of secrets or headers, a URL, an event, a task's output, a ledger and the
/// body of a 429. It is also a pattern, a line break and a path; a pattern's prefix must itself be
/// a pattern that matches it.
#include <algorithm>
#include <cstdint>
#include <cstdlib>

#include "core/discord_limit.hpp"
#include "core/finding_ledger.hpp"
#include "core/path_pattern.hpp"
#include "test/receiver_properties.hpp"
#include "test/secret_property.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  const std::string_view input{reinterpret_cast<const char*>(bytes), size};
  if (!triggers::test::uses_every_secret(input)) std::abort();
  const std::string text{input};
  if (!triggers::test::stays_text_in_chats(text) || !triggers::test::keeps_requests_safe(text))
    std::abort();
  static_cast<void>(format_event(triggers::body_format::teams, text));
  static_cast<void>(triggers::finding_ledger::decode(text).advance(triggers::finding_sightings{0}));
  const auto wait = discord_wait(triggers::body_format::discord, "/api/webhooks/1/a", input);
  if (wait && (wait->count() < 1'000 || wait->count() > 3'600'000)) std::abort();
  const auto line_end = std::min(input.find('\n'), size);
  const auto pattern = triggers::path_pattern::parse(input.substr(0, line_end));
  if (!pattern) return 0;
  static_cast<void>(pattern->matches(input.substr(std::min(line_end + 1, size))));
  if (!triggers::path_pattern::parse(pattern->prefix())->matches(pattern->prefix())) std::abort();
  return 0;
}
