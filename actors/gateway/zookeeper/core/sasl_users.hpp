/// The file of DIGEST-MD5 users.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include <troupe/base/result.hpp>

namespace troupe::zk {

/// A users file must be smaller than this, which is as much as `troupe check` reads.
inline constexpr std::size_t sasl_users_file_limit = 64 * 1024;

/// Passwords by user name. Neither is empty.
using sasl_users = std::map<std::string, std::string, std::less<>>;

/// Parses lines of `USER:PASSWORD`, blank lines and lines that begin with `#`. White space around
/// both parts is ignored. An error names the line, but none of its contents.
result<sasl_users> parse_sasl_users(std::string_view text);

}  // namespace troupe::zk
