/// The metrics and log lines that every recipe has.
#pragma once

#include <chrono>
#include <cstddef>
#include <string>

#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/log_budget.hpp>

namespace troupe::sdk::leader {

class recipe_report {
public:
  struct method_counters {
    counter calls;
    counter failed;  ///< The handler threw.
  };

  /// Both arguments must outlive the report.
  recipe_report(const component_context& context, const std::string& mount);

  [[nodiscard]] method_counters counters_of(const std::string& method) const;
  void count_decision(error_code error) const;
  void set_open(std::size_t calls, std::size_t decisions) const;
  /// Counts the refusal, and logs a few of them each second.
  void throttled(session_id session, const char* reason);
  void log_failed_call(const std::string& method, session_id session,
                       const std::string& reason) const;

  /// Calls that no handler saw.
  const counter not_leader, unknown_method, unknown_field, quarantined;

private:
  const component_context& context_;
  const std::string& mount_;
  const counter throttled_;
  const counter done_, refused_, failed_, unknown_;  ///< Decisions.
  const gauge calls_open_, decisions_open_;
  log_budget throttled_lines_{5, std::chrono::seconds{1}};
};

}  // namespace troupe::sdk::leader
