/// Decides which reclaimable data of all mounts has to go.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <troupe/base/room.hpp>

#include "actors/tree/core/deciding/overlay.hpp"
#include "actors/tree/core/deciding/removal_history.hpp"
#include "actors/tree/core/deciding/size_budget.hpp"
#include "actors/tree/core/deciding/watch_knowledge.hpp"
#include "actors/tree/core/options.hpp"

namespace troupe::tree {

/// Empty unless this server leads. It keeps the reclaimable sums of `size_budget` and of the quotas
/// up to date.
class room_ledger final : public room_access {
public:
  /// Asks about the object at `path`, which goes with the subtree at `top`.
  struct watch_question {
    std::string path;
    std::string top;
  };

  /// All must outlive it.
  room_ledger(const state& committed, const tree_options& options, overlay& pending,
              size_budget& budget)
      : committed_(committed), options_(options), pending_(pending), budget_(budget) {}

  void offer(const std::string& path, reclaimable data) override;
  void withdraw(const std::string& path) override;
  void end_pass(const std::string& mount) override;
  void set_min_idle(const std::string& counted, milliseconds min_idle) override;
  [[nodiscard]] std::uint64_t offers_in(const std::string& mount) const override;
  [[nodiscard]] counted_objects counted_at(const std::string& counted) const override;
  [[nodiscard]] bool is_watched(const std::string& path) const override;
  [[nodiscard]] std::string limit_above(const std::string& path, fill level) override;
  [[nodiscard]] due_objects due(const std::string& mount, object_count own, wall_time elapsed,
                                std::size_t max) override;
  void note_removal(const std::string& path, const std::string& limit, wall_time elapsed) override;

  /// Returns the next objects to ask the members about, those that are due first. It stops at
  /// `max_objects`, or once they have `max_znodes`. An object stays listed until `note_watches`.
  [[nodiscard]] std::vector<watch_question> watch_questions(std::size_t max_objects,
                                                            std::int64_t max_znodes) const;
  void note_watches(const std::string& path, bool has_watch, wall_time elapsed);
  /// Clients may be about to set their watches again, so no object is due before `elapsed`.
  void hold_objects_until(wall_time elapsed) noexcept;

  /// For a recipe that has stopped or restarted.
  void forget(const std::string& mount);
  void clear();
  [[nodiscard]] removal_history& removals() noexcept { return removals_; }
  [[nodiscard]] const removal_history& removals() const noexcept { return removals_; }

private:
  /// When data goes. A stage begins only if the earlier ones cannot free enough.
  enum stage : std::uint8_t { at_nine_tenths, when_full, last_of_all, not_yet, stage_count };
  enum class limit_kind : std::uint8_t { quota, mount, bulk, tree };
  /// The address is that of a quota's account or of a mount, and otherwise null.
  using limit_key = std::pair<limit_kind, const void*>;
  /// Exists while it counts an offer.
  struct limit_entry {
    limit_key key;
    std::string name = {};
    const mount_table::mount* mount = nullptr;
    std::shared_ptr<quota_table::account> account = {};
    std::string quota_subject = {};
    bool counts_only_data = false;
    std::array<room_size, stage_count> offered = {};
    std::array<std::int64_t, stage_count> objects = {};  ///< Without the offers of messages.
    std::int64_t offers = 0, young_offers = 0;
    quota_usage missing = {};  ///< Within `due`: what the older offers do not free.

    [[nodiscard]] quota_usage cost_of(const room_size& size) const noexcept {
      return {size.znodes, counts_only_data ? size.data_bytes : size.stored_bytes};
    }
    /// The cost of the stages before `end`.
    [[nodiscard]] quota_usage cost_before(stage end) const noexcept;
  };
  struct entry {
    reclaimable data = {};
    std::vector<limit_entry*> limits = {};
    watch_knowledge watches = {};
    bool is_renewed = true;

    [[nodiscard]] bool is_object() const noexcept { return !data.recent_messages; }
    /// The part of the data that goes in this stage.
    [[nodiscard]] room_size size_in(stage when) const noexcept;
  };
  using entries = std::map<std::string, entry>;
  struct removal_order {
    bool operator()(const entries::value_type* a, const entries::value_type* b) const {
      return std::tie(a->second.data.is_foreign, a->second.data.last_used, a->first) <
             std::tie(b->second.data.is_foreign, b->second.data.last_used, b->first);
    }
  };
  struct due_request;

  /// Adds the entries that are missing. The caller must then count something in them, or drop them.
  std::vector<limit_entry*> limits_of(const std::string& path);
  /// `sign` is 1 to add the entry to its limits, or -1 to subtract it.
  void count_offer(const entry& counted, std::int64_t sign);
  void publish(const limit_entry& limit);
  void drop_if_unused(const limit_entry& limit);
  entries::iterator erase_offer(entries::iterator offer);
  /// How far the limit is above `level`, with the draft. Not positive if it is below.
  [[nodiscard]] quota_usage excess_of(const limit_entry& limit, fill level) const;
  /// Returns the usage with the draft, and the maximum. A negative maximum means no limit.
  [[nodiscard]] std::pair<quota_usage, quota_usage> usage_of(const limit_entry& limit) const;
  /// Sets each limit's `missing`, and returns the number of limits that the stage can lower.
  std::size_t begin_stage(stage when);
  [[nodiscard]] std::int64_t surplus_in(stage when, const due_request& request) const;
  void plan_stage(stage when, due_request& request);

  const state& committed_;
  const tree_options& options_;
  overlay& pending_;
  size_budget& budget_;
  std::map<limit_key, limit_entry> limits_;
  entries offers_;
  std::set<const entries::value_type*, removal_order> by_age_;  ///< The offers that are not young.
  std::map<std::string, counted_objects> counted_;              ///< By `reclaimable::counted`.
  /// The offered objects to ask about: those that are due, new ones, and renewed ones.
  std::array<std::set<std::string>, 3> questions_;
  wall_time held_until_;
  removal_history removals_;
};

}  // namespace troupe::tree
