#include "actors/tree/core/deciding/revert_run.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

#include <troupe/base/znode_path.hpp>

#include "actors/tree/core/state/access.hpp"

namespace troupe::tree {
namespace {

/// A change stores the value of a counter, not an increment. The drafter therefore raises a counter
/// in the draft, and lets the ordinary operation that follows write the next value.
class revert_drafter {
public:
  revert_drafter(const check_context& in, std::vector<txn_change>& into) : in_(in), into_(into) {}

  error_code draft(revert_step& step) {
    using enum revert_step::action;
    const bool is_creation = step.what == create || step.what == create_ancestor;
    if (is_creation)
      return step.what == create_ancestor && in_.pending.exists(step.node.path) ? error_code::ok
                                                                                : recreate(step);
    const auto node = in_.pending.look(step.node.path);
    if (!node.exists) return step.what == remove ? error_code::ok : error_code::no_node;
    if (node.kind == node_kind::ephemeral) return error_code::bad_version;
    const auto version = step.what == set_acl ? node.aversion : node.version;
    if (step.version != any_version && step.version != version) return error_code::bad_version;
    if (step.what == set_data) return write_data(step);
    return step.what == set_acl ? write_acl(step) : run(delete_op{step.node.path});
  }

private:
  error_code recreate(revert_step& step) {
    const auto& path = step.node.path;
    raise(parent_path(path), &node_view::children_created, step.parent_last_sequence);
    auto error = run(step.node);
    if (error == error_code::ok && step.last_sequence != 0) error = write_sequence(step);
    if (error == error_code::ok) error = write_data(step);
    return error == error_code::ok ? write_acl(step) : error;
  }

  error_code write_sequence(const revert_step& step) {
    raise(step.node.path, &node_view::children_created, step.last_sequence);
    const auto child = step.node.path + "/" + std::string{counter_child_name};
    const auto error = run(create_op{child, {}, step.node.acl});
    return error == error_code::ok ? run(delete_op{child}) : error;
  }

  error_code write_data(revert_step& step) {
    raise(step.node.path, &node_view::version, step.last_version);
    return run(set_data_op{step.node.path, std::move(step.node.data)});
  }

  error_code write_acl(revert_step& step) {
    raise(step.node.path, &node_view::aversion, step.last_aversion);
    return run(set_acl_op{step.node.path, std::move(step.node.acl)});
  }

  /// Counters pass from the largest positive number to the negative ones.
  void raise(std::string_view path, std::int32_t node_view::* counter, std::int32_t value) {
    if (value == 0) return;
    auto node = in_.pending.look(path);
    if (!node.exists ||
        static_cast<std::uint32_t>(node.*counter) >= static_cast<std::uint32_t>(value))
      return;
    node.*counter = value;
    in_.pending.put(path, std::move(node));
  }

  template <class Op>
  error_code run(Op op) {
    return check_and_draft(in_, op, into_);
  }

  const check_context& in_;
  std::vector<txn_change>& into_;
};

bool is_revertible(const state& committed, std::string_view path) {
  const auto contains_path = [path](std::string_view top) { return is_at_or_below(path, top); };
  return std::ranges::none_of(revert_op::reserved, contains_path) &&
         committed.mounts().find(path) == nullptr;
}

bool is_valid_step(const state& committed, const revert_step& step, std::string_view top) {
  const auto& node = step.node;
  if (!is_valid_path(node.path) || node.sequential || node.kind == node_kind::ephemeral)
    return false;
  if (step.what == revert_step::action::create_ancestor) return is_at_or_below(top, node.path);
  return is_at_or_below(node.path, top) && is_revertible(committed, node.path);
}

}  // namespace

write_result revert_refusal(error_code error, revert_op::refusal reason, std::string path) {
  return {error, std::move(path), {}, static_cast<std::int64_t>(reason)};
}

std::optional<write_result> check_revert(const check_context& in, const revert_op& revert) {
  if (!in.session || !in.pending.is_open(in.session))
    return write_result{error_code::session_expired, {}, {}};
  if (!in.pending.access().admits(revert.required, *in.pending.look("/").acl, in.who))
    return revert_refusal(error_code::no_auth, revert_op::refusal::not_admin);
  if (!is_valid_path(revert.path) || !is_revertible(in.committed, revert.path))
    return write_result{error_code::bad_arguments, {}, {}};
  return std::nullopt;
}

write_result draft_revert(const check_context& in, revert_op& revert,
                          std::vector<txn_change>& into) {
  check_context as_server{in.committed, in.options,      in.pending,
                          in.session,   server_itself(), in.guards};
  as_server.ignores_quotas = true;  // The way to a state that fitted can lead over a quota.
  revert_drafter drafter{as_server, into};
  into.reserve(into.size() + 3 * revert.steps.size() + 1);
  for (auto& step : revert.steps) {
    if (!is_valid_step(in.committed, step, revert.path)) {
      return {error_code::bad_arguments, is_valid_path(step.node.path) ? step.node.path : "", {}};
    }
    if (const auto error = drafter.draft(step); error != error_code::ok)
      return {error, std::move(step.node.path), {}};
  }
  return {};
}

}  // namespace troupe::tree
