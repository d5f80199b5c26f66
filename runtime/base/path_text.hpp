/// Tells the name of a missing file from a secret that was pasted in its place.
#pragma once

#include <string_view>

namespace troupe {

/// Whether `text` begins as a path does, or ends in a short extension such as `.key`.
constexpr bool looks_like_path(std::string_view text) noexcept {
  constexpr std::size_t max_extension = 6;
  for (const std::string_view start : {"/", "./", "../", "~/"})
    if (text.starts_with(start)) return true;
  const auto dot = text.find_last_not_of("abcdefghijklmnopqrstuvwxyz");
  return dot != std::string_view::npos && text[dot] == '.' && dot + 1 < text.size() &&
         text.size() - dot - 1 <= max_extension;
}

}  // namespace troupe
