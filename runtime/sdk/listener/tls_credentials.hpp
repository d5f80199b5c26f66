/// The current certificate, key and trust store of one component.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include <troupe/base/tls.hpp>
#include <troupe/sdk/metrics.hpp>
#include <troupe/sdk/ports.hpp>

namespace troupe::sdk {

/// Polls the files' contents on a worker thread. Unlike a watch on names, that also notices a
/// replaced symbolic link or mount, which is how Kubernetes updates a secret.
class tls_credentials {
public:
  /// Reads and loads the files at once. Blocks.
  static result<std::unique_ptr<tls_credentials>> load(ports& ports, metrics& registry,
                                                       std::string component, tls::settings names);

  [[nodiscard]] const tls::context& current() const noexcept { return *current_; }
  [[nodiscard]] const tls::shared_context& shared() const noexcept { return current_; }

  std::function<void()> on_reload;  ///< Called after `current` has changed. May be null.

private:
  /// What the polls remember. After `load`, only the worker's jobs use it.
  struct watched_files {
    tls::settings names;
    tls::files loaded;
    /// The previous poll's reading, if it differed from `loaded`.
    std::optional<result<tls::files>> previous;
  };
  struct poll_outcome {
    bool settling = false;  ///< The files have changed since the previous poll.
    tls::shared_context reloaded;
    std::string error;
  };

  tls_credentials(ports& ports, metrics& registry, std::string component, watched_files files,
                  tls::shared_context first);
  static poll_outcome examine(disk& from, watched_files& files, wall_time now);
  void poll_after(nanoseconds delay);
  void poll();
  void apply(const poll_outcome& outcome);

  ports& ports_;
  const std::string component_;
  const std::shared_ptr<watched_files> files_;
  const std::uint32_t lane_;
  tls::shared_context current_;
  std::string logged_error_;  ///< A lasting error is logged once.
  gauge expiry_;
  gauge reload_failing_;
  timer timer_;
  /// Expires with this object, so that a poll that finishes later is ignored.
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace troupe::sdk
