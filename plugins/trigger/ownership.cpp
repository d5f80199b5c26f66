#include "ownership.hpp"

#include <algorithm>
#include <vector>

#include <nlohmann/json.hpp>

#include <troupe/base/identity_set.hpp>

namespace triggers {
namespace {

std::vector<troupe::identity> caller_of(const sdk::txn& txn) {
  return txn.caller() ? *txn.caller() : std::vector<troupe::identity>{};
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
  const auto user = std::ranges::find(lasting, troupe::user_scheme, &troupe::identity::scheme);
  const auto& [scheme, id] = user != lasting.end() ? *user : lasting.front();
  if (scheme != "digest") return scheme + ":" + id;
  // A password without a colon becomes the whole user name.
  const auto name = id.substr(0, id.find(':'));
  return "digest:" + (troupe::digest_id(name) == id ? "" : name);
}

std::string owner_objection(const sdk::txn& txn, const rule& of) {
  const auto owner = of.identities();
  if (txn.policy().is_revoked(owner)) {
    return of.announces ? "the credentials with which the job was defined are revoked or have "
                          "expired; define the job again"
                        : "the credentials of its owner are revoked or have expired; resume the "
                          "rule as its owner, with valid ones";
  }
  const auto path = governing_znode(txn, of).path();
  if (txn.policy().grants(owner, troupe::grant_write, path)) return {};
  return txn.policy().denial(owner, troupe::grant_write, path);
}

std::string event_objection(const sdk::txn& txn, const rule& of, std::string_view event) {
  if (txn.policy().mode() != troupe::access_mode::on) return {};
  const auto fields = nlohmann::json::parse(event, nullptr, false);
  const auto path = fields.find("path");
  if (path == fields.end() || !path->is_string()) return {};  // A gap has no path.
  const auto& changed = path->get_ref<const std::string&>();
  const auto owner = of.identities();
  if (txn.policy().grants(owner, troupe::grant_read, changed)) return {};
  return txn.policy().denial(owner, troupe::grant_read, changed);
}

}  // namespace triggers
