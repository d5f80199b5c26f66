#include <troupe/base/client_info.hpp>

#include <algorithm>
#include <array>
#include <functional>

#include <troupe/base/access_policy.hpp>

namespace troupe {
namespace {

constexpr std::size_t max_shown_info_bytes = 100;

}  // namespace

std::string shown_client_name(std::string_view name) {
  std::string shown{name.substr(0, max_shown_info_bytes)};
  std::ranges::replace_if(shown, [](char byte) { return byte < ' ' || byte > '~'; }, '?');
  return shown;
}

std::string digest_user(const std::string& id) {
  const auto colon = id.find(':');
  if (colon == std::string::npos) return {};
  auto user = id.substr(0, colon);
  // The leader names the caller of every write, so it must not compute a SHA-1 each time.
  thread_local std::array<std::string, 64> checked_ids;
  auto& checked = checked_ids[std::hash<std::string>{}(id) % checked_ids.size()];
  if (checked == id) return user;
  // A credential without a colon becomes the user name as a whole.
  if (digest_id(user) == id) return {};
  checked = id;
  return user;
}

std::string shown_user(const std::vector<identity>& caller) {
  // A user that precedes the first login is the user of the address, which other callers share.
  const auto login = std::ranges::find_if(caller, [](const identity& subject) {
    return subject.scheme != "ip" && subject.scheme != user_scheme;
  });
  auto user = std::ranges::find(login, caller.end(), user_scheme, &identity::scheme);
  if (user == caller.end()) user = std::ranges::find(caller, user_scheme, &identity::scheme);
  if (user != caller.end()) return "user:" + user->id;
  for (const auto& subject : caller) {
    const std::string_view scheme = subject.scheme;
    if (scheme == "ip" || scheme == "super" || scheme == "world" || scheme == embedded_scheme ||
        scheme == certificate_scheme)
      continue;
    const auto name = scheme == "digest" ? digest_user(subject.id) : subject.id;
    return subject.scheme + ":" +
           (find_token(name).empty() ? name.substr(0, max_shown_info_bytes) : "");
  }
  return {};
}

}  // namespace troupe
