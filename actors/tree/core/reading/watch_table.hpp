/// Who watches what.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <limits>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>
#include <absl/container/inlined_vector.h>

#include <troupe/base/acl.hpp>
#include <troupe/base/operation.hpp>

#include "actors/tree/core/reading/watch_budget.hpp"
#include "actors/tree/core/state/slab_memory.hpp"
#include "actors/tree/core/state/text_hash.hpp"

namespace troupe::tree {

/// The kinds of watch that one connection can have at one path, independently of each other. A
/// persistent watch counts as an entry of both of ZooKeeper's tables (data and child watches), a
/// recursive one as an entry of the data table that also matches everything below.
enum watch_kind : std::uint8_t {
  watch_data = 1,   ///< one-shot, set by exists and getData
  watch_child = 2,  ///< one-shot, set by getChildren
  watch_persistent = 4,
  watch_recursive = 8,
};

/// All watches of this server. Recipients come in the order of their ids, so that equal histories
/// give equal outputs.
///
/// A million watches of as many paths take 70 bytes each: a watcher has a number here, and a path
/// one block of slab memory.
class watch_table {
public:
  /// The watched paths of closed connections that one slice removes.
  static constexpr std::size_t slice_size = 4096;

  watch_table() = default;
  ~watch_table();
  watch_table(const watch_table&) = delete;
  watch_table& operator=(const watch_table&) = delete;

  /// Returns false if the budget refuses the watch. A further kind at a watched path costs nothing.
  bool add(watcher_id watcher, std::string_view path, watch_kind kind, const identities& who);
  /// Whether the watcher has one of the watches that `selector` selects at this path.
  [[nodiscard]] bool has(watcher_id watcher, std::string_view path, watch_selector selector) const;
  /// Whether any watcher has a data or child watch at this path, which a deletion would end.
  [[nodiscard]] bool has_one_time_watch(std::string_view path) const;
  /// The number of watchers with a watch of any kind at this path.
  [[nodiscard]] std::size_t watchers_at(std::string_view path) const;
  /// Removes them; false if there was none.
  bool remove(watcher_id watcher, std::string_view path, watch_selector selector);

  /// From now on these identities decide which events the watcher sees.
  void set_identities(watcher_id watcher, identities who);
  [[nodiscard]] const identities& identities_of(watcher_id watcher) const;
  /// The watcher gets no further event. Its watches are removed at once as far as the present slice
  /// of work allows, and the counts include the others until `sweep` has removed them.
  void remove_all(watcher_id watcher);
  /// Begins a new slice of work for `remove_all`.
  void renew_slice() noexcept { slice_left_ = slice_size; }
  [[nodiscard]] bool needs_sweep() const noexcept { return !leaving_.empty(); }
  /// Removes one slice of the watches that `remove_all` has left.
  void sweep();
  /// Removes all watchers of a lane.
  void remove_lane(std::uint32_t lane);
  /// Records `role::tree::attach_lane::zookeeper_watches`, which outlasts `remove_lane`.
  void set_zookeeper_lane(std::uint32_t lane, bool is_zookeeper) {
    if (is_zookeeper)
      zookeeper_lanes_.insert(lane);
    else
      zookeeper_lanes_.erase(lane);
  }
  [[nodiscard]] bool is_zookeeper_lane(std::uint32_t lane) const {
    return zookeeper_lanes_.contains(lane);
  }

  /// Records `role::tree::attach_lane::unlimited_watches` for the lane's future watchers.
  void set_unlimited_lane(std::uint32_t lane, bool is_unlimited) {
    if (is_unlimited)
      unlimited_lanes_.insert(lane);
    else
      unlimited_lanes_.erase(lane);
  }
  void set_max_bytes(std::uint64_t bytes) noexcept { budget_.set_limit(bytes); }
  /// The watches of a closed connection count against its client until they are swept.
  [[nodiscard]] const watch_budget& budget() const noexcept { return budget_; }

  /// Watchers that data-table events at `path` go to, recursive ones of its ancestors included;
  /// their one-shot watches are consumed. `reaches` says whether a caller's recursive watch on an
  /// ancestor counts.
  using reach_test =
      std::function<bool(watcher_id watcher, const identities& caller, std::string_view ancestor)>;
  std::vector<watcher_id> take_data(std::string_view path, const reach_test& reaches = {});
  /// The same for the child table, which knows no recursion.
  std::vector<watcher_id> take_child(std::string_view path);

