/// The gateways that get the access policy from this one.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include <troupe/roles/access.hpp>

namespace troupe::gateways {

class policy_followers {
public:
  void add(const role::access::follow& request) {
    followers_.insert_or_assign(request.component, request.to);
    request.to.send(current_);
  }
  /// Call it before the replies of the same tree output are passed on.
  void publish(std::shared_ptr<const access_policy> policy) {
    current_.policy = std::move(policy);
    send_to_all();
  }
  void publish(login_policy logins, std::string super_digest) {
    current_.logins = std::move(logins);
    current_.super_digest = std::move(super_digest);
    send_to_all();
  }
  /// Call it when the gateway exits, because the handles point backwards.
  void clear() { followers_.clear(); }

  /// Returns the callback for `session_core::sync` that answers the request.
  static auto answer_to(const role::access::sync& request) {
    return [request](bool succeeded) {
      request.to.send(role::access::synced{request.number, succeeded});
    };
  }

private:
  void send_to_all() const {
    for (const auto& [component, follower] : followers_)
      follower.send(current_);
  }

  role::access::changed current_;
  std::map<std::uint32_t, role::access::follower> followers_;
};

}  // namespace troupe::gateways
