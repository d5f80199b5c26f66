#include "actors/gateway/zookeeper/core/sasl_users.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>

namespace troupe::zk {

result<sasl_users> parse_sasl_users(std::string_view text) {
  if (text.size() >= sasl_users_file_limit) return failure{"it must be smaller than 64 KiB"};
  const auto decoded = decode_text(text);
  if (!decoded)
    return failure{formatted("line {}: {}", decoded.error().line, encoding_error::message)};
  text = *decoded;
  sasl_users users;
  for (int number = 1; !text.empty(); ++number) {
    const auto end = std::min(text.find('\n'), text.size());
    const auto line = trim_blanks(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.empty() || line.starts_with('#')) continue;
    const auto invalid = [number](const char* problem) {
      return failure{formatted("line {} {}", number, problem)};
    };
    if (std::ranges::any_of(line, [](unsigned char c) { return c < ' ' && c != '\t'; }))
      return invalid("contains a control character; remove it");
    const auto colon = line.find(':');
    if (colon == std::string_view::npos) return invalid("does not have the form USER:PASSWORD");
    const auto user = trim_blanks(line.substr(0, colon));
    const auto password = trim_blanks(line.substr(colon + 1));
    if (user.empty()) return invalid("has no user name");
    if (password.empty()) return invalid("has no password");
    if (!users.emplace(user, password).second)
      return invalid("repeats an earlier user; list each user once");
  }
  if (users.empty()) return failure{"it names no user"};
  return users;
}

}  // namespace troupe::zk
