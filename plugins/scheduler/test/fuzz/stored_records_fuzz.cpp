#include <troupe/base/check.hpp>

#include "codec/history_codec.hpp"
#include "codec/index_entries.hpp"
#include "targets.hpp"

void scheduler_tests::fuzz_stored_records(std::string_view input) {
  using namespace scheduler;
  index_entries entries, rebuilt;
  const bool is_chunk = decode(input, entries);
  TROUPE_CHECK(is_chunk ? entries.bytes() == input : entries.empty(),
               "a chunk keeps all of its bytes, or none");
  for (std::size_t position = 0; position < entries.size(); ++position) {
    const auto [key, value] = entries.at(position);
    TROUPE_CHECK(entries.find(key) == position, "each key of a chunk is found");
    rebuilt.set(key, value);
  }
  TROUPE_CHECK(rebuilt == entries, "a chunk survives being written again");

  const auto summary = decode_history_record(input, history_detail::summary);
  const auto outcome = decode_history_record(input, history_detail::tasks);
  if (!outcome) return;
  TROUPE_CHECK(summary.has_value(), "a valid history record has a valid summary");
  const auto written = encode_history_record(*outcome);
  // A short input can announce so many empty tasks that their full form is too large to read.
  constexpr std::size_t max_checked_bytes = 64 << 10;
  if (written.view().size() > max_checked_bytes) return;
  const auto again = decode_history_record(written.view(), history_detail::tasks);
  TROUPE_CHECK(again && encode_history_record(*again).view() == written.view(),
               "a history record survives being written again");
}
