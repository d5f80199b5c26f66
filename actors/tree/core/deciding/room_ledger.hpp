/// Decides which reclaimable data of all mounts has to go.
#pragma once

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
#include "actors/tree/core/deciding/size_budget.hpp"
#include "actors/tree/core/options.hpp"

namespace troupe::tree {

/// Empty unless this server leads. It keeps the reclaimable sums of `size_budget` and of the quotas
/// up to date.
class room_ledger final : public room_access {
public:
  /// All must outlive it.
  room_ledger(const state& committed, const tree_options& options, overlay& pending,
              size_budget& budget)
      : committed_(committed), options_(options), pending_(pending), budget_(budget) {}

  void offer(const std::string& path, reclaimable data) override;
  void withdraw(const std::string& path) override;
  void end_pass(const std::string& mount) override;
  void set_history(const std::string& path, room_size size) override;
  [[nodiscard]] std::uint64_t offers_in(const std::string& mount) const override;
  [[nodiscard]] std::uint64_t offers_counted_at(const std::string& counted) const override;
  [[nodiscard]] std::string limit_above(const std::string& path, fill level) const override;
  [[nodiscard]] std::vector<due_object> due(const std::string& mount, std::uint64_t surplus,
                                            std::size_t max) override;
  void note_removal(const std::string& limit, wall_time elapsed) override;

  /// For a recipe that has stopped or restarted.
  void forget(const std::string& mount);
  void clear();
  /// Names the limits for which data was removed within the last hour. `now` is calendar time.
  [[nodiscard]] std::vector<std::string> recent_limits(wall_time now) const;

private:
  enum class limit_kind : std::uint8_t { quota, mount, bulk, tree };
  /// The address is that of a quota's account or of a mount, and otherwise null.
  using limit_key = std::pair<limit_kind, const void*>;
  /// Exists while it counts an offer or a history.
  struct limit_entry {
    limit_key key;
    std::string name = {};
    const mount_table::mount* mount = nullptr;
    std::shared_ptr<quota_table::account> account = {};
    std::string quota_subject = {};
    bool counts_only_data = false;
    room_size offered = {}, history = {};
    std::uint64_t offers = 0;
    quota_usage missing = {};  ///< Within `due`: what the older offers do not free.

    [[nodiscard]] quota_usage cost_of(const room_size& size) const noexcept {
      return {size.znodes, counts_only_data ? size.data_bytes : size.stored_bytes};
    }
  };
  struct entry {
    reclaimable data = {};
    std::vector<limit_entry*> limits = {};
    bool is_renewed = true;
  };
  using entries = std::map<std::string, entry>;
  struct removal_order {
    bool operator()(const entries::value_type* a, const entries::value_type* b) const {
      return std::tie(a->second.data.is_foreign, a->second.data.last_used, a->first) <
             std::tie(b->second.data.is_foreign, b->second.data.last_used, b->first);
    }
  };

  /// Adds the entries that are missing. The caller must then count something in them.
  std::vector<limit_entry*> limits_of(const std::string& path);
  /// `sign` is 1 to add the entry to its limits, or -1 to subtract it.
  void count_offer(const entry& counted, std::int64_t sign);
  void count_history(const entry& counted, std::int64_t sign);
  void drop_if_unused(const limit_entry& limit);
  entries::iterator erase_offer(entries::iterator offer);
  /// How far the limit is above `level`, with the draft. Not positive if it is below.
  [[nodiscard]] quota_usage excess_of(const limit_entry& limit, fill level) const;
  [[nodiscard]] quota_usage quota_excess_of(const limit_entry& limit, fill level) const;
  [[nodiscard]] std::int64_t bulk_excess(fill level) const;

  const state& committed_;
  const tree_options& options_;
  overlay& pending_;
  size_budget& budget_;
  std::map<limit_key, limit_entry> limits_;
  entries offers_, histories_;
  std::set<const entries::value_type*, removal_order> by_age_;  ///< All of `offers_`.
  std::map<std::string, std::int64_t> counted_;  ///< The offers by `reclaimable::counted`.
  std::map<std::string, wall_time> removals_;    ///< The latest for each limit.
};

}  // namespace troupe::tree
