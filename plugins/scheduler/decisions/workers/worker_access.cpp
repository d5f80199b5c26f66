#include "decisions/workers/worker_access.hpp"

#include <optional>
#include <utility>
#include <vector>

namespace scheduler {
namespace {

/// Looks the users up in the current policy, so a revocation holds from the next assignment on.
troupe::caller_grants grants_of(const troupe::access_policy& policy, const holding_record& login) {
  troupe::caller_grants found{login.is_unrestricted};
  for (const auto& name : login.users) {
    const auto user = policy.users().find(name);
    if (user == policy.users().end()) continue;
    for (const auto& role_name : user->second->roles)
      if (const auto role = policy.roles().find(role_name); role != policy.roles().end())
        found.roles.push_back(role->second.get());
  }
  return found;
}

/// Returns nothing if the grants cover all jobs.
std::optional<std::vector<std::string>> readable_jobs(const troupe::caller_grants& grants,
                                                      const layout& paths) {
  const auto prefix = paths.folder("jobs") + "/";
  if (grants.allow(troupe::grant_read, prefix)) return std::nullopt;
  std::vector<std::string> patterns;
  for (const auto* const role : grants.roles)
    for (const auto& grant : role->grants)
      if (grant.gives(troupe::grant_read) && grant.path.starts_with(prefix))
        patterns.push_back(grant.path.substr(prefix.size()));
  return patterns;
}

}  // namespace

void store_login(book& with, troupe::session_id session, holding_record& holding) {
  const auto caller = with.common().logins->find(session);
  if (!caller && holding.session == session.value) return;
  const auto& policy = with.tree().policy();
  holding.users = policy.users_of(caller);
  holding.is_unrestricted = policy.grants_of(caller).is_unrestricted;
}

std::shared_ptr<const job_filter> filter_of(book& with, const std::string& worker,
                                            troupe::session_id session,
                                            const worker_record& settings) {
  job_filter filter{settings.jobs};
  const auto& policy = with.tree().policy();
  if (policy.mode() == troupe::access_mode::on) {
    holding_record unknown;
    auto* const stored = with.holding(worker);
    auto& login = stored != nullptr && stored->session == session.value ? *stored : unknown;
    store_login(with, session, login);
    const auto grants = grants_of(policy, login);
    filter.granted = grants.allow(troupe::grant_write, with.paths().worker(worker))
                         ? readable_jobs(grants, with.paths())
                         : std::vector<std::string>{};
  }
  if (filter.named.empty() && !filter.granted) return nullptr;
  return std::make_shared<const job_filter>(std::move(filter));
}

bool is_there(book& with, const std::string& worker) {
  const auto facts = with.tree().node(with.paths().worker(worker));
  return facts && facts->stat.ephemeral_owner && with.tree().is_open(facts->stat.ephemeral_owner);
}

}  // namespace scheduler
