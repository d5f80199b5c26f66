/// A sorted map in znodes, for more entries than could have a znode each.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/decision.hpp>

#include "codec/index_entries.hpp"
#include "decisions/nodes/work_budget.hpp"

namespace scheduler {

/// Creates a persistent znode that no client may read or change.
void create_closed_node(troupe::decision_tree& tree, const std::string& path,
                        troupe::blob data = {});

/// The entries are in chunks, which are the children of one parent znode. A chunk's name is the
/// exclusive upper bound of its keys in hexadecimal, or `z` for no bound. So one ordered lookup
/// finds a key's chunk, and no operation's cost depends on the number of entries.
///
/// An object serves one decision. It reads each chunk once, and `commit` writes the new and the
/// changed ones. A chunk inherits the parent's ACL.
class packed_index {
public:
  using entry = std::pair<std::string, std::string>;
  static constexpr std::size_t max_chunk_bytes = 2'048;

  /// `parent` must exist before `commit`. Each changed chunk counts against `budget`.
  packed_index(troupe::decision_tree& tree, std::string parent, work_budget& budget)
      : tree_(tree), parent_(std::move(parent)), budget_(budget) {}

  [[nodiscard]] std::optional<std::string> find(std::string_view key);
  /// Returns up to `limit` entries that begin with `prefix`, from the key `prefix + from` on.
  [[nodiscard]] std::vector<entry> scan(std::string_view prefix, std::size_t limit,
                                        std::string_view from = {});
  /// Counts the keys in [from, until): exactly if they are few, and else by their chunks. Subtracts
  /// the listed chunks from `allowance`, and stops counting when that is used up.
  [[nodiscard]] std::size_t estimate(std::string_view from, std::string_view until,
                                     std::size_t& allowance);
  /// Keys and values have at most 255 bytes.
  void set(std::string_view key, std::string_view value);
  /// Returns false if the key is missing.
  bool try_erase(std::string_view key);
  /// Refuses the decision if the key is missing.
  void erase(std::string_view key);
  void commit();

private:
  struct chunk {
    index_entries entries = {};
    bool is_stored = false;  ///< Its znode exists.
    bool is_changed = false;
    /// No chunk lies between this key and the chunk, apart from those in `chunks_`.
    std::optional<std::string> first_after = {};
  };
  using chunk_map = std::map<std::string, chunk, std::less<>>;

  /// Returns the first chunk whose bound exceeds the key, or `chunks_.end()`.
  chunk_map::iterator chunk_of(std::string_view key);
  chunk_map::iterator add_chunk(std::string_view bound);
  void mark_changed(chunk& changed);
  void split_if_full(chunk& full);

  troupe::decision_tree& tree_;
  const std::string parent_;
  work_budget& budget_;
  chunk_map chunks_;  ///< The chunks that this decision has read or added, by their bounds.
};

}  // namespace scheduler