  /// Entries of both tables.
  [[nodiscard]] std::uint64_t size() const noexcept { return entries_; }
  [[nodiscard]] std::uint64_t path_count() const noexcept { return paths_.size(); }
  /// Watchers with at least one watch.
  [[nodiscard]] std::uint64_t watcher_count() const noexcept { return watching_; }
  /// Every watcher's paths in the data table, both sorted; of a larger table `most` watches of any
  /// kind are looked at, and it is left open which.
  [[nodiscard]] std::vector<std::pair<watcher_id, std::vector<std::string>>>
  data_watches(std::size_t most = std::numeric_limits<std::size_t>::max()) const;

private:
  using handle = slab_memory::handle;
  /// A watcher at a place: its number and, in the lowest four bits, the kinds of its watches.
  using entry = std::uint32_t;
  struct connection {
    watcher_id id;
    identities who;
    absl::flat_hash_set<handle> places;
    watch_budget::account account;
    bool has_added = false;  ///< The first watch decides which client the account belongs to.
    bool is_leaving = false;
  };
  /// All watches at one path; never empty. The path follows in the same block, or its address.
  struct place {
    absl::InlinedVector<entry, 4> watchers;  ///< sorted
    std::uint32_t path_size = 0;

    [[nodiscard]] char* tail() noexcept { return reinterpret_cast<char*>(this + 1); }
    [[nodiscard]] std::string_view path() const noexcept;
  };
  struct place_hash {
    using is_transparent = void;
    const slab_memory* memory;
    std::size_t operator()(std::string_view path) const noexcept { return text_hash{}(path); }
    std::size_t operator()(handle which) const noexcept {
      return (*this)(static_cast<const place*>(memory->at(which))->path());
    }
  };
  struct place_equal {
    using is_transparent = void;
    const slab_memory* memory;
    bool operator()(handle a, handle b) const noexcept { return a == b; }
    bool operator()(handle a, std::string_view path) const noexcept {
      return static_cast<const place*>(memory->at(a))->path() == path;
    }
    bool operator()(std::string_view path, handle a) const noexcept { return (*this)(a, path); }
  };

  [[nodiscard]] place& at(handle which) const noexcept {
    return *static_cast<place*>(memory_.at(which));
  }
  [[nodiscard]] handle find(std::string_view path) const;
  handle make_place(std::string_view path);
  void remove_place(handle which);
  std::uint32_t number_of(watcher_id watcher);
  /// Takes kinds from a watcher's watches here; returns which of them there were. The place is
  /// removed with its last watch.
  std::uint8_t drop(handle where, std::uint32_t number, std::uint8_t kinds);
  void spend_slice();
  void note_dropped(std::uint8_t kinds) noexcept;
  void left(std::uint32_t number, handle where);
  std::vector<watcher_id> consume(std::string_view path, std::uint8_t interested,
                                  std::uint8_t consumed);

  slab_memory memory_;
  absl::flat_hash_set<handle, place_hash, place_equal> paths_{0, place_hash{&memory_},
                                                              place_equal{&memory_}};
  /// Every write looks for watches at its path and at each ancestor. These counts answer most of
  /// those lookups without hashing the path.
  static constexpr std::size_t length_classes = 128;
  std::array<std::uint32_t, length_classes> places_by_length_{};
  absl::flat_hash_map<watcher_id, std::uint32_t> numbers_;
  std::vector<connection> watchers_;  ///< by number
  std::vector<std::uint32_t> free_numbers_;
  std::deque<std::uint32_t> leaving_;  ///< The numbers of removed watchers that still have watches.
  /// The places of the first of them. An event may have consumed some since.
  std::vector<handle> places_to_sweep_;
  std::size_t slice_left_ = slice_size;
  absl::flat_hash_set<std::uint32_t> zookeeper_lanes_;
  absl::flat_hash_set<std::uint32_t> unlimited_lanes_;
  watch_budget budget_;
  std::uint64_t entries_ = 0;
  std::uint64_t recursive_ = 0;
  std::uint64_t watching_ = 0;
};

}  // namespace troupe::tree
