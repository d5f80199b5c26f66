/// How far a worker may change a task's result when it masks secrets.
#pragma once

#include <cstdint>
#include <string_view>

namespace scheduler {

/// The extent of a change, or the largest extent that is allowed. Later values include earlier
/// ones.
enum class masking : std::uint8_t {
  none,
  words,  ///< Whole words, in lines that have other words too.
  any,    ///< Also a part of a word, or a whole line.
};

constexpr const char* masking_name(masking extent) {
  if (extent == masking::none) return "none";
  return extent == masking::words ? "words" : "any";
}

constexpr masking masking_named(std::string_view name) {
  if (name == "none") return masking::none;
  return name == "words" ? masking::words : masking::any;
}

}  // namespace scheduler
