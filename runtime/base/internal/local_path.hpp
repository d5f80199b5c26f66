/// Tells a URL from a local path, for command lines and deployment files.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <troupe/base/text.hpp>

namespace troupe::internal {

struct url_problem {
  std::string reason;
  std::string hint;
};

/// Explains why `SCHEME://...` is not a local path; returns nothing for any other text. The system
/// would take such a URL for a path below the directory `SCHEME:`.
[[nodiscard]] inline std::optional<url_problem> url_in_place_of_path(std::string_view path) {
  // RFC 3986, section 3.1.
  constexpr std::string_view scheme_characters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+-.";
  constexpr auto letters = scheme_characters.substr(0, scheme_characters.find('0'));
  const auto scheme = path.substr(0, path.find_first_not_of(scheme_characters));
  if (scheme.find_first_of(letters) != 0 || !path.substr(scheme.size()).starts_with("://"))
    return std::nullopt;
  // The rest of a URL can hold a password or a signature, so the reason leaves it out.
  return url_problem{formatted("{}://... is a URL, but this must be a local path", scheme),
                     scheme == "file" ? "leave out file://"
                                      : "name a path on this machine, and copy the data from or "
                                        "to the URL with another tool"};
}

}  // namespace troupe::internal
