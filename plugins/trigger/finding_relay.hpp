/// The option `findings_to`.
#pragma once

#include <vector>

#include <troupe/sdk/findings.hpp>

#include "core/finding_ledger.hpp"
#include "settings.hpp"

namespace triggers {

/// Polls the ensemble's findings, and queues their changes as events of an announcing rule.
class finding_relay final : public sdk::leader_task {
public:
  finding_relay(sdk::leader_context& context, shared_settings options);
  /// Only KJ's types could throw.
  ~finding_relay() noexcept override {}  // NOLINT(modernize-use-equals-default)

private:
  void poll_later();
  void relay(const std::vector<troupe::health::ensemble_finding>& findings);

  sdk::leader_context& context_;
  const shared_settings options_;
  finding_sightings sightings_;
  sdk::timer next_poll_;
};

}  // namespace triggers
