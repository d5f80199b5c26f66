/// Runs the SASL logins of a gateway on a worker thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <troupe/base/result.hpp>
#include <troupe/sdk/options.hpp>
#include <troupe/sdk/ports.hpp>

#include "actors/gateway/zookeeper/core/sasl_result.hpp"
#include "actors/gateway/zookeeper/sasl/sasl_options.hpp"

namespace troupe::zk {

/// The state of one connection's login between its steps.
class sasl_login;

/// Every login reads the users file or the keytab again, so a change needs no restart. Callbacks
/// run on the reactor's thread, and not at all once the service is destroyed.
class sasl_service {
public:
  /// Returns null if the options enable no mechanism.
  static std::unique_ptr<sasl_service> create(const sdk::option_values& options,
                                              const sdk::ports& ports);

  sasl_service(sasl_settings settings, const sdk::ports& ports);

  /// Later steps of logins use these settings.
  void use(sasl_settings changed) {
    settings_ = std::make_shared<const sasl_settings>(std::move(changed));
  }

  /// Finds out whether the files are valid and the mechanisms are installed.
  void verify(std::function<void(std::optional<failure>)> done);

  /// Processes a client's token. The connection owns `login`, which is null at first; destroying it
  /// cancels the step. The previous step of the same login must have ended.
  void step(std::shared_ptr<sasl_login>& login, std::string token,
            std::function<void(sasl_result)> done);

private:
  template <class Job, class Done>
  void run(Job job, Done done);

  std::shared_ptr<const sasl_settings> settings_;
  sdk::workers& workers_;
  sdk::disk& disk_;
  const std::uint32_t lane_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();  ///< Callbacks hold it weakly.
};

}  // namespace troupe::zk
