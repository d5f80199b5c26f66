#include "component.hpp"

#include <string_view>

#include <kj/compat/url.h>
#include <troupe/sdk/http_client.hpp>
#include <troupe/sdk/plugin.hpp>

#include "scheduler_actor.hpp"

using namespace std::chrono_literals;

namespace scheduler {

namespace {

bool is_http_url(const std::string& text) {
  const std::string_view scheme = text.starts_with("https") ? "https://" : "http://";
  return text.starts_with(scheme) && text.size() > scheme.size() && text[scheme.size()] != '/' &&
         kj::Url::tryParse(text.c_str(), kj::Url::HTTP_PROXY_REQUEST) != nullptr;
}

std::vector<troupe::sdk::option_problem> check_options(const troupe::sdk::option_values& options) {
  auto problems = troupe::sdk::check_recipe_options(options);
  if (options.has("alerts") && !is_http_url(options.text("alerts")))
    problems.push_back({"alerts", "this is not a supported http:// or https:// URL",
                        "write one without USER@ or #FRAGMENT, such as "
                        "http://alertmanager:9093/api/v2/alerts"});
  if (const auto problem = troupe::sdk::check_trusted_cas(options, "alerts_ca_file"))
    problems.push_back(*problem);
  return problems;
}

}  // namespace

troupe::sdk::component_type component_type() {
  using troupe::sdk::option_spec;
  auto options = troupe::sdk::recipe_options();
  options.push_back(option_spec::integer("batch", "Maximum tasks assigned in one transaction.")
                        .by_default(64)
                        .between(1, 256)
                        .counted_in("tasks"));
  options.push_back(
      option_spec::duration(
          "ageing",
          "A waiting task gains one priority level after each such interval. 0 turns ageing off.")
          .must_agree()
          .by_default(1min)
          .between(0s, 24h));
  options.push_back(
      option_spec::duration(
          "keep_runs",
          "How long a finished run keeps its key, tasks and results before it moves to the "
          "history. A failed run keeps its key and tasks for seven days, and a job's newest "
          "finished run its tasks until the next one finishes. Runs move earlier if space is "
          "short.")
          .must_agree()
          .by_default(1h)
          .between(0s, 30 * 24h));
  options.push_back(option_spec::bytes("max_log_bytes",
                                       "Maximum total size of all task logs. The team with the "
                                       "most output loses the oldest of its largest job first. 0 "
                                       "stores no logs.")
                        .must_agree()
                        .by_default(std::int64_t{32} << 20)
                        .between(0, std::int64_t{1} << 30));
  options.push_back(option_spec::duration(
                        "rebalance", "An assigned task that has not started after this time moves "
                                     "to another worker. 0 turns rebalancing off.")
                        .by_default(10s)
                        .between(0s, 24h));
  options.push_back(option_spec::boolean("preempt", "A task that fits no worker may displace a "
                                                    "task of lower priority, which starts again "
                                                    "later.")
                        .must_agree()
                        .by_default(false));
  options.push_back(option_spec::boolean("protect", "Reject direct writes to the scheduler's own "
                                                    "records, except repairs of corrupt ones. "
                                                    "Such a write always needs `admin` on the "
                                                    "mount.")
                        .must_agree()
                        .by_default(true));
  options.push_back(option_spec::text("alerts",
                                      "The URL of an Alertmanager, or a compatible receiver, for "
                                      "alerts about failed and missed runs, and missed SLAs.")
                        .for_example("http://alertmanager:9093/api/v2/alerts")
                        .secret()  // the path or the query may hold a token
                        .not_required());
  options.push_back(option_spec::text("alerts_ca_file",
                                      "The CAs to trust for an https:// URL in `alerts`, instead "
                                      "of the system's.")
                        .for_example("/etc/troupe/alerts-ca.pem")
                        .not_required());
  options.push_back(option_spec::integer("max_job_metrics",
                                         "Maximum number of jobs that have metrics of their own.")
                        .by_default(std::int64_t{1'000})
                        .between(0, 15'000)
                        .counted_in("jobs"));
  return {.name = "recipe.scheduler",
          .summary = "Starts jobs, and assigns their tasks to workers.",
          .gives = {troupe::role::recipe::name, troupe::role::recipe::version},
          .needs = troupe::sdk::recipe_needs(),
          .options = std::move(options),
          .on_failure = troupe::sdk::failure_policy::dispensable,
          .factory =
              [](troupe::sdk::component_context& context) {
                return troupe::sdk::component_instance{
                    troupe::sdk::spawn_pinned<scheduler_actor>(context.unit, context)};
              },
          .check = check_options};
}

void register_types(troupe::sdk::catalog& types) { types.add(component_type()); }

}  // namespace scheduler

TROUPE_PLUGIN(TROUPE_PLUGIN_NAME, TROUPE_PLUGIN_VERSION, "A scheduler for jobs and their tasks",
              scheduler::register_types)
