/// Checks each method of a recipe against the rules for all recipes
/// (docs/extend/recipe-contract.md).
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace troupe::sdk {
class catalog;
}

namespace troupe::testing {

class sim_client;

/// The effect of a sample on the znodes of the mount.
enum class call_effect : std::uint8_t {
  reads,    ///< Changes nothing.
  adds,     ///< Accepts new work, so a full mount must refuse it.
  updates,  ///< Changes existing state. A full mount may refuse it.
  frees,    ///< Consumes, releases, deletes or admits a consumer: must work in a full mount.
  waits,    ///< Cannot complete yet. It does not count as the sample of its method.
};

struct sample_call {
  std::string method;
  call_effect effect = call_effect::reads;
  /// A JSON object without `wait_ms`. `${take/messages/0/receipt}` stands for that value in the
  /// latest results of the method `take`, and `${session}` for the id of the caller's session.
  std::string params = "{}";
  /// Runs before the call, as a super user, to write znodes that no method writes.
  std::function<void(sim_client&)> prepare = {};
};

/// A message from another recipe. The checks choose its id and its sender.
struct sample_message {
  std::string target;
  std::string data = {};
};

/// A call to one of a contract's other components, such as one that defines a job.
struct setup_call {
  std::string component;
  std::string method;
  std::string params = "{}";  ///< In JSON.
};

struct recipe_contract {
  /// Registers the recipe's type, unless `plugins` loads it.
  std::function<void(sdk::catalog&)> add_types = {};
  /// Libraries, as in `sim_ensemble_options`.
  std::string plugins = {};
  std::string mount;
  /// The recipe's entry in a deployment file, without its braces, `mount` and `max_mount_bytes`.
  std::string component;
  /// Further components, as in `sim_ensemble_options`.
  std::string others = {};
  /// Calls that succeed in this order in an empty mount; at least one for each method.
  std::vector<sample_call> samples;
  /// Paths, relative to the mount, at which an invalid znode must not disturb the samples. Each
  /// znode is created as soon as its parent exists.
  std::vector<std::string> garbage = {"garbage"};
  /// Calls that must succeed after the samples, to delete the items that `garbage` has damaged.
  std::vector<sample_call> garbage_cleanup = {};
  /// Methods that check no ACL, because they act only on what the caller's session holds.
  std::vector<std::string> session_scoped = {};
  /// False if the recipe recognises a retry by its own znodes, and so only while these exist.
  bool keeps_retry_records = true;
  /// Without `keeps_retry_records`: a delayed attempt changes nothing even after later calls have
  /// deleted those znodes.
  bool ignores_late_attempts = false;
  /// Methods whose overlapping attempts may get different results, such as "accepted" and
  /// "duplicate".
  std::vector<std::string> idempotent = {};
  /// Results that are fencing tokens, such as "join/token". They must grow across a restore.
  std::vector<std::string> tokens = {};
  /// Calls that prepare the `others` before the first sample.
  std::vector<setup_call> setup = {};
  /// Messages that the recipe accepts after the samples; at least one if it has `on_message`.
  std::vector<sample_message> messages = {};
  /// Methods whose new calls may overtake the waiting ones, as with `wake::one_per_child`.
  std::vector<std::string> may_overtake = {};
};

/// Runs the samples on three simulated servers, once or more for each check. Returns one line for
/// each violation, as "CHECK: METHOD: problem".
[[nodiscard]] std::vector<std::string> contract_violations(const recipe_contract& contract,
                                                           std::uint64_t seed = 1);

/// Checks that ever new names leave nothing behind. `life` uses an object from its first call to
/// its last, with `${unique}` in its name. It runs twice, with two names and sessions. The second
/// time must add no znode or timer that outlasts its session by `retention`.
/// Returns one line for each leftover. The contract's samples are not used.
[[nodiscard]] std::vector<std::string>
leftover_violations(const recipe_contract& contract, const std::vector<sample_call>& life,
                    std::chrono::seconds retention = std::chrono::seconds{5},
                    std::uint64_t seed = 1);

}  // namespace troupe::testing
