#include <troupe/sdk/client_usage.hpp>

#include <algorithm>
#include <utility>

namespace troupe::sdk {

client_usage::client_usage(const component_context& context, std::string protocol,
                           bool hides_addresses)
    : board_(context.overview.pointer()),
      empty_sample_{context.number, std::move(protocol), hides_addresses},
      clock_(context.ports.clock), max_requests_(context.metrics->gauge(
                                       "troupe_busiest_client_requests_per_second",
                                       "Requests per second of the busiest client of this port.")),
      max_bytes_(context.metrics->gauge("troupe_busiest_client_bytes_per_second",
                                        "Bytes per second of the busiest client of this port.")) {}

void client_usage::sample_paths(const std::vector<role::tree::read_request>& reads,
                                const std::vector<write_request>& writes) {
  if (reads.empty() && writes.empty()) return;
  const auto now = clock_.now();
  paths_.add(now, reads);
  paths_.add(now, writes);
}

void client_usage::publish(traffic_meter* mounts) {
  constexpr std::size_t max_clients = 50;
  auto sample = empty_sample_;
  sample.clients = clients_.busiest(clock_.now(), max_clients);
  if (mounts != nullptr) sample.mounts = mounts->busiest(clock_.now(), mounts->size());
  sample.paths = paths_.window(clock_.now());
  double requests = 0, bytes = 0;
  for (const auto& client : sample.clients) {
    requests = std::max(requests, client.requests);
    bytes = std::max(bytes, client.bytes());
  }
  max_requests_.set(requests);
  max_bytes_.set(bytes);
  board_.send(std::move(sample));
}

}  // namespace troupe::sdk
