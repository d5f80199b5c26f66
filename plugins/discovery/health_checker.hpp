/// TCP and HTTP checks, to the address ranges that the deployment file allows.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include <kj/async.h>
#include <kj/compat/http.h>

#include <troupe/base/tls.hpp>
#include <troupe/sdk/leader_task.hpp>
#include <troupe/sdk/outages.hpp>

#include "core/probe_turns.hpp"
#include "instance.hpp"
#include "settings.hpp"

namespace services {

/// Returns why the leader must not run the instance's TCP or HTTP check, or nothing.
[[nodiscard]] std::optional<std::string> check_objection(const settings& options,
                                                         const instance& checked);

/// Probes instances for one term as leader. The counts of consecutive results are not stored.
class health_checker {
public:
  /// Called after each probe while an instance's stored health or error differs from the results.
  using verdict = std::function<void(const std::string& service, const instance& checked,
                                     state health, const std::string& reason)>;

  health_checker(sdk::leader_context& context, const settings& options, verdict on_verdict)
      : context_(context), options_(options), on_verdict_(std::move(on_verdict)),
        outages_(sdk::watch_outages(context)) {}

  /// Starts, continues or ends the probes of an instance, as its `check` says.
  void track(const std::string& service, const std::string& team, const instance& current);
  void forget(const std::string& service, const std::string& id);
  void forget_all_except(const std::string& service, const std::set<std::string>& ids);

private:
  using key = probe_turns::key;
  struct probe {
    instance target;
    std::uint32_t passes = 0, failures = 0;  ///< In a row; one of them is zero.
    std::string team;
    troupe::monotonic_time started;  ///< Of the newest attempt, as `clock::uptime`.
    bool is_repeated = false;        ///< An outage has voided the previous attempt.
    sdk::timer pause;
    kj::Promise<void> attempt = nullptr;
  };

  void schedule(const key& name, troupe::milliseconds delay);
  void start_due_probes();
  /// The promise gives the reason of a failure, or an empty text.
  kj::Promise<std::string> connect(const instance& target);
  kj::Promise<std::string> get_status_over_tls(kj::Own<kj::AsyncIoStream> stream,
                                               const instance& target);
  /// Whether the attempt has used up its time during an outage of this server.
  [[nodiscard]] bool was_interrupted(const probe& failed) const;
  void finished(const key& name, const std::string& failure);
  /// Counts a result, and returns the time until the next attempt.
  troupe::milliseconds count_result(const std::string& service, probe& done,
                                    const std::string& failure);

  sdk::leader_context& context_;
  const settings& options_;
  const verdict on_verdict_;
  const sdk::outage_reader outages_;
  const kj::HttpHeaderTable header_table_;
  troupe::tls::shared_context tls_context_;  ///< Null before the first HTTPS check.
  std::map<key, probe> probes_;
  probe_turns turns_;
};

}  // namespace services
