#include "runtime/sdk/leader/recipe_report.hpp"

#include <troupe/sdk/log.hpp>

namespace troupe::sdk::leader {
namespace {

counter refused_calls(metrics& series, const std::string& mount, const char* reason) {
  return series.counter("troupe_recipe_calls_refused_total",
                        "Calls that were rejected before they reached a recipe's handler.",
                        {{"mount", mount}, {"reason", reason}});
}

counter ended_decisions(metrics& series, const std::string& mount, const char* outcome) {
  return series.counter("troupe_recipe_decisions_total", "Decisions of a recipe, by outcome.",
                        {{"mount", mount}, {"outcome", outcome}});
}

}  // namespace

recipe_report::recipe_report(const component_context& context, const std::string& mount)
    : not_leader(refused_calls(*context.metrics, mount, "not_leader")),
      unknown_method(refused_calls(*context.metrics, mount, "unknown_method")),
      unknown_field(refused_calls(*context.metrics, mount, "unknown_field")),
      quarantined(refused_calls(*context.metrics, mount, "quarantined")), context_(context),
      mount_(mount), throttled_(refused_calls(*context.metrics, mount, "throttled")),
      done_(ended_decisions(*context.metrics, mount, "done")),
      refused_(ended_decisions(*context.metrics, mount, "refused")),
      failed_(ended_decisions(*context.metrics, mount, "failed")),
      unknown_(ended_decisions(*context.metrics, mount, "unknown")),
      calls_open_(context.metrics->gauge("troupe_recipe_calls_open",
                                         "Unanswered calls of a recipe.", {{"mount", mount}})),
      decisions_open_(context.metrics->gauge("troupe_recipe_decisions_open",
                                             "Decisions of a recipe that are in progress.",
                                             {{"mount", mount}})) {}

recipe_report::method_counters recipe_report::counters_of(const std::string& method) const {
  const metric_labels labels{{"method", method}, {"mount", mount_}};
  return {
      context_.metrics->counter("troupe_recipe_calls_total",
                                "Calls that reached a handler, by method.", labels),
      context_.metrics->counter(
          "troupe_recipe_calls_failed_total",
          "Calls whose handler threw an unexpected exception, which indicates a bug in the recipe.",
          labels)};
}

void recipe_report::count_decision(error_code error) const {
  switch (error) {
  case error_code::ok:
    return done_.add();
  case error_code::decision_failed:
  case error_code::limit_exceeded:
    return failed_.add();
  case error_code::operation_timeout:
    return unknown_.add();
  default:
    refused_.add();
  }
}

void recipe_report::set_open(std::size_t calls, std::size_t decisions) const {
  calls_open_.set(calls);
  decisions_open_.set(decisions);
}

void recipe_report::throttled(session_id session, const char* reason) {
  throttled_.add();
  if (const auto left_out = throttled_lines_.take(context_.ports.clock.now()))
    log::warning("recipe_throttled", {{"plugin", context_.plugin},
                                      {"component", context_.name},
                                      {"mount", mount_},
                                      {"session", to_string(session)},
                                      {"reason", reason},
                                      {"left_out", *left_out},
                                      {"do", "find the clients that send so many calls, or raise "
                                             "the option if the reason names one"}});
}

void recipe_report::log_failed_call(const std::string& method, session_id session,
                                    const std::string& reason) const {
  log::error("recipe_call_failed", {{"plugin", context_.plugin},
                                    {"component", context_.name},
                                    {"mount", mount_},
                                    {"call", method},
                                    {"session", to_string(session)},
                                    {"reason", reason},
                                    {"do", "report this to the plugin's author"}});
}

}  // namespace troupe::sdk::leader
