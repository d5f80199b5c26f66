#include "core/ordered_walk.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/znode_path.hpp>

namespace locks {
namespace {

constexpr std::size_t chunk_names = 256;

}  // namespace

ordered_walk::ordered_walk(troupe::decision_tree& tree, const mount_rules& rules, std::string root,
                           const std::string& after, std::size_t accesses,
                           troupe::identities reader)
    : tree_(tree), rules_(rules), root_(std::move(root)), reader_(std::move(reader)),
      max_line_accesses_(accesses - accesses / 5), left_(accesses), root_pending_(after.empty()) {
  if (!after.empty()) resume_behind(after);
}

/// Opens the parents from the root down to `after`, as the earlier walk had them.
void ordered_walk::resume_behind(const std::string& after) {
  for (auto path = root_; may_enter(path);) {
    parents_.push_back({path});
    if (path.size() >= after.size()) {
      read_chunk(parents_.back());
      if (has_claims(parents_.back())) parents_.pop_back();
      return;
    }
    const auto start = path.size() + 1;
    parents_.back().last_name = after.substr(start, after.find('/', start) - start);
    path = below(path, parents_.back().last_name);
  }
}

bool ordered_walk::spend(std::size_t accesses) noexcept {
  stopped_ = stopped_ || accesses > left_;
  if (!stopped_) left_ -= accesses;
  return !stopped_;
}

/// A reader with grants only below a znode passes through it.
bool ordered_walk::may_enter(const std::string& path) {
  const auto& policy = tree_.policy();
  return (policy.grants(reader_, troupe::grant_read, path) ||
          policy.has_grant_below(reader_, troupe::grant_read, path)) &&
         spend(1) && tree_.allows_object({}, path, troupe::permission_read, reader_);
}

void ordered_walk::read_chunk(open_parent& parent) {
  if (!spend(1 + chunk_names)) return;
  const auto names = tree_.children_after(parent.path, parent.last_name, chunk_names);
  left_ += chunk_names - names.size();
  parent.has_more = names.size() == chunk_names;
  parent.names.assign(names.begin(), names.end());
  if (!names.empty()) parent.last_name = names.back();
}

bool ordered_walk::has_claims(const open_parent& parent) const {
  return std::ranges::any_of(parent.names, [&](const std::string& name) {
    return parse_claim(rules_.how, name).has_value();
  });
}

std::optional<std::string> ordered_walk::next_path() {
  if (std::exchange(root_pending_, false)) return root_;
  while (!parents_.empty() && !stopped_) {
    auto& parent = parents_.back();
    if (!parent.names.empty()) {
      const auto name = std::move(parent.names.front());
      parent.names.pop_front();
      if (!parse_claim(rules_.how, name) && !parse_lease(rules_.how, name))
        return below(parent.path, name);
    } else if (parent.has_more) {
      read_chunk(parent);
    } else {
      parents_.pop_back();
    }
  }
  return std::nullopt;
}

std::optional<lock_walk::line> ordered_walk::visit(const std::string& path) {
  if (!may_enter(path) || !spend(1)) return std::nullopt;
  const auto node = tree_.node(path);
  if (!node) return std::nullopt;
  open_parent parent{path};
  read_chunk(parent);
  const bool is_lock = has_claims(parent);
  const bool has_permits = std::ranges::any_of(parent.names, [&](const std::string& name) {
    return parse_lease(rules_.how, name).has_value();
  });
  const auto size = static_cast<std::size_t>(node->stat.num_children);
  const auto cost = accesses_per_line + (fits(size) ? accesses_per_claim * size : 0);
  const bool is_shown =
      (is_lock || has_permits) && tree_.policy().grants(reader_, troupe::grant_read, path);
  if (!spend(is_shown ? cost : 0)) return std::nullopt;
  last_visited_ = path;
  if (!is_lock) parents_.push_back(std::move(parent));
  if (!is_shown) return std::nullopt;
  has_long_line_ = has_long_line_ || !fits(size);
  return lock_walk::line{path, size, !is_lock};
}

std::optional<lock_walk::line> ordered_walk::next() {
  while (const auto path = next_path())
    if (auto line = visit(*path)) return line;
  return std::nullopt;
}

}  // namespace locks
