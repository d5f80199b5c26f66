#include "ownership.hpp"

#include <algorithm>
#include <limits>
#include <memory>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include <troupe/base/client_info.hpp>
#include <troupe/base/delegation.hpp>
#include <troupe/base/identity_set.hpp>
#include <troupe/base/text.hpp>

namespace triggers {
namespace {

sdk::znode delegation_mark(const sdk::txn& txn) { return txn.private_data() / "delegating"; }

bool is_expiring_token(const troupe::access_policy& policy, const troupe::identity& subject) {
  if (subject.scheme != troupe::token_scheme) return false;
  const auto user = policy.users().find(policy.owner_of(subject));
  return user != policy.users().end() &&
         troupe::token_with_id(*user->second, subject.id)->expires != troupe::wall_time{};
}

/// The identities that stay the same when the owner gets a new token or certificate. The address
/// counts only if the owner has no other one.
std::vector<troupe::identity> lasting_identities(const rule& of) {
  auto lasting = of.owner;
  std::erase_if(lasting, [](const auto& subject) {
    return subject.scheme == "ip" || subject.scheme == troupe::token_scheme ||
           subject.scheme == troupe::certificate_scheme;
  });
  return lasting.empty() ? of.owner : lasting;
}

}  // namespace

std::vector<troupe::identity> caller_of(const sdk::txn& txn) {
  return txn.caller() ? *txn.caller() : std::vector<troupe::identity>{};
}

void set_owner(sdk::txn& txn, rule& of, std::vector<troupe::identity> owner) {
  of.owner = std::move(owner);
  of.acting = std::make_shared<const std::vector<troupe::identity>>(of.owner);
  if (!txn.policy().is_revoked(of.acting)) return;
  const auto mark = txn.find(delegation_mark(txn));
  const auto since_ms = mark ? mark->stat.ctime_ms : std::numeric_limits<std::int64_t>::max();
  of.acting = troupe::acting_identities(txn.policy(), of.owner, {since_ms});
}

void begin_delegation(sdk::txn& txn, const rule& of) {
  const auto expires = [&](const auto& subject) {
    return is_expiring_token(txn.policy(), subject);
  };
  if (std::ranges::any_of(of.owner, expires)) txn.ensure(delegation_mark(txn));
}

sdk::znode governing_znode(const sdk::txn& txn, const rule& of) {
  return of.announces ? sdk::znode{of.path} : txn.mount() / of.name;
}

bool is_same_user(const sdk::txn& txn, const rule& of) {
  const auto caller = caller_of(txn);
  const auto has = [&](const auto& subject) { return std::ranges::count(caller, subject) > 0; };
  auto needed = lasting_identities(of);
  if (std::ranges::count(needed, troupe::user_scheme, &troupe::identity::scheme) > 0)
    std::erase_if(needed, [](const auto& own) { return own.scheme != troupe::user_scheme; });
  return std::ranges::all_of(needed, has);
}

bool is_owner(sdk::txn& txn, const rule& of) {
  return std::ranges::count(caller_of(txn), "super", &troupe::identity::scheme) > 0 ||
         txn.policy().is_admin(txn.caller()) || is_same_user(txn, of);
}

std::string owner_name(const rule& of) {
  const auto lasting = lasting_identities(of);
  if (lasting.empty()) return "anonymous";
  if (auto user = troupe::shown_user(of.owner); user.starts_with("user:")) return user;
  const auto& [scheme, id] = lasting.front();
  if (scheme != "digest") return scheme + ":" + id;
  // A password without a colon becomes the whole user name.
  const auto name = id.substr(0, id.find(':'));
  return "digest:" + (troupe::digest_id(name) == id ? "" : name);
}

std::string owner_objection(const sdk::txn& txn, const settings& options, const rule& of) {
  if (txn.policy().is_revoked(of.acting)) {
    return of.announces ? "the credentials that defined the job are revoked or no longer known; "
                          "define or apply the job again"
                        : "the credentials of its owner are revoked or no longer known; define or "
                          "resume the rule as its owner, with valid ones";
  }
  const auto path = governing_znode(txn, of).path();
  if (!txn.policy().grants(of.acting, troupe::grant_write, path))
    return txn.policy().denial(of.acting, troupe::grant_write, path);
  // A receiver that this leader lacks is a failed attempt, which is retried.
  const bool has_receiver = of.kind == action::receiver && options.receivers.contains(of.target);
  return has_receiver ? receiver_objection(txn, options, of) : std::string{};
}

std::string receiver_objection(const sdk::txn& txn, const settings& options, const rule& of) {
  const auto path = (txn.mount() / of.target).path();
  if (options.shares_receiver(of.target) ||
      txn.policy().grants(of.acting, troupe::grant_write, path))
    return {};
  return troupe::formatted("there is no shared receiver {}, and {}", of.target,
                           txn.policy().denial(of.acting, troupe::grant_write, path));
}

std::string event_objection(const sdk::txn& txn, const rule& of, std::string_view event) {
  if (txn.policy().mode() != troupe::access_mode::on) return {};
  const auto fields = nlohmann::json::parse(event, nullptr, false);
  const auto path = fields.find("path");
  if (path == fields.end() || !path->is_string()) return {};  // A gap has no path.
  const auto& changed = path->get_ref<const std::string&>();
  const auto& owner = of.acting;
  if (txn.policy().grants(owner, troupe::grant_read, changed)) return {};
  return txn.policy().denial(owner, troupe::grant_read, changed);
}

}  // namespace triggers
