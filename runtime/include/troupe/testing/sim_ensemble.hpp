/// A simulated ensemble with faults, for the tests of plugin authors.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include <troupe/base/restore_info.hpp>
#include <troupe/sdk/component_type.hpp>
#include <troupe/testing/sim_client.hpp>
#include <troupe/testing/sim_host.hpp>
#include <troupe/testing/simulation.hpp>

namespace troupe::testing {

struct sim_ensemble_options {
  std::uint32_t members = 3;
  /// Lines below `components:` of each member's deployment file, beside those of an ensemble with
  /// `gateway.local` (called `local`): "  locks: { type: recipe.lock, mount: /locks }\n". An
  /// indentation of two spaces. A line with the name of a built-in one replaces it.
  std::string components = {};
  /// Puts the types of the plugin under test beside the built-in ones.
  std::function<void(sdk::catalog&)> add = {};
  sim_network_options network = {};
  /// Each member has a `sim_host`, so that recipes can be called. Not beside a `gateway.rpc` or
  /// another host.
  bool host = false;
  /// Plugins that are loaded from their libraries, as in a deployment file: "orders", or
  /// "{ path: build/liborders.so }"; several with commas between them.
  std::string plugins = {};
  /// More options of `peer.tcp`, with commas between them: "tls: required, tls_ca: ca.pem".
  std::string peer_options = {};
  /// Options of `tree.znode`, with commas between them: "max_bytes: 1MiB".
  std::string tree_options = {};
};

/// The state of an ensemble at one moment: the files of its leader, by path.
struct sim_backup {
  std::map<std::string, std::string> files;
};

struct sim_restore_options {
  bool run_missed = false;  ///< As `--run-missed`.
};

/// Three servers, or as many as wanted, in one thread and in virtual time, each with a client in
/// it, and faults from the seed:
///
///     sim_ensemble ensemble{seed, {.components = "  mine: { type: mine }\n", .add = my_types}};
///     ensemble.start();
///     ensemble.disturb(5s);
///     ensemble.client(1).create("/a", "data");   // meanwhile servers crash, stop, are cut off
///     ensemble.heal();
///
/// The same seed does the same. Members are numbered from 1.
class sim_ensemble {
public:
  /// @throws std::invalid_argument with all errors of the deployment, as `troupe check` prints
  ///         them.
  explicit sim_ensemble(std::uint64_t seed, sim_ensemble_options options = {});
  ~sim_ensemble();
  sim_ensemble(const sim_ensemble&) = delete;
  sim_ensemble& operator=(const sim_ensemble&) = delete;

  /// Starts whoever is down, ends all faults, and runs until everybody serves. False after a
  /// minute: something is wrong then.
  bool start();

  [[nodiscard]] std::uint32_t size() const;
  [[nodiscard]] sim_server& server(std::uint32_t member);
  [[nodiscard]] sim_client& client(std::uint32_t member);
  /// Who leads and serves now, if somebody does.
  [[nodiscard]] std::optional<std::uint32_t> leader() const;

  /// For `sim_ensemble_options::host`.
  [[nodiscard]] sim_host& host();
  /// Calls a recipe as a client does that insists: at the leader, and again, with the same
  /// parameters, as long as it is answered `not_leader` or not at all. So a call that changes
  /// something says which one it is by its request id. Nothing if there is no other answer within
  /// `limit` of virtual time.
  std::optional<sim_host::answer> call(const sim_call& what,
                                       nanoseconds limit = std::chrono::minutes{1});

  /// Replaces `sim_ensemble_options::components` in this member's deployment file, also for its
  /// later starts, and runs `troupe reload` there. Returns nothing if the member is down, or does
  /// not finish within a minute.
  /// @throws std::invalid_argument with all errors of the deployment.
  std::optional<reload_report> reload(std::uint32_t member, const std::string& components);

  /// Gives this member other `components`, types and `plugins` from its next start on, such as
  /// another release of a recipe.
  /// @throws std::invalid_argument with all errors of the deployment.
  void install(std::uint32_t member, const sim_ensemble_options& release);

  /// The power of this member goes; it is started again by `restart`, or when faults end.
  void crash(std::uint32_t member);
  void restart(std::uint32_t member);
  /// Nobody else hears this member, and it hears nobody, until faults end.
  void isolate(std::uint32_t member);
  /// Its process stands still until faults end.
  void pause(std::uint32_t member);
  /// `sim_server::inject_fault`, and the other running members get the notice at once, unless it
  /// is `lost` or they are cut off. To stall the member after a `slow` notice, `pause` it.
  sdk::fault_notice inject_fault(std::uint32_t member, const sdk::fault_notice& notice,
                                 bool lost = false);

  /// Returns a backup with every acknowledged write.
  /// @throws std::runtime_error if no member leads within a minute.
  [[nodiscard]] sim_backup backup();
  /// Crashes all members, replaces their disks, and restores member 1. Call `start` next. The
  /// backup's sessions last until their timeout.
  /// @throws std::runtime_error if the restore fails.
  restore_info restore(const sim_backup& source, sim_restore_options options = {});

  /// For so long, one thing after another happens to a minority of members: their power goes, they
  /// are paused, or cut off. It happens while the world is run by this object or its clients.
  /// @param longest of a single fault. Sessions expire in one that is longer than their timeout.
  void disturb(nanoseconds length, nanoseconds longest = std::chrono::milliseconds{1600});
  /// How many faults there were.
  [[nodiscard]] std::size_t faults() const;
  /// Ends all faults, also those that `disturb` still has in store; runs until everybody serves.
  bool heal() { return start(); }

  /// Runs until `done` holds, or `limit` of virtual time has passed. Returns whether it holds.
  bool run_until(const std::function<bool()>& done, nanoseconds limit = std::chrono::minutes{1});
  void run_for(nanoseconds length);
  [[nodiscard]] simulation& world();

private:
  struct state;
  std::unique_ptr<state> state_;
};

}  // namespace troupe::testing
