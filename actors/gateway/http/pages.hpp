/// The documents that the gateway makes itself.
#pragma once

#include <string>
#include <vector>

#include <troupe/base/ensemble_finding.hpp>
#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/overview.hpp>
#include <troupe/roles/recipe.hpp>

namespace troupe::http {

/// An answer without its headers.
struct page {
  unsigned status = 200;
  std::string media_type = "application/json";
  std::string body;
  const char* location = nullptr;  ///< The target of status 302.
  bool for_script = false;         ///< Status 401 must not open the browser's password prompt.
};

/// `{"error": text}` with this status.
page error_page(unsigned status, const std::string& text);
/// The standard words for a status.
const char* reason_phrase(unsigned status) noexcept;

/// There is nothing at this path.
page nothing_page();
/// What there is to ask for.
page index_page(const role::overview::report& all);
page metrics_page(std::string text);
/// What the command `monitor` of `gateway.zookeeper` has answered, as ZooKeeper's own provider for
/// Prometheus shows it: the numbers, by their names. 503 if the server does not serve.
page zookeeper_metrics_page(const page& monitor);
/// What a recipe shows, or why it does not.
page recipe_page(const role::recipe::answered& answer);
/// Composition, components and versions.
page status_page(const role::overview::report& all);

/// A failed component that the server does not need, such as a recipe, fails only `everything`: it
/// must not make a load balancer take the tree away from its clients.
enum class health_probe { everything, readiness };
/// Shows the overview's verdict, with status 200 or 503. `is_stopping` concerns this gateway,
/// which can stop while the server goes on. The findings of the `ensemble` change no status.
page health_page(const role::overview::report& all, health_probe probe = health_probe::everything,
                 bool is_stopping = false,
                 const std::vector<health::ensemble_finding>& ensemble = {});
/// 200: whoever can send this lives.
page live_page();

}  // namespace troupe::http
