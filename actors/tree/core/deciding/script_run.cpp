#include "actors/tree/core/deciding/script_run.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "runtime/base/internal/overloaded.hpp"

namespace troupe::tree {
namespace {

using internal::overloaded;

/// The number that the data is; nothing if it is none.
std::optional<std::int64_t> number_in(std::string_view data) {
  if (data.empty()) return 0;
  return parse_number<std::int64_t>(data);
}

/// Whether the znode may be a lock that its first holder has left. The lock recipe creates a lock
/// as a container without data, below its mount, and in one transaction with the first holder's
/// znode, so the lock's czxid is that holder's token. Current children and later data prove
/// nothing, because clients can add both to a lock.
bool may_be_released_lock(std::string_view path, const tree_view::node_facts& node) {
  if (node.kind != node_kind::container || parent_path(path) == "/") return false;
  const bool created_with_data = node.stat.version == 0 && !node.data.view().empty();
  const bool lost_child = node.stat.cversion != node.stat.num_children;
  return lost_child && !created_with_data;
}

/// Whether the znode may be a semaphore. The lock recipe creates one in the transaction that grants
/// the first permits, and then sets its data to their number. Only the recipe can tell whether
/// those permits are still held.
bool may_be_semaphore(std::string_view path, const tree_view::node_facts& node) {
  if (node.kind != node_kind::persistent || parent_path(path) == "/") return false;
  const auto data = node.data.view();
  return node.stat.version > 0 && node.stat.cversion > 0 && !data.empty() &&
         data.find_first_not_of("0123456789") == std::string_view::npos;
}

/// The path of what a step is about; empty if it is about more than one.
std::string path_in(const script_step& one) {
  return std::visit(overloaded{[](const choose_op&) { return std::string{}; },
                               [](const create_if_absent_op& op) { return op.node.path; },
                               [](const create_with_parents_op& op) { return op.node.path; },
                               [](const auto& op) { return op.path; }},
                    one.what);
}

/// The step with which `choice` sets a znode if `condition` finds that it exists, or null.
const set_data_op* guarded_set(const script_step& condition, const choose_op& choice) {
  const auto* absent = std::get_if<check_absent_op>(&condition.what);
  if (!absent || choice.otherwise.empty()) return nullptr;
  const auto* set = std::get_if<set_data_op>(&choice.otherwise.front().what);
  return set && set->path == absent->path ? set : nullptr;
}

}  // namespace

error_code script_run::run(script_op& script) {
  try {
    return run(script.steps, 0);
  } catch (const decision_over_budget&) {
    // Of the step in which it happened nobody knows more.
    results_.push_back({error_code::limit_exceeded,
                        {},
                        {},
                        static_cast<std::int64_t>(in_.options.decision_accesses)});
    return error_code::limit_exceeded;
  }
}

bool script_run::changes_something() const {
  return std::any_of(
      into_.begin() + static_cast<std::ptrdiff_t>(before_), into_.end(),
      [](const txn_change& one) { return !std::holds_alternative<change::checked>(one); });
}

error_code script_run::run(std::vector<script_step>& steps, std::size_t depth) {
  for (auto& one : steps) {
    view_.spend(1);
    refused_ = {};
    in_.pending.denial().clear();
    refused_.path = path_in(one);
    const auto error =
        std::visit(overloaded{[&](choose_op& choice) { return choose(choice, depth); },
                              [&](auto& single) { return step(single); }},
                   one.what);
    if (error == error_code::ok) continue;
    // A choice whose steps failed has said so already.
    if (results_.empty() || results_.back().error == error_code::ok) {
      refused_.error = error;
      const bool has_reason = error == error_code::no_auth || error == error_code::quota_exceeded;
      if (has_reason && !in_.pending.denial().empty()) refused_.path = in_.pending.denial();
      results_.push_back(std::move(refused_));
    }
    return error;
  }
  return error_code::ok;
}

error_code script_run::done(std::int64_t number) {
  const auto newest = static_cast<std::int32_t>(into_.size() - before_) - 1;
  told_.push_back({newest, number});
  auto& result = results_.emplace_back();
  result.number = number;
  return error_code::ok;
}

error_code script_run::seen(std::string path) {
  auto facts = view_.node(path);
  into_.emplace_back(change::checked{path});
  (void)done();
  results_.back().path = std::move(path);
  if (facts) results_.back().stat = facts->stat;
  return error_code::ok;
}

error_code script_run::noted(std::int64_t number, std::string path) {
  told_.push_back({-1, number});
  results_.push_back({error_code::ok, std::move(path), {}, number});
  return error_code::ok;
}

// ------------------------------------------------------------------- steps

error_code script_run::step(create_op& op) {
  const auto error = check_and_draft(in_, op, into_);
  return error == error_code::ok ? done() : error;
}
/// The result's number is the znode's last version as an unsigned number, plus one. The HTTP API
/// compares it with the condition of a retry.
error_code script_run::step(delete_op& op) {
  const auto version = is_valid_path(op.path) ? in_.pending.look(op.path).version : 0;
  const auto error = check_and_draft(in_, op, into_);
  return error == error_code::ok ? done(1 + std::int64_t{static_cast<std::uint32_t>(version)})
                                 : error;
}
error_code script_run::step(set_data_op& op) {
  const auto error = check_and_draft(in_, op, into_);
  return error == error_code::ok ? done() : error;
}
error_code script_run::step(set_acl_op& op) {
  const auto error = check_and_draft(in_, op, into_);
  return error == error_code::ok ? done() : error;
}

error_code script_run::step(check_op& op) {
  const auto error = test(op);
  return error == error_code::ok ? seen(std::move(op.path)) : error;
}
error_code script_run::step(check_absent_op& op) {
  const auto error = test(op);
  return error == error_code::ok ? noted(0, std::move(op.path)) : error;
}
error_code script_run::step(guard_op& op) {
  const auto error = test(op);
  return error == error_code::ok ? seen(std::move(op.path)) : error;
}

error_code script_run::step(create_if_absent_op& op) {
  if (op.node.sequential) return error_code::bad_arguments;
  if (!may_see(op.node.path, permission_create)) return error_code::no_auth;
  if (!in_.pending.exists(op.node.path)) return step(op.node);
  if (in_.session && !in_.pending.is_open(in_.session)) return error_code::session_expired;
  // That it is there anybody may know, but not its Stat.
  if (!may_read(op.node.path)) return noted(0, std::move(op.node.path));
  return seen(std::move(op.node.path));
}

error_code script_run::step(create_with_parents_op& op) {
  const std::string_view path = op.node.path;
  std::vector<std::string_view> ancestors;
  for (auto slash = path.find('/', 1); slash != path.npos; slash = path.find('/', slash + 1)) {
    view_.spend(1);
    ancestors.push_back(path.substr(0, slash));
  }
  // To ask for each of them would take time in the square of the depth.
  const auto missing = std::partition_point(ancestors.begin(), ancestors.end(),
                                            [&](auto one) { return in_.pending.exists(one); });
  // The refusal of a missing ancestor would tell which ones exist.
  if (!may_see(path, permission_create)) return error_code::no_auth;
  std::int64_t made = 0;
  for (auto one = missing; one != ancestors.end(); ++one) {
    create_op ancestor{std::string{*one}, blob{std::string_view{}}, op.ancestors};
    // A short message makes long paths and many copies of its list.
    view_.spend_bytes(bytes_of(ancestor));
    if (const auto error = check_and_draft(in_, ancestor, into_); error != error_code::ok)
      return error;
    ++made;
  }
  const auto error = check_and_draft(in_, op.node, into_);
  return error == error_code::ok ? done(made) : error;
}

error_code script_run::collect(std::string_view path, std::size_t most,
                               std::vector<std::string>& into) {
  into.emplace_back(path);
  for (std::size_t i = 0; i < into.size(); ++i) {
    const auto count = static_cast<std::size_t>(in_.pending.look(into[i]).num_children);
    // A refusal would tell their names, or their number.
    if (count > 0 && !may_read(into[i])) {
      refused_.path = into[i];
      return error_code::no_auth;
    }
    if (into.size() + count > most) {
      refused_.number = static_cast<std::int64_t>(most);
      return error_code::limit_exceeded;
    }
    for (const auto& name : view_.children(into[i])) {
      view_.spend_bytes(into[i].size() + name.size() + 1);
      into.push_back((into[i] == "/" ? "" : into[i]) + "/" + name);
    }
  }
  return error_code::ok;
}

error_code script_run::step(delete_tree_op& op) {
  if (op.most == 0 || is_special(op.path)) return error_code::bad_arguments;
  if (!may(in_, {in_.who, permission_delete, op.path}, {})) return error_code::no_auth;
  if (!in_.pending.exists(op.path)) return error_code::no_node;
  if (!may_gather_) return error_code::throttled;
  std::vector<std::string> doomed;
  if (const auto error = collect(op.path, op.most, doomed); error != error_code::ok) return error;
  for (auto one = doomed.rbegin(); one != doomed.rend(); ++one) {
    delete_op single{*one, any_version};
    if (const auto error = check_and_draft(in_, single, into_); error != error_code::ok) {
      refused_.path = std::move(*one);
      return error;
    }
  }
  return noted(static_cast<std::int64_t>(doomed.size()));
}

error_code script_run::step(add_op& op) {
  if (!may(in_, {in_.who, permission_read, op.path}, {})) return error_code::no_auth;
  const auto before = view_.node(op.path);
  if (!before) return error_code::no_node;
  // The sum is told, and with it what was there.
  if (!may_read(op.path)) return error_code::no_auth;
  const auto known = number_in(before->data.view());
  if (!known) return error_code::bad_arguments;
  std::int64_t sum = 0;
  if (__builtin_add_overflow(*known, op.amount, &sum)) {
    refused_.number = *known;
    return error_code::limit_exceeded;
  }
  set_data_op set{std::move(op.path), blob{std::string_view{std::to_string(sum)}},
                  before->stat.version};
  const auto error = check_and_draft(in_, set, into_);
  return error == error_code::ok ? done(sum) : error;
}

error_code script_run::choose(choose_op& op, std::size_t depth) {
  if (depth >= script_op::deepest) return error_code::bad_arguments;
  bool holds = true;
  for (const auto& condition : op.when) {
    view_.spend(1);
    const auto error = test(condition);
    if (error == error_code::bad_arguments || error == error_code::session_expired) return error;
    // With access control on, a denial must not choose the other branch silently.
    if (error == error_code::no_auth && !in_.pending.denial().empty()) {
      // A create-or-set needs no permission to read, so its denial names the one to write.
      if (const auto* set = guarded_set(condition, op)) (void)may_see(set->path, permission_write);
      return error;
    }
    if (error != error_code::ok) holds = false;
  }
  (void)noted(holds ? 1 : 0);
  return run(holds ? op.then : op.otherwise, depth + 1);
}

// -------------------------------------------------------------- conditions

error_code script_run::test(const script_step& condition) {
  return std::visit(overloaded{[&](const check_op& op) { return test(op); },
                               [&](const check_absent_op& op) { return test(op); },
                               [&](const guard_op& op) { return test(op); },
                               [](const auto&) { return error_code::bad_arguments; }},
                    condition.what);
}

error_code script_run::test(const check_op& op) {
  std::vector<txn_change> forgotten;
  auto copy = op;
  return check_and_draft(in_, copy, forgotten);
}

error_code script_run::test(const check_absent_op& op) {
  if (in_.session && !in_.pending.is_open(in_.session)) return error_code::session_expired;
  if (!is_valid_path(op.path)) return error_code::bad_arguments;
  if (!may_see(op.path, permission_read)) return error_code::no_auth;
  return in_.pending.exists(op.path) ? error_code::node_exists : error_code::ok;
}

error_code script_run::test(const guard_op& op) {
  if (in_.session && !in_.pending.is_open(in_.session)) return error_code::session_expired;
  if (!is_valid_path(op.path)) return error_code::bad_arguments;
  if (!may(in_, {in_.who, permission_read, op.path}, {})) return error_code::no_auth;
  if (op.checks_creation) {
    const auto found = view_.node(op.path);
    if (!found) return error_code::no_node;
    if (!may_read(op.path)) return error_code::no_auth;
    if (op.mzxid_epoch && *op.mzxid_epoch != found->stat.mzxid.epoch())
      return error_code::bad_version;
    return found->stat.czxid == op.token ? error_code::ok : error_code::bad_version;
  }
  if (!holds(op)) return error_code::fenced;
  // A recipe's token can hold a path that is no znode. The nearest ancestor's ACL then decides.
  std::string_view node = op.path;
  while (node != "/" && !in_.pending.exists(node))
    node = parent_path(node);
  if (!may_read(node)) return error_code::no_auth;
  passed_.push_back(op);
  return error_code::ok;
}

/// A recipe knows who holds its locks; elsewhere a lock is the node of its holder.
bool script_run::holds(const guard_op& op) {
  if (in_.guards)
    if (const auto known = in_.guards->is_holder(view_, op)) return *known;
  const auto holder = view_.node(op.path);
  return holder && holder->stat.czxid == op.token && !may_be_released_lock(op.path, *holder) &&
         !may_be_semaphore(op.path, *holder);
}

}  // namespace troupe::tree
