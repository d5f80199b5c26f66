#include "methods/call_context.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/client_info.hpp>

namespace scheduler {

/// The user of `world:anyone` counts only for a caller that has no user of its own.
std::string calling_user(call_context& in) {
  const auto users = in.with.tree().policy().users_of(in.call.who);
  const auto shown = in.call.who ? troupe::shown_user(*in.call.who) : std::string{};
  const auto shared = in.with.tree().policy().owner_of({"world", "anyone"});
  const auto best = std::ranges::min_element(users, {}, [&](const std::string& user) {
    return std::pair{shown != "user:" + user, user == shared};
  });
  return best == users.end() ? std::string{} : *best;
}

}  // namespace scheduler
