#include "actors/tree/core/deciding/access_run.hpp"

#include <optional>
#include <string>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "actors/tree/core/policy/changes.hpp"
#include "actors/tree/core/policy/document.hpp"
#include "actors/tree/core/policy/queries.hpp"
#include "actors/tree/core/policy/quota_report.hpp"
#include "actors/tree/core/policy/records.hpp"

namespace troupe::tree {
namespace {

error_code draft_record(const check_context& in, const record_change& change,
                        std::vector<txn_change>& into) {
  const auto& writer = is_at_or_below(change.path, access_path) ? policy_writer() : server_itself();
  const check_context as_writer{in.committed, in.options, in.pending, {}, writer};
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

/// Sets the quota on `subject`, or removes it with the parents that only it needed.
error_code draft_quota(const check_context& in, const std::string& subject,
                       const std::optional<quota_limits>& limits, std::vector<txn_change>& into) {
  const auto place = std::string{quota_root} + subject;
  const auto limits_path = place + '/' + std::string{quota_limits_name};
  const auto stats_path = place + '/' + std::string{quota_stats_name};
  auto error = error_code::ok;
  const auto write = [&](std::string_view path, std::optional<std::string> data) {
    if (error == error_code::ok)
      error = draft_record(in, {std::string{path}, std::move(data)}, into);
  };
  if (!limits) {
    for (const auto& path : {limits_path, stats_path})
      if (in.pending.exists(path)) write(path, std::nullopt);
    for (std::string_view path = place; path != quota_root; path = parent_path(path))
      if (const auto view = in.pending.look(path); view.exists && view.num_children == 0)
        write(path, std::nullopt);
    return error;
  }
  for (auto end = quota_root.size(); end != place.npos;) {
    end = place.find('/', end + 1);
    if (const auto path = place.substr(0, end); !in.pending.exists(path)) write(path, "");
  }
  write(limits_path, to_text(*limits));
  if (!in.pending.exists(stats_path)) write(stats_path, "");
  return error;
}

document_scope scope_of(const check_context& in) {
  return {in.pending.access().policy(), in.committed.quotas(), in.committed.mounts(),
          in.options.enforce_quota,     in.options.max_bytes,  &in.committed};
}

/// For the actions `plan` and `apply`.
write_result draft_document(const check_context& in, const access_op& op,
                            std::vector<txn_change>& into) {
  auto plan = plan_document(scope_of(in), op.document, in.who);
  if (op.is_query()) return {error_code::ok, std::move(plan.answer), {}};
  // A repetition of an `apply` that has committed finds nothing to do.
  if (!plan.id.empty() && plan.records.empty() && plan.quotas.empty()) return {};
  if (plan.id.empty() || plan.id != op.token) {
    return {error_code::bad_version,
            "the users, roles or quotas have changed meanwhile, so nothing was applied; run the "
            "command again",
            {}};
  }
  auto error = in.pending.exists(access_path) ? error_code::ok : draft_first_records(in, into);
  for (const auto& record : plan.records)
    if (error == error_code::ok) error = draft_record(in, record, into);
  for (const auto& [subject, limits] : plan.quotas)
    if (error == error_code::ok) error = draft_quota(in, subject, limits, into);
  if (error == error_code::ok) return {};
  const bool is_too_much = error == error_code::limit_exceeded || error == error_code::throttled;
  return {is_too_much ? error_code::bad_arguments : error,
          is_too_much
              ? "nothing was applied: one transaction cannot hold so many changes, or count "
                "so many znodes for new quotas; apply the file in parts"
              : "nothing was applied: the leader cannot store the changes below /zookeeper",
          {}};
}

std::string not_admin_reason(const access_policy& policy, const identities& caller) {
  return formatted("{} is not an administrator: that needs the grant admin on /, or an identity "
                   "from the option admins of gateway.http on the leader{}",
                   policy.describe(caller),
                   policy.requires_admin()
                       ? ""
                       : "; while that option is unset, root, the server's user and "
                         "the users in node.local_admins are also accepted at a "
                         "loopback address, if they have all permissions on /");
}

}  // namespace

write_result draft_access(const check_context& in, const access_op& op, feature_level level,
                          std::vector<txn_change>& into) {
  if (in.session && !in.pending.is_open(in.session)) return {error_code::session_expired, {}, {}};
  if (op.what == access_op::action::list_quotas) return report_quotas(in, op.path, level);
  const auto& access = in.pending.access();
  if (!access.admits(op.required, *in.pending.look("/").acl, in.who)) {
    if (auto answer = answer_own_query(in.pending, op, in.who)) return *std::move(answer);
    return {error_code::no_auth, not_admin_reason(access.policy(), in.who), {}};
  }
  if (op.what == access_op::action::export_document)
    return {error_code::ok, export_document(scope_of(in)), {}};
  const bool has_document =
      op.what == access_op::action::plan || op.what == access_op::action::apply;
  if (op.is_query() && !has_document) return answer_query(in.pending, op);

  const auto top = in.pending.look(access_path);
  if (top.exists && !is_policy_acl(*top.acl)) {
    return {error_code::node_exists,
            "a client has created the znode /zookeeper/access, where Troupe stores users and "
            "roles; move its data elsewhere, then delete the znode",
            {}};
  }
  if (has_document) return draft_document(in, op, into);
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
