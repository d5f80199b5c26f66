/// Three simulated servers with the recipe of a contract, and calls to it in JSON.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <troupe/sdk/recipe_schema.hpp>
#include <troupe/testing/recipe_contract.hpp>
#include <troupe/testing/sim_ensemble.hpp>

#include "runtime/testing/contract/mount_admin.hpp"

namespace troupe::testing {

/// A sample whose placeholders are resolved.
struct contract_call {
  const sdk::json_method* method = nullptr;
  std::string params;
  session_id session;
  identity caller;
  std::uint64_t request_id = 0;
  std::int64_t wait_ms = 0;  ///< Ignored by a method without CallOptions.
  bool is_repeated = false;  ///< Only `contract_world::send` passes it on.
};

/// Returns the call's parameters with its `wait_ms`.
std::string params_with_wait(const contract_call& call);

/// The earlier results lack the value that a sample refers to.
struct missing_placeholder : std::runtime_error {
  using std::runtime_error::runtime_error;
};

struct contract_reply {
  bool succeeded = false;
  error_code error = error_code::ok;  ///< Also `ok` for a refusal inside the results.
  std::string text;                   ///< The results in JSON, or the error with its message.
};

/// Every function throws std::runtime_error if the check cannot continue.
class contract_world {
public:
  static constexpr unsigned http_port = 12180, native_port = 12190;

  /// @param options further options of the recipe, each behind a comma.
  contract_world(const recipe_contract& contract, std::uint64_t seed,
                 const std::string& options = {});
  /// The servers have the real gateways on the ports above, so `send` and `send_and_cancel` do not
  /// work. The schema comes from a world of the first kind.
  contract_world(const recipe_contract& contract, std::uint64_t seed, sdk::recipe_schema schema);

  [[nodiscard]] sim_ensemble& ensemble() noexcept { return ensemble_; }
  [[nodiscard]] const std::string& mount() const noexcept { return mount_; }
  /// A world with ports leaves these calls to its first client.
  [[nodiscard]] std::vector<setup_call> take_setup() { return std::exchange(setup_, {}); }
  /// Replaces the owner's session.
  void use_session(session_id session) noexcept { session_ = session; }
  [[nodiscard]] static identity owner() { return {"sasl", "owner"}; }
  [[nodiscard]] const sdk::recipe_schema& schema() const { return *schema_; }
  [[nodiscard]] mount_admin& admin() noexcept { return admin_; }
  /// A client with the second caller's session, and without privileges.
  [[nodiscard]] sim_client& stranger() { return ensemble_.client(2); }

  /// Returns the sample as a call of the owner's session, with a new request id.
  contract_call resolve(const sample_call& sample);
  /// Returns the same call from the second caller, with a new request id.
  contract_call from_stranger(contract_call call);
  /// Returns the call with one string or number changed; nothing if no such change is valid.
  [[nodiscard]] std::optional<contract_call> with_other_params(contract_call call) const;

  [[nodiscard]] sim_call encode(const contract_call& call) const;
  [[nodiscard]] contract_reply decode(const contract_call& call,
                                      const sim_host::answer& answer) const;
  contract_reply send(const contract_call& call);
  /// Cancels the call after `delay`. If that is not zero, the call must still be waiting then.
  contract_reply send_and_cancel(const contract_call& call, nanoseconds delay);
  /// Makes the results available to the placeholders of later samples.
  void keep_results(const contract_call& call, const contract_reply& reply);

  /// Lets another member lead. Sessions survive.
  void change_leader();
  /// Restores the ensemble, and gives both callers new sessions.
  void restore(const sim_backup& source);
  /// Throws if a server has ended or the recipe has restarted.
  void require_healthy();

private:
  [[nodiscard]] const sdk::json_method& method_named(const std::string& name) const;
  [[nodiscard]] std::string value_of(const std::string& placeholder);

  const std::string mount_;
  sim_ensemble ensemble_;
  mount_admin admin_;
  std::optional<sdk::recipe_schema> schema_;  ///< Set by the constructor.
  session_id session_;                        ///< The owner's.
  std::map<const sdk::json_method*, std::string> latest_results_;
  std::uint64_t last_request_id_ = 0;
  int restores_ = 0;
  std::vector<setup_call> setup_;
};

}  // namespace troupe::testing
