/// A run in the history as bytes, from level 9.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include <troupe/base/blob.hpp>

#include "core/znodes/run_facts.hpp"

namespace scheduler {

/// Stores the outcome's summary, which it must have, and its tasks.
troupe::blob encode_history_record(const run_outcome& outcome);

enum class history_detail : std::uint8_t { summary, tasks };

/// Returns an outcome without its text, or nothing if the bytes are no such record.
std::optional<run_outcome> decode_history_record(std::string_view bytes, history_detail detail);

}  // namespace scheduler
