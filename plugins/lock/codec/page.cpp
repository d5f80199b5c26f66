#include "codec/page.hpp"

#include <algorithm>
#include <cstdint>
#include <vector>

#include <troupe/base/json_keys.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

namespace locks {

namespace {

/// The kind, the session and the owner have no character that needs an escape.
std::string claim_as_json(const listed_claim& entry, const used_lock& lock, troupe::wall_time now) {
  const auto* const client = entry.ghost ? "ghost" : entry.native ? "native" : "plain";
  return troupe::formatted(
      R"({{"node":{}{},"token":{},"session":"{}","owner":"{}","client":"{}","age_ms":{}}})",
      troupe::json_string(troupe::base_name(entry.node)),
      lock.is_semaphore ? "" : troupe::formatted(R"(,"kind":"{}")", to_string(entry.kind)),
      entry.token.value, to_string(entry.session), entry.owner, client,
      std::max<std::int64_t>(now.ms - entry.since_ms, 0));
}

std::string lock_as_json(const std::string& path, const used_lock& lock, troupe::wall_time now) {
  std::vector<std::string> holders, waiters;
  for (const auto& entry : lock.claims)
    (entry.holds ? holders : waiters).push_back(claim_as_json(entry, lock, now));
  return troupe::formatted(
      R"({{"path":{}{}{},"holders":[{}],"queue":[{}]}})", troupe::json_string(path),
      lock.is_semaphore ? troupe::formatted(R"(,"permits":{})", lock.permits) : "",
      lock.problem.empty() ? "" : R"(,"problem":)" + troupe::json_string(lock.problem),
      troupe::joined(holders, ","), troupe::joined(waiters, ","));
}

std::string cycle_as_json(const std::vector<blocking>& cycle) {
  const auto edge_as_json = [](const blocking& edge) {
    return troupe::formatted(R"({{"lock":{},"waits":{},"for":{}}})", troupe::json_string(edge.path),
                             troupe::json_string(edge.waiter), troupe::json_string(edge.holder));
  };
  return "[" + troupe::joined(cycle, ",", edge_as_json) + "]";
}

}  // namespace

troupe::blob write_page(const survey& seen, const std::string& path) {
  std::vector<std::string> listed;
  for (const auto& [lock_path, lock] : seen.locks)
    if (troupe::is_at_or_below(lock_path, path))
      listed.push_back(lock_as_json(lock_path, lock, seen.now));
  return troupe::blob{troupe::formatted(
      R"({{"locks":[{}],"deadlocks":[{}],"truncated":{}}})", troupe::joined(listed, ","),
      troupe::joined(find_rings(seen, path), ",", cycle_as_json), !seen.complete)};
}

}  // namespace locks
