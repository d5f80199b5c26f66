#include <troupe/base/retry.hpp>

#include <functional>
#include <string>

#include <troupe/base/access_policy.hpp>

namespace troupe {

retry_key make_retry_key(retry_scope scope, session_id session, const identities& caller,
                         std::uint64_t id) {
  if (scope == retry_scope::session) return {scope, session.value, id};
  std::uint64_t address = 0, credentials = 0, users = 0;
  if (caller) {
    for (const auto& subject : *caller) {
      if (subject.scheme == user_scheme)
        users += std::hash<std::string>{}("user:" + subject.id);
      else if (subject.scheme != certificate_scheme)
        (subject.scheme == "ip" ? address : credentials) += std::hash<std::string>{}(subject.id);
    }
  }
  if (users != 0) return {scope, users, id};  // A retry may come with the user's next token.
  return {scope, credentials != 0 ? credentials : address, id};
}

}  // namespace troupe
