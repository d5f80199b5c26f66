/// Carries a long-running command through outages (docs/use/long-running.md).
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include <nlohmann/json_fwd.hpp>

#include <troupe/client/outage_tracker.hpp>
#include <troupe/commands/command_spec.hpp>
#include <troupe/commands/workplace.hpp>

namespace troupe::cli {

/// The value of `--max-outage` when the option is absent.
inline constexpr double unlimited_outage = -1;

/// Declares the option `--max-outage`. `seconds` should be `unlimited_outage` before.
argument_spec* add_max_outage(command_spec& command, double& seconds);
/// Converts the option's value for an `outage_tracker`.
[[nodiscard]] std::optional<nanoseconds> outage_limit(double max_outage_s);

/// Replaces a command's session when it is lost, and reports that on stderr. Inside the shell, or
/// with a `max_outage_s` of zero, it replaces none.
///
/// All functions but the last two throw `not_admitted` if the login is revoked, and
/// `not_connected` when the command must stop waiting for a session.
class reconnector {
public:
  /// Gets the command's workplace, with the current session.
  using step = std::function<void(workplace&)>;
  using condition = std::function<bool()>;

  reconnector(workplace& first, double max_outage_s);

  /// Runs `work` once. Returns false if it has lost the session or, after a pause, if it has met a
  /// temporary refusal. Other exceptions pass.
  bool attempt(const step& work);
  /// Runs `work` until it returns, in as many sessions as that takes.
  void persist(const step& work);
  /// Calls a method of the recipe at `mount`, as `persist` does.
  nlohmann::ordered_json call(const std::string& mount, const std::string& method,
                              const nlohmann::ordered_json& params);
  /// Whether the current session is alive, as far as the client knows.
  [[nodiscard]] bool has_session();
  /// Opens a new session if the current one is lost. Returns false if `is_cancelled`, which is
  /// polled meanwhile, has become true before.
  bool ensure_session(const condition& is_cancelled = {});

  [[nodiscard]] session& current() { return replacement_ ? *replacement_ : first_.with; }
  /// Begins at 1, and grows with each new session.
  [[nodiscard]] std::uint64_t session_number() const { return session_number_; }

private:
  [[nodiscard]] bool is_session_over();
  void note_loss(const std::string& reason);
  void note_failure(const std::string& reason);
  void pause(const std::function<void()>& while_waiting);
  void report(const std::string& message) const;

  workplace& first_;
  const bool reconnects_;
  client::outage_tracker outage_;
  std::unique_ptr<session> replacement_;  ///< Null until the first session has been replaced.
  std::uint64_t session_number_ = 1;
};

}  // namespace troupe::cli
