#include <troupe/base/retry.hpp>

#include <functional>
#include <string>

namespace troupe {

retry_key make_retry_key(retry_scope scope, session_id session, const identities& caller,
                         std::uint64_t id) {
  if (scope == retry_scope::session) return {scope, session.value, id};
  std::uint64_t address = 0, credentials = 0;
  if (caller) {
    for (const auto& subject : *caller)
      (subject.scheme == "ip" ? address : credentials) += std::hash<std::string>{}(subject.id);
  }
  return {scope, credentials != 0 ? credentials : address, id};
}

}  // namespace troupe
