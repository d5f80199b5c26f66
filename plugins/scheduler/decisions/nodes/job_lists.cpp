#include "decisions/nodes/job_lists.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "decisions/nodes/level8_lists.hpp"
#include "decisions/nodes/table.hpp"

namespace scheduler {
namespace {

std::string_view znode_of_list(job_list list) {
  switch (list) {
  case job_list::keys:
    return "keys";
  case job_list::failed:
    return "failed";
  case job_list::started:
    return "started";
  case job_list::line:
    return "line";
  case job_list::waiting:
    return "waiting";
  case job_list::executing:
    break;
  }
  return "executing";
}

bool is_counted_list(job_list list) {
  return list == job_list::started || list == job_list::failed;
}

std::string packed_list_key(job_list list, std::string_view key) {
  return std::string(1, static_cast<char>(list)).append(key);
}

const char* count_key_of_list(job_list list) { return list == job_list::started ? "t" : "g"; }

}  // namespace

std::size_t children_count(troupe::tree_view& tree, const std::string& path) {
  const auto node = tree.node(path);
  return node ? static_cast<std::size_t>(node->stat.num_children) : 0;
}

job_lists::job_lists(troupe::decision_tree& tree, const layout& paths, const std::string& job,
                     work_budget& budget)
    : tree_(tree), trigger_(paths.trigger(job)), runs_(paths.runs(job)),
      index_path_(trigger_ + "/" + std::string{job_lists_znode}),
      packs_(tree.has_level(troupe::feature_level::v0_9)), index_(tree, index_path_, budget) {}

std::string job_lists::path_of(job_list list) const {
  return trigger_ + "/" + std::string{znode_of_list(list)};
}

bool job_lists::trigger_has_child(std::string_view name) {
  if (!trigger_children_) trigger_children_ = tree_.children(trigger_);
  return std::ranges::contains(*trigger_children_, name);
}

bool job_lists::has_znodes(job_list list) {
  return !packs_ || trigger_has_child(znode_of_list(list));
}

bool job_lists::has_chunks() { return packs_ || trigger_has_child(job_lists_znode); }

std::optional<std::string> job_lists::find(job_list list, const std::string& key) {
  if (auto packed = has_chunks() ? index_.find(packed_list_key(list, key)) : std::nullopt)
    return packed;
  const auto node = has_znodes(list) ? tree_.node(path_of(list) + "/" + key) : std::nullopt;
  if (!node) return std::nullopt;
  return std::string{node->data.view()};
}

std::vector<std::string> job_lists::after(job_list list, const std::string& cursor,
                                          std::size_t limit) {
  std::vector<std::string> keys;
  if (limit == 0) return keys;
  if (has_znodes(list)) keys = tree_.children_after(path_of(list), cursor, limit);
  if (!has_chunks()) return keys;
  const auto znodes = std::ssize(keys);
  for (const auto& entry : index_.scan(packed_list_key(list, {}), limit, cursor + '\0'))
    keys.push_back(entry.first.substr(1));
  std::ranges::inplace_merge(keys, keys.begin() + znodes);
  keys.resize(std::min(keys.size(), limit));
  return keys;
}

std::string job_lists::first(job_list list) {
  if (const auto known = first_keys_.find(list); known != first_keys_.end()) return known->second;
  const auto keys = after(list, {}, 1);
  return first_keys_[list] = keys.empty() ? std::string{} : keys.front();
}

std::size_t job_lists::packed_size(job_list list) {
  const auto stored = index_.find(count_key_of_list(list));
  return stored ? troupe::parse_number<std::size_t>(*stored).value_or(0) : 0;
}

void job_lists::set_packed_size(job_list list, std::size_t entries) {
  const auto* const key = count_key_of_list(list);
  if (entries > 0) return index_.set(key, std::to_string(entries));
  index_.try_erase(key);
}

std::size_t job_lists::size(job_list list) {
  TROUPE_CHECK(is_counted_list(list), "the trigger's record counts the active runs");
  return (has_chunks() ? packed_size(list) : 0) +
         (has_znodes(list) ? children_count(tree_, path_of(list)) : 0);
}

bool job_lists::insert(job_list list, const std::string& key, const std::string& value) {
  TROUPE_CHECK(value.size() <= max_value_bytes, "a value fits into a packed index");
  first_keys_.erase(list);
  if (!packs_) return create_level8_entry(tree_, path_of(list), key, value, runs_);
  has_inserted_ = true;
  index_.set(packed_list_key(list, key), value);
  if (is_counted_list(list)) set_packed_size(list, packed_size(list) + 1);
  return true;
}

void job_lists::erase(job_list list, const std::string& key) {
  first_keys_.erase(list);
  if (has_chunks() && index_.try_erase(packed_list_key(list, key))) {
    if (is_counted_list(list))
      set_packed_size(list, std::max<std::size_t>(packed_size(list), 1) - 1);
    return;
  }
  if (!has_znodes(list)) return;
  const auto path = path_of(list) + "/" + key;
  const auto error = tree_.remove(path, troupe::any_version);
  if (error != troupe::error_code::no_node) must(error, "remove", path);
}

void job_lists::commit() {
  // The index of a closed job is closed too.
  if (std::exchange(has_inserted_, false) && !tree_.node(index_path_))
    create_node(tree_, index_path_, {}, tree_.acl_of(runs_));
  index_.commit();
}

}  // namespace scheduler
