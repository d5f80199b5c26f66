#include "actors/gateway/sessions/local_peer.hpp"

#include <troupe/base/text.hpp>

namespace troupe::gateways {

bool is_loopback_address(std::string_view address) noexcept {
  return address.starts_with("127.") || address == "::1" || address == "0:0:0:0:0:0:0:1";
}

bool local_peer::is_admin(const local_admins* listed) const {
  if (!owner_.ok()) return false;
  const auto user = *owner_;
  return user && (*user == 0 || *user == sdk::own_user_id() ||
                  (listed != nullptr && listed->contains(*user)));
}

std::string local_peer::describe() const {
  if (!owner_.ok()) return owner_.error().message;
  const auto user = *owner_;
  return user ? formatted("this socket belongs to user id {}", *user)
              : "this socket is already closed";
}

}  // namespace troupe::gateways
