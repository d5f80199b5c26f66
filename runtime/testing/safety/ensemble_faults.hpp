/// Everything that can happen to an ensemble, chosen from a seed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include <troupe/testing/simulation.hpp>

#include "runtime/testing/safety/disk_damage.hpp"
#include "runtime/testing/safety/ensemble_members.hpp"
#include "runtime/testing/safety/ensemble_watch.hpp"

namespace troupe::test::inline safety {

/// Begins faults, several at a time, and ends each after a while. All of them together leave what a
/// majority has on its disks: only one directory at a time is lost or damaged, and no other before
/// that member counts again.
class ensemble_faults {
public:
  ensemble_faults(testing::simulation& world, ensemble& all, ensemble_watch& watch, history& facts);

  /// Something happens.
  void begin_one();
  /// The delay grows into a member, out of it, or both ways. Then the links recover, or are
  /// cut, muted or reset, or the member loses power. If the member has the index `i`, the host
  /// `holders[i]` may then lose all members.
  void begin_congestion(const std::vector<std::string>& holders);
  /// Only a learner lags, so no election ends the fault. Either the delay grows into it, and then
  /// it is muted; or the delay grows out of it, and then its links are reset or it loses power.
  /// `holders` is as above.
  void begin_learner_lag(const std::vector<std::string>& holders);
  /// A machine is suspended. It mostly wakes without its peers, but within its clients' reach.
  void begin_suspend();
  /// What is due to end, ends.
  void end_due();
  /// Everything heals.
  void end_all();
  [[nodiscard]] std::size_t active() const noexcept { return active_.size(); }

  /// Members that stopped by themselves had a reason, or that is a violation; their power goes, or
  /// not, and they are started again later. To be called often.
  void look_at_members();
  /// A process is at the end that `at_a_write` planned for it.
  [[nodiscard]] bool somebody_is_gone() const;
  void start(ensemble_member& who);

  /// How often each kind has been chosen, by name.
  [[nodiscard]] const std::map<std::string, std::size_t>& counts() const noexcept {
    return counts_;
  }

private:
  struct happening {
    monotonic_time until;
    std::function<void()> undo;
  };
  using method = void (ensemble_faults::*)();
  struct kind {
    const char* name;
    unsigned weight;
    method begin;
  };
  static const std::vector<kind>& kinds();

  // One for each kind. One that cannot be at this moment does nothing.
  void power_cut();
  void power_cut_at_a_write();
  void power_cut_of_all();
  void restart();
  void broken_connections();
  void partition();
  void one_way();
  void leader_alone();
  void leader_without_clients();
  void pause();
  void clock_jump();
  void moved_host();
  void wrong_name();
  void slow_disk();
  void stalled_workers();
  void write_error();
  void sync_error();
  void full_disk();
  void lost_directory();
  void flipped_bits();
  void lost_write();
  void misdirected_write();
  void lost_log_end();
  void started_alone();
  void foreign_directory();

  void end_congestion(ensemble_member& member, const std::vector<std::string>& peers,
                      const std::string& holder);
  void lose_heartbeats(ensemble_member& member, const std::string& holder, bool is_power_cut);

  ensemble_member& somebody();
  ensemble_member* leading();
  ensemble_member& leader_or_somebody();
  void for_a_while(std::uint64_t most_ms, std::function<void()> undo);
  void cut_off(const std::string& one, const std::vector<std::string>& others);
  void crash(ensemble_member& who);
  void resume(ensemble_member& who);
  void start_later(ensemble_member& who, std::uint64_t most_ms);
  void end_slowness(ensemble_member& who);
  void disk_error(ensemble_member& who, const char* word);
  [[nodiscard]] bool all_are_whole() const;
  void damage(disk_damage how);
  [[nodiscard]] std::vector<std::string> hosts_but(const ensemble_member& who) const;

  testing::simulation& world_;
  ensemble& all_;
  ensemble_watch& watch_;
  history& facts_;
  std::vector<happening> active_;
  std::map<std::string, std::size_t> counts_;
  bool chosen_happened_ = false;
  bool is_ending_ = false;  ///< The end of a fault begins no other fault.
};

}  // namespace troupe::test::inline safety
