#include "runtime/sdk/audit/request_outline.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>
#include <variant>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/delegation.hpp>
#include <troupe/base/membership.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

namespace troupe::sdk::audit {
namespace {

constexpr std::size_t max_path_bytes = 4096;

const char* action_name(access_op::action what) {
  static constexpr std::array names{
      "access_status", "list_users",   "list_roles",        "explain",
      "add_user",      "remove_user",  "remove_identities", "assign_role",
      "unassign_role", "create_token", "revoke_token",      "grant",
      "revoke",        "remove_role",  "set_access_mode",   "export_access",
      "plan_access",   "apply_access", "list_quotas"};
  return names.at(static_cast<std::size_t>(what));
}

/// Returns a text such as "role=billing permissions=read path=/shop", without any hash or token.
std::string arguments_of(const access_op& op) {
  std::string text;
  const auto add = [&text](const char* name, std::string_view value) {
    if (!find_token(value).empty()) value = "(a token)";
    if (!value.empty()) text.append(text.empty() ? "" : " ").append(name).append("=").append(value);
  };
  add("user", op.user);
  add("role", op.role);
  for (const auto& [scheme, id] : op.subjects)
    add("identity", scheme == "digest" ? scheme : std::string{scheme}.append(":").append(id));
  add("permissions", grant_permissions_text(op.permissions));
  add("path", op.path);
  const auto* const id_name = op.what == access_op::action::apply ? "plan" : "token";
  if (find_token(op.token).empty()) add(id_name, token_id(op.token));
  if (op.token.ends_with(keep_rules_suffix)) add("keep_rules", "true");
  if (op.what == access_op::action::set_mode) add("mode", to_string(op.mode));
  if (op.what != access_op::action::apply) return text;
  constexpr std::string_view digest = " identity digest";
  for (const auto line : split(utf8_prefix(op.document, max_path_bytes), "\n")) {
    const auto found = line.find(digest);
    add("statement", found == line.npos ? line : line.substr(0, found + digest.size()));
  }
  return text;
}

/// Appends the steps of an operation to an outline.
struct outliner {
  request_outline& steps;

  void operator()(const create_op& op) { change("create", op.path); }
  void operator()(const create_if_absent_op& op) { change("create_if_absent", op.node.path); }
  void operator()(const create_with_parents_op& op) { change("create", op.node.path); }
  void operator()(const delete_op& op) { change("delete", op.path); }
  void operator()(const delete_tree_op& op) { change("delete_tree", op.path); }
  void operator()(const set_data_op& op) {
    const auto request = to_member_request(op);
    if (!request) return change("set_data", op.path);
    if (request->what == member_request::kind::list) return read("list_members", op.path);
    change(request->what == member_request::kind::transfer ? "transfer_leader" : "reconfig",
           op.path);
  }
  void operator()(const add_op& op) { change("add", op.path); }
  void operator()(const close_session_op&) { change("close_session", ""); }
  void operator()(const set_acl_op& op) {
    steps.push_back({audit_event::acl_change, "set_acl", bounded_path(op.path), op.acl});
  }
  void operator()(const revert_op& op) {
    steps.push_back(
        {audit_event::admin, op.steps.empty() ? "begin_undo" : "undo", bounded_path(op.path)});
  }
  void operator()(const access_op& op) {
    steps.push_back({op.is_query() ? audit_event::read : audit_event::admin, action_name(op.what),
                     bounded_path(arguments_of(op))});
    steps.back().reads_policy = op.is_query() && op.what != access_op::action::list_quotas;
  }
  void operator()(const check_op& op) { read("check", op.path); }
  void operator()(const check_absent_op& op) { read("check_absent", op.path); }
  void operator()(const guard_op& op) { read("guard", op.path); }
  void operator()(const script_step& op) { std::visit(*this, op.what); }
  void operator()(const script_op& op) { std::ranges::for_each(op.steps, *this); }
  void operator()(const multi_op& op) {
    for (const auto& item : op.items)
      std::visit(*this, item);
  }
  void operator()(const choose_op& op) {
    request_outline conditions;
    std::ranges::for_each(op.when, outliner{conditions});
    read("choose", conditions.empty() ? "" : conditions.front().path);
    std::ranges::for_each(op.then, outliner{steps.back().then});
    std::ranges::for_each(op.otherwise, outliner{steps.back().otherwise});
  }
  void operator()(const create_session_op&) {}
  void operator()(const sync_op&) {}
  void operator()(const decide_op&) {}

