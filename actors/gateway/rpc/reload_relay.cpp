#include "actors/gateway/rpc/reload_relay.hpp"

#include <utility>

namespace troupe::rpc {

void reload_relay::start(role::reload::actor supervisor, role::reload::asker self) {
  supervisor_ = std::move(supervisor);
  self_ = std::move(self);
}

void reload_relay::stop() {
  open_.clear();
  supervisor_.reset();
  self_.reset();
}

void reload_relay::authorize(const identities& caller, bool is_local_admin, bool dry_run,
                             std::function<void(bool)> decided) {
  admin_.authorize(gateways::admin_action::reload, caller, is_local_admin,
                   [this, caller, dry_run, decided = std::move(decided)](bool granted) {
                     if (limits_.audit) {
                       limits_.audit->admin(audit_protocol::native, caller, {},
                                            dry_run ? "reload_dry_run" : "reload", "", granted);
                     }
                     decided(granted);
                   });
}

void reload_relay::reload(bool dry_run, completion done) {
  open_[next_token_] = std::move(done);
  supervisor_.send(role::reload::request{self_, next_token_++, dry_run});
}

void reload_relay::on(role::reload::finished& message) {
  if (const auto request = open_.extract(message.token))
    request.mapped()(std::move(message.report));
}

}  // namespace troupe::rpc
