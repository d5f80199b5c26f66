#include "actors/gateway/rpc/backup_relay.hpp"

#include <memory>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/base/identity_set.hpp>

#include "actors/gateway/sessions/logins.hpp"

namespace troupe::rpc {
namespace {

constexpr std::size_t max_unanswered_backups = 16;
constexpr const char* backup_needs_leader =
    "this member is starting or has no leader; retry, or use another member";

/// Passes a request to the tree once its sync has succeeded, and fails the request otherwise.
class backup_sync final : public pending_batch {
public:
  backup_sync(handle<role::backup::open> tree, role::backup::open request)
      : tree_(std::move(tree)), request_(std::move(request)) {}
  backup_sync(const backup_sync&) = delete;
  backup_sync& operator=(const backup_sync&) = delete;
  ~backup_sync() override {
    request_.from.send(
        role::backup::reply{request_.token, error_code::not_leader, backup_needs_leader});
  }

  void done(std::unique_ptr<pending_batch>) override {
    const auto* results = std::get_if<std::vector<write_result>>(&result.outcomes.front().what);
    if (results && !results->empty() && results->front().error == error_code::ok)
      tree_.send(std::exchange(request_, {}));
  }

private:
  const handle<role::backup::open> tree_;
  role::backup::open request_;  ///< `from` is empty once the tree has the request.
};

}  // namespace

void backup_relay::start(role::backup::client self, handle<role::backup::open> tree) {
  self_ = std::move(self);
  tree_ = std::move(tree);
}

void backup_relay::stop() {
  for (auto& [token, done] : std::exchange(unanswered_, {}))
    done({token, error_code::not_leader, "the gateway has stopped; retry, or use another member"});
  self_.reset();
  tree_.reset();
}

void backup_relay::open(identities caller, bool is_local_admin, session_id session,
                        std::optional<history_request> history, callback done) {
  const auto* command = history ? "history" : "backup";
  admit(caller, is_local_admin, history,
        audited(audit_protocol::native, command, caller, session, std::move(done)));
}

void backup_relay::on(role::backup::request& message) {
  const auto caller = gateways::http_caller(message.address, message.verified, message.digest,
                                            desk_.access(), limits_.logins, limits_.super_digest)
                          .value_or(identity_set{message.address});
  auto done = audited(audit_protocol::http, "backup", caller.current(), {},
                      [from = message.from, token = message.token](role::backup::reply&& reply) {
                        reply.token = token;
                        from.send(std::move(reply));
                      });
  if (!limits_.logins.admits(caller))
    return done({0, error_code::auth_failed, authentication_required});
  admit(caller.current(), message.is_local_admin, {}, std::move(done));
}

void backup_relay::admit(identities caller, bool is_local_admin,
                         std::optional<history_request> history, callback done) {
  using gateways::admin_access;
  const auto access = desk_.policy().decide(gateways::admin_action::backup, caller, is_local_admin);
  if (access == admin_access::denied)
    return done({0, error_code::no_auth, desk_.policy().denial("a backup", caller)});
  const auto required = gateways::requirement_of(access);
  if (!desk_.serving()) return done({0, error_code::not_leader, backup_needs_leader});
  if (!tree_)
    return done({0, error_code::unimplemented,
                 "this server's tree component lacks the part \"backup\" of its role; use one "
                 "that provides it"});
  if (unanswered_.size() >= max_unanswered_backups)
    return done({0, error_code::throttled, "too many backup requests are waiting; try again"});

  const auto token = next_token_++;
  unanswered_.emplace(token, std::move(done));
  const auto member = desk_.join(api_link, caller, {});
  std::vector<operation> batch(1);
  batch.front().what = write_op{sync_op{"/"}};
  desk_.submit(
      member, std::move(batch),
      std::make_unique<backup_sync>(
          tree_, role::backup::open{self_, token, std::move(caller), required, {}, history}));
  desk_.release(member);  // The desk keeps the member until it has answered.
}

void backup_relay::read(const role::backup::file& file, callback done) {
  const auto token = next_token_++;
  unanswered_.emplace(token, std::move(done));
  file.read_next(self_, token);
}

void backup_relay::on(role::backup::reply& message) {
  const auto entry = unanswered_.extract(message.token);
  if (!entry.empty()) entry.mapped()(std::move(message));
}

backup_service::callback backup_relay::audited(audit_protocol protocol, const char* command,
                                               identities caller, session_id session,
                                               callback done) const {
  if (!limits_.audit) return done;
  return [audit = limits_.audit, protocol, command, caller = std::move(caller), session,
          done = std::move(done)](role::backup::reply&& reply) {
    audit->record({audit_event::admin, protocol, caller, session, command, "/", reply.error});
    done(std::move(reply));
  };
}

}  // namespace troupe::rpc
