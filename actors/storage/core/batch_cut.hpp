/// Version 2 of the file `cut`, for a log that is to end inside a packed record.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "actors/storage/core/history.hpp"
#include "actors/storage/core/log_format.hpp"

namespace troupe::storage {

/// The note carries the record that takes the old one's place, because a crash during the overwrite
/// would otherwise destroy the transactions that stay.
struct batch_cut {
  position at;              ///< Where the old record starts.
  history_point last;       ///< The new end of the history.
  std::string replacement;  ///< A complete packed record that ends with `last`.
};

std::string encode(const batch_cut& cut);
/// Returns nothing if `bytes` are not a valid note of this version.
std::optional<batch_cut> decode_batch_cut(std::string_view bytes);

}  // namespace troupe::storage