  void operator()(const exists_op& op) { read("exists", op.path); }
  void operator()(const get_data_op& op) { read("get_data", op.path); }
  void operator()(const get_acl_op& op) { read("get_acl", op.path); }
  void operator()(const get_children_op& op) { read("get_children", op.path); }
  void operator()(const get_all_children_number_op& op) { read("count_descendants", op.path); }
  void operator()(const add_watch_op& op) { read("add_watch", op.path); }
  void operator()(const multi_read_op& op) {
    for (const auto& item : op.items)
      std::visit(*this, item);
  }
  // No ACL applies to these.
  void operator()(const get_ephemerals_op&) {}
  void operator()(const set_watches_op&) {}
  void operator()(const check_watches_op&) {}
  void operator()(const remove_watches_op&) {}
  void operator()(const list_sessions_op&) {}

  void read(const char* operation, std::string_view path) {
    steps.push_back({audit_event::read, operation, bounded_path(path)});
  }
  void change(const char* operation, std::string_view path) {
    const auto event = is_at_or_below(path, "/zookeeper") ? audit_event::admin : audit_event::write;
    steps.push_back({event, operation, bounded_path(path)});
  }
};

audit_record record_of(const step& source, error_code error, audit_record record) {
  record.event = source.event;
  record.operation = source.operation;
  record.path = source.path;
  record.new_acl = source.new_acl;
  record.error = error;
  return record;
}

/// Consumes one result for each executed step. Returns the failed step, whose result then stays at
/// the front of `results`, or null.
const step* describe_steps(const request_outline& steps, std::span<const write_result>& results,
                           const audit_record& common, std::vector<audit_record>& records) {
  for (const auto& current : steps) {
    if (results.empty()) break;
    const auto& result = results.front();
    if (result.error != error_code::ok) return &current;
    results = results.subspan(1);
    if (current.event != audit_event::read) {
      records.push_back(record_of(current, error_code::ok, common));
      // Only the result has the name of a sequential znode.
      if (!result.path.empty() && current.path != config_path)
        records.back().path = bounded_path(result.path);
    }
    // The HTTP gateway records its routes itself.
    if (current.reads_policy && common.protocol != audit_protocol::http)
      records.emplace_back(record_of(current, error_code::ok, common)).event = audit_event::admin;
    const auto& branch = result.number != 0 ? current.then : current.otherwise;
    if (const auto* failed = describe_steps(branch, results, common, records)) return failed;
  }
  return nullptr;
}

}  // namespace

std::string bounded_path(std::string_view path) {
  if (path.size() <= max_path_bytes) return std::string{path};
  return std::string{path.substr(0, max_path_bytes)} + "...";
}

request_outline outline_of(const write_op& op) {
  request_outline steps;
  std::visit(outliner{steps}, op);
  return steps;
}

request_outline outline_of(const read_op& op) {
  request_outline steps;
  std::visit(outliner{steps}, op);
  return steps;
}

void describe_write(const request_outline& outline, std::span<const write_result> results,
                    const audit_record& common, std::vector<audit_record>& records) {
  const auto size_before = records.size();
  const auto* const failed = describe_steps(outline, results, common, records);
  if (!failed) return;
  records.resize(size_before);  // The earlier steps were rolled back.
  auto& record = records.emplace_back(record_of(*failed, results.front().error, common));
  record.reason = denial_of(results.front());
  if (record.event == audit_event::read) record.event = audit_event::write;
}

void describe_abandoned_write(const request_outline& outline, const audit_record& common,
                              std::vector<audit_record>& records) {
  for (const auto& current : outline) {
    if (current.event != audit_event::read)
      records.push_back(record_of(current, error_code::operation_timeout, common));
    describe_abandoned_write(current.then, common, records);
    describe_abandoned_write(current.otherwise, common, records);
  }
}

void describe_read(const request_outline& outline, const read_result& result,
                   const audit_record& common, std::vector<audit_record>& records) {
  for (std::size_t i = 0; i < outline.size(); ++i) {
    const auto& item = i < result.items.size() ? result.items[i] : result;
    if (!is_denial(item.error)) continue;
    records.emplace_back(record_of(outline[i], item.error, common)).reason = denial_of(item);
  }
}

}  // namespace troupe::sdk::audit
