#include "actors/tree/watch_monitor.hpp"

#include <troupe/sdk/log.hpp>

namespace troupe::tree {

watch_monitor::watch_monitor(const watch_budget& budget, const sdk::clock& clock,
                             sdk::metrics& metrics)
    : budget_(budget), clock_(clock),
      bytes_(metrics.gauge("troupe_tree_watch_bytes", "Estimated memory of clients' watches.")),
      max_bytes_(metrics.gauge("troupe_tree_watch_max_bytes",
                               "Limit of troupe_tree_watch_bytes; 0 if there is none.")),
      refusals_(metrics.counter("troupe_tree_watches_refused_total",
                                "Requests whose watches were refused at max_watch_bytes.")) {}

void watch_monitor::observe() {
  if (budget_.refusals() == observed_) return;
  const auto added = budget_.refusals() - std::exchange(observed_, budget_.refusals());
  const auto now = clock_.now();
  refusals_.add(added);
  recent_.add(now, budget_.refused_client(), added);
  if (!lines_.take(now)) return;
  sdk::log::warning("watch_refused",
                    {{"client", budget_.refused_client()},
                     {"client_bytes", budget_.refused_client_bytes()},
                     {"watch_bytes", budget_.bytes()},
                     {"max_watch_bytes", budget_.limit()},
                     {"recent_refusals", recent_.count(now)},
                     {"do", "make the client set fewer watches, or raise max_watch_bytes if memory "
                            "allows"}});
}

void watch_monitor::report(std::vector<std::pair<std::string, std::string>>& facts) const {
  bytes_.set(budget_.bytes());
  max_bytes_.set(budget_.limit());
  facts.emplace_back("watch_bytes", std::to_string(budget_.bytes()));
  facts.emplace_back("max_watch_bytes", std::to_string(budget_.limit()));
  const auto recent = recent_.count(clock_.now());
  if (recent == 0) return;
  facts.emplace_back("watch_refusals_recent", std::to_string(recent));
  facts.emplace_back("largest_watcher", recent_.last_client());
}

}  // namespace troupe::tree
