/// The sorted lists by which a job finds its runs.
///
/// From level 9, all entries of a job share the packed index triggers/<job>/order. At level 8, an
/// entry is the znode triggers/<job>/<list>/<key>. Nothing converts those, so every read merges
/// both.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/decision.hpp>

#include "core/znodes/layout.hpp"
#include "decisions/nodes/packed_index.hpp"

namespace scheduler {

/// Each value is stored as the first byte of its list's keys. The newest starts, their count and
/// the active runs are neighbours, so a job with few active runs changes one chunk in a
/// transaction.
enum class job_list : char {
  keys = 'b',    ///< key_index.hpp
  failed = 'f',  ///< run_order.hpp
  started = 's',
  line = 'v',  ///< active_runs.hpp
  waiting = 'w',
  executing = 'x',
};

/// The name of the packed index below a job's trigger.
inline constexpr std::string_view job_lists_znode = "order";

/// An object serves one decision.
///
/// Invariants: a key is in at most one of the two layouts. For `started` and `failed`, the key that
/// is just the next letter has the number of packed entries, and is absent if there are none.
class job_lists {
public:
  static constexpr std::size_t max_value_bytes = 255;

  job_lists(troupe::decision_tree& tree, const layout& paths, const std::string& job,
            work_budget& budget);

  /// Whether new entries go into the packed index.
  [[nodiscard]] bool packs() const noexcept { return packs_; }

  std::optional<std::string> find(job_list list, const std::string& key);
  /// Returns the first `limit` keys that sort after `cursor`.
  std::vector<std::string> after(job_list list, const std::string& cursor, std::size_t limit);
  /// The first key, or an empty text. A repeated call reads nothing.
  std::string first(job_list list);
  /// Only of `started` and `failed`.
  std::size_t size(job_list list);

  /// The key must be new. At level 8, this returns false if the job's trigger has no znode yet.
  bool insert(job_list list, const std::string& key, const std::string& value = {});
  /// Does nothing if the key is missing.
  void erase(job_list list, const std::string& key);

  /// The job's trigger must have its znode.
  void commit();

private:
  [[nodiscard]] std::string path_of(job_list list) const;
  bool trigger_has_child(std::string_view name);
  bool has_znodes(job_list list);
  bool has_chunks();
  std::size_t packed_size(job_list list);
  void set_packed_size(job_list list, std::size_t entries);

  troupe::decision_tree& tree_;
  const std::string trigger_, runs_, index_path_;
  const bool packs_;
  packed_index index_;
  bool has_inserted_ = false;  ///< The index's znode may be missing.
  std::optional<std::vector<std::string>> trigger_children_;
  std::map<job_list, std::string> first_keys_;
};

/// The number of a znode's children; 0 if it is missing.
std::size_t children_count(troupe::tree_view& tree, const std::string& path);

}  // namespace scheduler
