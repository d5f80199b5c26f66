/// Machines with clients that write and read all the time, and the check of every tree served.
#pragma once

#include <cstdint>
#include <deque>
#include <filesystem>
#include <functional>
#include <stdexcept>
#include <string>
#include <vector>

#include "test/simulation/accidents/machine.hpp"
#include "test/simulation/accidents/write_ledger.hpp"

namespace troupe::test::accidents {

/// Ends a run.
struct violation : std::runtime_error {
  using std::runtime_error::runtime_error;
};

using machines = std::vector<machine*>;

struct backup_copy {
  std::filesystem::path file;
  write_set writes;
};

class site {
public:
  /// The seed also chooses three or five members, and whether they have a secret. All are down.
  site(std::uint64_t seed, const planted_bug* bug);
  ~site();
  site(const site&) = delete;
  site& operator=(const site&) = delete;

  /// The machines that the clients use, in the order of their ids.
  [[nodiscard]] const machines& members() const noexcept { return members_; }
  [[nodiscard]] machines shuffled_members();
  [[nodiscard]] bool has_secret() const noexcept { return has_secret_; }
  [[nodiscard]] prng& random() { return world_.random(); }
  [[nodiscard]] testing::simulation& world() noexcept { return world_; }
  /// The number of writes that clients know to have succeeded.
  [[nodiscard]] std::uint64_t acknowledged() const noexcept { return acknowledged_; }
  /// A real directory that ends with the site.
  [[nodiscard]] const std::filesystem::path& scratch() const noexcept { return scratch_; }

  /// Puts new machines in the place of `lost`, which keep the former deployment file.
  void replace_machines(const machines& lost);
  /// The operator has chosen to continue with these writes and no others. All members are down.
  void reset_ledger(const write_set& writes) { ledger_ = write_ledger{writes}; }

  /// The following functions run the world, and throw `violation` if a member serves a wrong tree.
  void run_for(nanoseconds length);
  /// Also throws if `goal` is not reached in half a minute.
  void run_until(const std::function<bool()>& done, const std::string& goal);
  /// Runs for a random time between microseconds and seconds.
  void pause();
  /// Runs until all of `group` serve, have acknowledged more writes, and hold all such writes.
  void settle(const machines& group);
  /// Copies a member's newest snapshot, which then lacks some acknowledged writes.
  backup_copy save_backup();

private:
  machine& add_machine(const std::string& host, server_id id);
  void step(bool writes);
  void write_once();
  void check_tree(machine& member, monotonic_time cutoff);

  testing::simulation world_;
  const planted_bug* bug_;
  bool has_secret_;
  std::filesystem::path scratch_;
  write_ledger ledger_;
  std::uint64_t attempts_ = 0, acknowledged_ = 0, backups_ = 0;
  std::string finding_;  ///< The first wrong tree; empty if there was none.
  std::vector<std::string> hosts_;
  machines members_;
  std::deque<machine> machines_;  ///< Last, because their clients' callbacks use the other fields.
};

}  // namespace troupe::test::accidents
