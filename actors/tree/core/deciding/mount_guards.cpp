#include "actors/tree/core/deciding/mount_guards.hpp"

#include <algorithm>
#include <exception>
#include <type_traits>

#include <troupe/base/znode_path.hpp>

#include "actors/tree/core/deciding/decision_run.hpp"

namespace troupe::tree {
namespace {

constexpr const char* no_exception = "the handler threw an object that is not a std::exception";

}  // namespace

void mount_guards::set(std::string mount, std::shared_ptr<const mount_guard> guard) {
  if (!guard) {
    guards_.erase(mount);
  } else {
    auto elsewhere = guard->elsewhere();
    guards_[std::move(mount)] = {std::move(guard), std::move(elsewhere)};
  }
  common_prefix_ = guards_.empty() ? std::string{} : guards_.begin()->first;
  const auto include = [this](const std::string& path) {
    common_prefix_.erase(std::ranges::mismatch(common_prefix_, path).in1, common_prefix_.end());
  };
  for (const auto& [guarded, its] : guards_) {
    include(guarded);
    std::ranges::for_each(its.elsewhere, include);
  }
}

void mount_guards::complain(complaint about) {
  if (complaints_.size() < most_complaints) complaints_.push_back(std::move(about));
}

const mount_guard* mount_guards::guard_of(std::string_view path) const {
  for (const auto& [mount, one] : guards_)
    if (is_at_or_below(path, mount)) return one.guard.get();
  return nullptr;
}

void mount_guards::failed(const mount_guard& guard, session_id session, std::string_view path,
                          std::string why) {
  complain({complaint::kind::guard_failed, std::string{guard.name()}, std::move(why), session,
            std::string{path}});
}

template <class F>
auto mount_guards::answer_of(const mount_guard& guard, session_id session, std::string_view path,
                             F question) {
  std::vector<txn_change> nothing;
  decision_run view{committed_, options_, pending_, nothing};
  std::optional<std::invoke_result_t<F, tree_view&>> answer;
  try {
    answer.emplace(question(static_cast<tree_view&>(view)));
    if (view.asks_for_admin()) pending_.note_admin_write();
    if (!view.exceeded()) return answer;
    failed(guard, session, path, "the handler exceeded its budget of accesses to the tree");
  } catch (const std::exception& e) {
    failed(guard, session, path, e.what());
  } catch (...) {
    failed(guard, session, path, no_exception);
  }
  answer.reset();
  return answer;
}

error_code mount_guards::ask(const mount_guard::write& what) {
  if (!what.path.starts_with(common_prefix_)) return error_code::ok;
  for (const auto& [mount, one] : guards_) {
    const bool concerned =
        is_at_or_below(what.path, mount) ||
        std::any_of(one.elsewhere.begin(), one.elsewhere.end(),
                    [&](const auto& path) { return is_at_or_below(what.path, path); });
    if (!concerned) continue;
    if (const auto error = ask(*one.guard, what); error != error_code::ok) return error;
  }
  return error_code::ok;
}

error_code mount_guards::ask(const mount_guard& guard, const mount_guard::write& what) {
  bool throttled = false;
  auto answer = answer_of(guard, what.session, what.path, [&](tree_view& tree) {
    try {
      return guard.objection(tree, what);
    } catch (const decision_refused& refusal) {
      if (refusal.error() == error_code::no_auth) {  // The client also gets this reason.
        pending_.denial() = refusal.what();
        return std::optional<std::string>{refusal.what()};
      }
      throttled = refusal.error() == error_code::throttled;
      throw;
    }
  });
  if (throttled) return error_code::throttled;
  if (!answer) return error_code::system_error;
  if (!*answer) return error_code::ok;
  complain({complaint::kind::guard_objected, std::string{guard.name()}, **std::move(answer),
            what.session, std::string{what.path}});
  return error_code::no_auth;
}

std::optional<bool> mount_guards::is_holder(tree_view& tree, const guard_op& what) {
  const auto* const guard = guard_of(what.path);
  if (!guard) return std::nullopt;
  try {
    return guard->is_holder(tree, what.path, what.token);
  } catch (const decision_over_budget&) {
    throw;
  } catch (const std::exception& e) {
    failed(*guard, {}, what.path, e.what());
  } catch (...) {
    failed(*guard, {}, what.path, no_exception);
  }
  return false;
}

std::optional<mount_guard::remnant> mount_guards::remains(std::string_view path,
                                                          session_id session) {
  const auto* const guard = guard_of(path);
  if (!guard) return std::nullopt;
  auto answer =
      answer_of(*guard, session, path, [&](tree_view& tree) { return guard->remains(tree, path); });
  return answer ? *std::move(answer) : std::nullopt;
}

}  // namespace troupe::tree
