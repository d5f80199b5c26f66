#include "actors/tree/core/deciding/access_run.hpp"

#include <string>
#include <utility>

#include <troupe/base/check.hpp>

#include "actors/tree/core/policy/changes.hpp"
#include "actors/tree/core/policy/queries.hpp"
#include "actors/tree/core/policy/quota_report.hpp"
#include "actors/tree/core/policy/records.hpp"

namespace troupe::tree {
namespace {

error_code draft_record(const check_context& in, const record_change& change,
                        std::vector<txn_change>& into) {
  const check_context as_writer{in.committed, in.options, in.pending, {}, policy_writer()};
  const auto run = [&](auto op) { return check_and_draft(as_writer, op, into); };
  if (!change.data) return run(delete_op{change.path});
  const blob data{std::string_view{*change.data}};
  const auto stored = in.pending.facts(change.path, in.committed.find(change.path));
  if (!stored) return run(create_op{change.path, data, {}});
  return stored->data.view() == data.view() ? error_code::ok : run(set_data_op{change.path, data});
}

/// Creates the znodes that every policy has. `users` and `roles` keep `access_path` from deletion.
error_code draft_first_records(const check_context& in, std::vector<txn_change>& into) {
  auto error = draft_record(in, {std::string{access_path}, to_record(access_mode::off)}, into);
  for (const auto parent : {users_path, roles_path})
    if (error == error_code::ok) error = draft_record(in, {std::string{parent}, ""}, into);
  return error;
}

std::string not_admin_reason(const access_policy& policy, const identities& caller) {
  return policy.describe(caller) +
         " is not an administrator: that needs the grant admin on /, or an identity from the "
         "option admins of gateway.http on the leader" +
         (policy.requires_admin() ? ""
                                  : "; while that option is unset, a loopback client with all "
                                    "permissions on / is also accepted");
}

}  // namespace

write_result draft_access(const check_context& in, const access_op& op, const level_status& levels,
                          std::vector<txn_change>& into) {
  if (in.session && !in.pending.is_open(in.session)) return {error_code::session_expired, {}, {}};
  if (op.what == access_op::action::list_quotas) return report_quotas(in, op.path, levels.level);
  const auto& access = in.pending.access();
  if (!access.admits(op.required, *in.pending.look("/").acl, in.who))
    return {error_code::no_auth, not_admin_reason(access.policy(), in.who), {}};
  if (op.is_query()) return answer_query(in.pending, op);

  const auto top = in.pending.look(access_path);
  if (top.exists && !is_policy_acl(*top.acl)) {
    return {error_code::node_exists,
            "a client has created the znode /zookeeper/access, where Troupe stores users and "
            "roles; move its data elsewhere, then delete the znode",
            {}};
  }
  if (levels.level < feature_level::v0_3 && !is_withdrawal(op)) {
    return {error_code::unimplemented,
            level_refusal("access control", feature_level::v0_3, levels),
            {}};
  }
  const auto change = plan_change(access.policy(), op, in.who, in.pending.draft_time());
  if (!change) return change.error();
  if (!top.exists && is_withdrawal(op)) return {};
  auto error = top.exists ? error_code::ok : draft_first_records(in, into);
  if (error == error_code::ok) error = draft_record(in, *change, into);
  if (error == error_code::ok) return {};
  return {error,
          "the leader cannot store the change below /zookeeper; retry, and report a bug if the "
          "error persists",
          {}};
}

void draft_initial_policy(const check_context& in, std::vector<txn_change>& into) {
  auto error = draft_first_records(in, into);
  if (error == error_code::ok)
    error = draft_record(in, {std::string{access_path}, to_record(access_mode::on)}, into);
  TROUPE_CHECK(error == error_code::ok, "the policy's writer may create the policy's znodes");
}

}  // namespace troupe::tree
