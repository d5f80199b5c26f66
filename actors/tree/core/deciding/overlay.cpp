#include "actors/tree/core/deciding/overlay.hpp"

#include <utility>

#include <troupe/base/check.hpp>

namespace troupe::tree {

namespace {

/// What is kept for the next ones; more than this is in flight only now and then.
constexpr std::size_t most_spare = 4096;

inline node_view committed_view(const state& tree, const node* committed) {
  if (!committed) return {};
  const auto& nodes = tree.nodes();
  return {true,
          committed->kind(),
          committed->owner(),
          committed->version,
          committed->aversion,
          nodes.children_created(*committed),
          nodes.num_children(*committed),
          static_cast<std::int64_t>(nodes.data(*committed).size()),
          0,
          0,
          0,
          {},
          tree.acl_of(*committed).list.get(),
          nullptr};
}

bool matches_committed(const node_view& prepared, const state& tree, std::string_view path) {
  const auto applied = committed_view(tree, tree.find(path));
  if (!prepared.exists || !applied.exists) return prepared.exists == applied.exists;
  return prepared.kind == applied.kind && prepared.owner == applied.owner &&
         prepared.version == applied.version && prepared.aversion == applied.aversion &&
         prepared.children_created == applied.children_created &&
         prepared.num_children == applied.num_children &&
         prepared.data_length == applied.data_length && *prepared.acl == *applied.acl;
}

/// A closed session may still be ending in steps.
bool matches_committed(bool is_open, const state& tree, session_id session) {
  const auto* const applied = tree.sessions().find(session);
  return is_open ? applied != nullptr : !applied || applied->ending();
}

}  // namespace

node_view overlay::look(std::string_view path) const {
  if (!nodes_.empty())
    if (const auto found = nodes_.find(path); found != nodes_.end()) return (*found)->view;
  return committed_view(committed_, committed_.find(path));
}

node_view overlay::look(std::string_view path, const node* committed) const {
  if (!nodes_.empty())
    if (const auto found = nodes_.find(path); found != nodes_.end()) return (*found)->view;
  return committed_view(committed_, committed);
}

bool overlay::exists(std::string_view path) const {
  if (!nodes_.empty())
    if (const auto found = nodes_.find(path); found != nodes_.end()) return (*found)->view.exists;
  return committed_.find(path) != nullptr;
}

overlay::pending_node& overlay::hold(std::string_view path, node_view&& view) {
  const hashed_path key{path, text_hash{}(path)};
  if (spare_.empty()) spare_.push_back(std::make_unique<pending_node>());
  bool is_new = false;
  auto& held = **nodes_.lazy_emplace(key, [&](const auto& construct) {
    spare_.back()->path = path;
    spare_.back()->hash = key.hash;
    spare_.back()->at = {};
    construct(std::move(spare_.back()));
    spare_.pop_back();
    is_new = true;
  });
  if (!is_new) befores_.push_back(std::move(held.view));
  held.view = std::move(view);
  draft_.push_back({&held, is_new});
  return held;
}

void overlay::put_child(std::string_view parent_path, node_view&& parent, std::string_view path,
                        node_view&& child) {
  auto& above = hold(parent_path, std::move(parent));
  auto& below = hold(path, std::move(child));
  if (!below.parent) link(above, below);
}

void overlay::link(pending_node& parent, pending_node& child) noexcept {
  child.parent = &parent;
  child.next_sibling = parent.first_child;
  if (parent.first_child) parent.first_child->previous_sibling = &child;
  parent.first_child = &child;
}

void overlay::unlink(pending_node& child) noexcept {
  if (child.next_sibling) child.next_sibling->previous_sibling = child.previous_sibling;
  (child.previous_sibling ? child.previous_sibling->next_sibling : child.parent->first_child) =
      child.next_sibling;
  child.parent = child.next_sibling = child.previous_sibling = nullptr;
}

bool overlay::is_open(session_id session) const {
  for (auto it = draft_sessions_.rbegin(); it != draft_sessions_.rend(); ++it)
    if (it->first == session) return it->second;
  if (!sessions_.empty())
    if (const auto found = sessions_.find(session); found != sessions_.end())
      return found->second.open;
  const auto* const known = committed_.sessions().find(session);
  return known && !known->ending();
}

std::vector<std::string> overlay::ephemerals_of(session_id session) const {
  absl::btree_set<std::string> candidates;
  if (const auto* known = committed_.sessions().find(session))
    for (const auto& path : known->ephemerals)
      candidates.insert(candidates.end(), path);
  if (const auto found = owned_.find(session); found != owned_.end())
    candidates.insert(found->second.begin(), found->second.end());
  std::vector<std::string> paths;
  for (const auto& path : candidates) {
    const auto view = look(path);
    if (view.exists && view.kind == node_kind::ephemeral && view.owner == session)
      paths.push_back(path);
  }
  return paths;
}

void overlay::merge() {
  const auto at = draft_at_;
  TROUPE_CHECK(times_.empty() || at == times_end_.next(), "the zxids in flight have no gaps");
  times_.push_back(draft_time_.ms);
  times_end_ = at;
  for (const auto& step : draft_) {
    auto& changed = *step.node;
    if (changed.at == at) continue;  // twice in one draft
    changed.at = at;
    const auto owner = changed.view.owner;
    if (owner) owned_[owner].insert(changed.path);
    marks_.push_back({at, &changed, owner});
  }
  for (const auto& [session, open] : draft_sessions_) {
    marks_.push_back({at, nullptr, session});
    sessions_.insert_or_assign(session, pending_session{open, at});
  }
  draft_.clear();
  befores_.clear();
  draft_sessions_.clear();
}

void overlay::drop() {
  for (auto step = draft_.rbegin(); step != draft_.rend(); ++step) {
    if (step->is_new) {
      remove(*step->node);
    } else {
      step->node->view = std::move(befores_.back());
      befores_.pop_back();
    }
  }
  draft_.clear();
  draft_sessions_.clear();
}

void overlay::remove(pending_node& which) {
  if (which.parent) unlink(which);
  while (which.first_child)
    unlink(*which.first_child);
  auto gone = std::move(nodes_.extract(nodes_.find(hashed_path{which.path, which.hash})).value());
  gone->view.own_acl.reset();
  if (!gone->view.data.is_null()) gone->view.data = {};
  if (spare_.size() < most_spare) spare_.push_back(std::move(gone));
}

void overlay::change_access(const std::vector<txn_change>& changes) {
  if (!pending_access_) pending_access_ = std::make_unique<authorizer>(access_->fork());
  access_ = pending_access_.get();
  pending_access_at_ = draft_at_;
  for (const auto& one : changes) {
    if (const auto* const created = std::get_if<change::create_node>(&one))
      pending_access_->set_record(created->path, created->data.view());
    else if (const auto* const changed = std::get_if<change::set_data>(&one))
      pending_access_->set_record(changed->path, changed->data.view());
    else if (const auto* const deleted = std::get_if<change::delete_node>(&one))
      pending_access_->set_record(deleted->path, std::nullopt);
  }
}

void overlay::use_committed_access() {
  pending_access_.reset();
  access_ = &committed_.access();
}

void overlay::applied(zxid at) {
  TROUPE_CHECK(draft_.empty() && draft_sessions_.empty(),
               "a request's draft is merged or dropped before the next transaction is applied");
  if (pending_access_ && pending_access_at_ <= at) use_committed_access();
  for (; !marks_.empty() && marks_.front().at <= at; marks_.pop_front())
    forget(marks_.front());
  for (; !request_marks_.empty() && request_marks_.front().first <= at; request_marks_.pop_front())
    if (const auto found = requests_.find(request_marks_.front().second);
        found != requests_.end() && found->second.at <= at)
      requests_.erase(found);
  if (at >= times_end_)
    times_.clear();
  else
    while (times_.size() > times_end_.value - at.value)
      times_.pop_front();
  TROUPE_CHECK(!times_.empty() || (nodes_.empty() && sessions_.empty() && owned_.empty() &&
                                   requests_.empty() && !pending_access_),
               "the overlay is empty when no transaction is in flight");
}

void overlay::forget(const mark& done) {
  if (!done.node) {
    if (const auto found = sessions_.find(done.session);
        found != sessions_.end() && found->second.at == done.at) {
      TROUPE_AUDIT(matches_committed(found->second.open, committed_, done.session),
                   "a session is applied as it was prepared");
      sessions_.erase(found);
    }
    return;
  }
  // A node stays until its newest mark, so it is still there at every earlier one.
  const bool newest = done.node->at == done.at;
  const bool still_owned = done.node->view.owner == done.session;
  if (done.session && (newest || !still_owned))
    if (const auto owner = owned_.find(done.session); owner != owned_.end()) {
      owner->second.erase(done.node->path);
      if (owner->second.empty()) owned_.erase(owner);
    }
  if (!newest) return;
  TROUPE_AUDIT(matches_committed(done.node->view, committed_, done.node->path),
               "a znode is applied as it was prepared");
  remove(*done.node);
}

void overlay::clear() {
  drop();
  use_committed_access();
  nodes_.clear();
  sessions_.clear();
  owned_.clear();
  marks_.clear();
  times_.clear();
  steps_.reset();
  requests_.clear();
  request_marks_.clear();
}

std::uint64_t overlay::newest_request(session_id session) const {
  if (const auto found = requests_.find(session); found != requests_.end()) return found->second.id;
  const auto* known = committed_.sessions().find(session);
  return known && known->requests ? known->requests->newest_id() : 0;
}

void overlay::remember(session_id session, std::uint64_t request) {
  requests_[session] = {request, draft_at_};
  request_marks_.emplace_back(draft_at_, session);
}

}  // namespace troupe::tree
