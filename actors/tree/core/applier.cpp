#include "actors/tree/core/applier.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/membership.hpp>
#include <troupe/base/znode_path.hpp>

#include "actors/tree/core/state/access.hpp"
#include "actors/tree/core/state/audit.hpp"

namespace troupe::tree {

namespace {

/// What is to be told beside the changes, if anything.
const change::answered* told_by(const txn& decided) {
  return decided.changes.empty() ? nullptr : std::get_if<change::answered>(&decided.changes.back());
}

/// A recipe's retry record has its reply already.
bool needs_results(const change::answered& told) {
  return told.remembered || !told.results.empty() || !told.retry || told.retry->reply.is_null();
}

/// Recipes watch as the server, which passes every grant and every ACL but that of the policy.
bool watches_as_server(const identities& caller) {
  return caller && caller->size() == 1 && caller->front().scheme == std::string_view{"super"};
}

}  // namespace

std::string_view applier::apply(const txn& decided, std::vector<write_result>& results) {
  results_ = &results;
  results.reserve(decided.changes.size());
  const auto wrong = apply_changes(decided);
  if (decided.kind == txn_kind::close_session) results.assign(1, {});
  return wrong;
}

std::string_view applier::apply(const txn& decided) {
  const auto* const told = told_by(decided);
  if (!told || !needs_results(*told)) return apply_changes(decided);
  std::vector<write_result> results;
  return apply(decided, results);
}

std::string_view applier::apply_changes(const txn& decided) {
  if (!follows(state_.applied(), decided.zxid))
    return "the transaction does not follow the last applied transaction";
  decided_ = &decided;
  const auto* told = told_by(decided);
  scripted_ = told && !told->results.empty();
  state_.advance_time(decided);
  if (decided.level != feature_level::none) state_.level().set(decided.level);
  changes_.begin_txn(decided.zxid, decided.time);
  for (const auto& change : decided.changes) {
    if (const auto wrong = std::visit([&](const auto& c) { return apply_one(c); }, change))
      return wrong;
  }
  changes_.end_txn();
  if (decided.origin.server != server_id{}) state_.note_write(decided);
  state_.set_applied(decided.zxid);
  audit_state_if_due(state_);
  return {};
}

void applier::add_result(const node* which, const std::string* path) {
  if (!results_) return;
  auto& result = results_->emplace_back();
  if (path) result.path = *path;
  if (which) result.stat = state_.stat_of(*which);
}

void applier::keep(kept_change::kind what, const std::string& path, const blob& data,
                   const node& which) {
  const auto& entry = state_.acl_of(which);
  const bool open = (entry.anyone_may & permission_read) != 0;
  changes_.add({what, path, data.is_null() ? std::nullopt : std::optional{data.view()},
                open ? acl_pointer{} : entry.list, state_.stat_of(which),
                data.size() >= kept_change::long_bytes ? data : blob{}},
               state_.mounts().find(path));
}

applier::fault applier::apply_one(const change::create_node& c) {
  const node* made = nullptr;
  if (const auto wrong = state_.apply(c, decided_->zxid, decided_->time, made)) return wrong;
  add_result(made, &c.path);
  keep(kept_change::kind::created, c.path, c.data, *made);
  if (watches_.size() == 0) return nullptr;
  fire(event_kind::node_created, c.path, take_data_watchers(c.path), c.acl);
  fire_children_changed(parent_path(c.path));
  return nullptr;
}

applier::fault applier::apply_one(const change::delete_node& c) {
  add_result();
  const node* which = watches_.size() == 0 ? nullptr : state_.find(c.path);
  const auto list = which ? state_.acl_of(*which).list : acl_pointer{};
  acl_pointer hidden;
  if (const auto wrong = state_.apply(c, decided_->zxid, hidden)) return wrong;
  changes_.add({kept_change::kind::deleted, c.path, std::nullopt, std::move(hidden), {}},
               state_.mounts().find(c.path));
  if (watches_.size() == 0) return nullptr;
  auto by_data = take_data_watchers(c.path);
  auto by_child = watches_.take_child(c.path);
  // Who was told by the data table is not told again by the child table.
  std::erase_if(by_child, [&](watcher_id one) {
    return std::binary_search(by_data.begin(), by_data.end(), one);
  });
  fire(event_kind::node_deleted, c.path, std::move(by_data), *list);
  fire(event_kind::node_deleted, c.path, std::move(by_child), *list);
  fire_children_changed(parent_path(c.path));
  return nullptr;
}

applier::fault applier::apply_one(const change::set_data& c) {
  const node* which = nullptr;
  if (const auto wrong = state_.apply(c, decided_->zxid, decided_->time, which)) return wrong;
  add_result(which);
  if (results_ && c.version == config_stat_version && c.path == config_path)
    results_->back().path = c.data.view();
  keep(kept_change::kind::data_changed, c.path, c.data, *which);
  if (watches_.size() != 0)
    fire(event_kind::node_data_changed, c.path, take_data_watchers(c.path),
         *state_.acl_of(*which).list);
  return nullptr;
}

applier::fault applier::apply_one(const change::set_acl& c) {
  const node* which = nullptr;
  if (const auto wrong = state_.apply(c, which)) return wrong;
  add_result(which);
  keep(kept_change::kind::acl_changed, c.path, {}, *which);
  return nullptr;
}

applier::fault applier::apply_one(const change::checked& c) {
  const node* const which = scripted_ ? state_.find(c.path) : nullptr;
  add_result(which, which ? &c.path : nullptr);
  return nullptr;
}

applier::fault applier::apply_one(const change::answered& c) {
  if (&c != told_by(*decided_)) return "the transaction's result record is not its last change";
  if (!c.results.empty()) {
    const auto by_change = std::exchange(*results_, {});
    results_->reserve(c.results.size());
    auto error_path = c.retry ? c.retry->reply.view() : std::string_view{};
    for (const auto& one : c.results) {
      if (one.change >= static_cast<std::int32_t>(by_change.size()))
        return "the transaction's result record refers to a change that does not exist";
      auto& told = results_->emplace_back();
      if (one.change >= 0) told = by_change[static_cast<std::size_t>(one.change)];
      told.number = one.number;
      if (one.error == error_code::ok) continue;
      told.error = one.error;
      told.path = std::exchange(error_path, {});
    }
  }
  if (c.remembered)
    state_.remember(decided_->session,
                    {decided_->request_id, decided_->zxid, decided_->kind == txn_kind::multi,
                     *results_, weight_of(*decided_)});
  if (!c.retry) return nullptr;
  const auto& key = c.retry->key;
  if (key.scope == retry_scope::session && !state_.sessions().find({key.account})) return nullptr;
  state_.retries().apply(
      completed_request{*c.retry, decided_->zxid,
                        needs_results(c) ? *results_ : std::vector<write_result>{}},
      state_.level().current());
  return nullptr;
}

applier::fault applier::apply_one(const change::create_session& c) {
  if (const auto wrong = state_.apply(c)) return wrong;
  if (!ending_cause(c.timeout)) effects_.emplace_back(effect::session_opened{c.session, c.timeout});
  return nullptr;
}

applier::fault applier::apply_one(const change::close_session& c) { return state_.apply(c); }

applier::fault applier::apply_one(const change::set_secret& c) {
  if (const auto wrong = state_.apply(c)) return wrong;
  effects_.emplace_back(effect::secret_changed{});
  return nullptr;
}

std::vector<watcher_id> applier::take_data_watchers(std::string_view path) {
  struct closed_ancestors {
    std::string_view path;
    bool searched = false;
    std::vector<std::pair<std::size_t, const acl*>> lists = {};  ///< With the length of each path.
  } closed{path};
  return watches_.take_data(path, [this, &closed](watcher_id watcher, const identities& caller,
                                                  std::string_view top) {
    if (state_.access().mode() != access_mode::on && watches_.is_zookeeper_lane(watcher.lane))
      return true;
    // The znodes below one of the policy's have its ACL themselves, so `fire` hides them.
    if (watches_as_server(caller)) return true;
    if (!std::exchange(closed.searched, true)) {
      auto above = parent_path(closed.path);
      for (auto* parent = state_.find(above); parent; parent = state_.nodes().parent(*parent)) {
        if (const auto& entry = state_.acl_of(*parent); (entry.anyone_may & permission_read) == 0)
          closed.lists.emplace_back(above.size(), entry.list.get());
        if (above.size() > 1) above = parent_path(above);
      }
    }
    known_permissions known;
    return std::ranges::all_of(closed.lists, [&](const auto& ancestor) {
      return ancestor.first < top.size() ||
             state_.access().passes_acl(*ancestor.second, permission_read, caller, known);
    });
  });
}

void applier::fire(event_kind kind, std::string_view path, std::vector<watcher_id> watchers,
                   const acl& list) {
  if (watchers.empty()) return;
  const auto& access = state_.access();
  const bool is_open = (allowed_to_anyone(list) & permission_read) != 0;
  if (!is_open || access.mode() != access_mode::off) {
    known_permissions known;
    std::erase_if(watchers, [&](watcher_id one) {
      const auto& caller = watches_.identities_of(one);
      if (watches_as_server(caller)) return is_policy_acl(list);
      return !access.allows({caller, permission_read, path}, is_open ? nullptr : &list, known);
    });
  }
  if (watchers.empty()) return;
  effects_.emplace_back(
      effect::event{kind, std::string{path}, decided_->zxid, std::move(watchers)});
}

void applier::fire_children_changed(std::string_view path) {
  auto watchers = watches_.take_child(path);
  if (watchers.empty()) return;
  fire(event_kind::node_children_changed, path, std::move(watchers),
       *state_.acl_of(*state_.find(path)).list);
}

}  // namespace troupe::tree
