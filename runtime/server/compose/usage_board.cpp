#include "runtime/server/compose/usage_board.hpp"

#include <algorithm>
#include <cmath>
#include <optional>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>

#include "runtime/server/compose/busiest_paths.hpp"

namespace troupe::compose {
namespace {

using usage_json = nlohmann::ordered_json;
using usage_samples = std::vector<const role::usage::sample*>;
/// Has the highest request rate first.
using usage_rows = std::multimap<double, usage_json, std::greater<>>;

void add_usage_row(usage_rows& rows, usage_json row, const traffic_rate& rate) {
  row["requests_per_second"] = std::round(rate.requests * 10) / 10;
  row["bytes_in_per_second"] = std::llround(rate.bytes_in);
  row["bytes_out_per_second"] = std::llround(rate.bytes_out);
  rows.emplace(rate.requests, std::move(row));
}

usage_json usage_list(usage_rows& rows) {
  auto list = usage_json::array();
  for (auto& row : rows)
    list.push_back(std::move(row.second));
  return list;
}

usage_json client_list(const usage_samples& samples, bool privileged) {
  usage_rows rows;
  for (const auto* sample : samples) {
    for (const auto& client : sample->clients) {
      usage_json row;
      if (client.session) row["session"] = std::to_string(client.session.value);
      row["protocol"] = sample->protocol;
      if (privileged || !sample->hides_addresses) row["address"] = client.name;
      if (privileged && !client.user.empty()) row["user"] = client.user;
      add_usage_row(rows, std::move(row), client);
    }
  }
  return usage_list(rows);
}

std::optional<std::uint64_t> stored_bytes(const role::overview::report& status,
                                          const std::string& mount) {
  const auto wanted = "mount_bytes:" + mount;
  for (const auto& reporter : status.components) {
    for (const auto& [name, value] : reporter.facts) {
      std::string_view digits = value;
      if (name == wanted) return take_number<std::uint64_t>(digits).value_or(0);
    }
  }
  return std::nullopt;
}

usage_json mount_list(const usage_samples& samples, const role::overview::report& status) {
  std::map<std::string, traffic_rate> sums;
  for (const auto* sample : samples) {
    for (const auto& mount : sample->mounts) {
      auto& sum = sums[mount.name];
      sum.requests += mount.requests;
      sum.bytes_in += mount.bytes_in;
      sum.bytes_out += mount.bytes_out;
    }
  }
  usage_rows rows;
  for (const auto& recipe : status.components) {
    for (const auto& [name, path] : recipe.options) {
      if (recipe.role != "recipe" || name != "mount") continue;
      usage_json row{{"mount", path}, {"component", recipe.name}};
      if (const auto bytes = stored_bytes(status, path)) row["stored_bytes"] = *bytes;
      add_usage_row(rows, std::move(row), sums[path]);
    }
  }
  return usage_list(rows);
}

double sampled_rate(std::uint64_t requests) {
  static_assert(path_sampler::window_seconds == traffic_meter::window_seconds);
  return static_cast<double>(requests) / path_sampler::window_seconds;
}

/// The samples lack the protocol and the port, which the list of the busiest clients usually has.
usage_json path_client(const usage_samples& samples, const busy_path::client& client) {
  usage_json row;
  if (client.session) row["session"] = std::to_string(client.session.value);
  row["address"] = client.address;
  for (const auto* sample : samples) {
    const auto known = std::ranges::find_if(sample->clients, [&](const traffic_rate& rate) {
      return rate.session == client.session &&
             (client.session || (sample->protocol == "http" && rate.name == client.address));
    });
    if (known == sample->clients.end()) continue;
    row["protocol"] = sample->protocol;
    row["address"] = known->name;
  }
  if (!client.user.empty()) row["user"] = client.user;
  row["requests_per_second"] = sampled_rate(client.requests);
  return row;
}

usage_json path_list(const usage_samples& samples) {
  sampled_seconds seconds;
  for (const auto* sample : samples)
    seconds.insert(seconds.end(), sample->paths.begin(), sample->paths.end());
  auto list = usage_json::array();
  for (const auto& row : busiest_paths(seconds)) {
    auto clients = usage_json::array();
    for (const auto& client : row.clients)
      clients.push_back(path_client(samples, client));
    list.push_back({{"path", row.path},
                    {"below", row.is_below},
                    {"reads_per_second", sampled_rate(row.reads)},
                    {"writes_per_second", sampled_rate(row.writes)},
                    {"clients", std::move(clients)}});
  }
  return list;
}

}  // namespace

role::usage::report usage_board::report(const role::overview::report& status) const {
  usage_samples fresh;
  for (const auto& reporter : status.components) {
    const auto sample = samples_.find(reporter.number);
    if (sample != samples_.end() && reporter.answered) fresh.push_back(&sample->second);
  }
  auto unresponsive = usage_json::array();
  for (const auto& asked : status.components)
    if (!asked.answered) unresponsive.push_back(asked.name);
  const auto render = [&, mounts = mount_list(fresh, status)](bool privileged) {
    usage_json all{{"member", status.server.value},
                   {"window_ms", traffic_meter::window_seconds * 1000},
                   {"privileged", privileged},
                   {"unresponsive", unresponsive},
                   {"clients", client_list(fresh, privileged)},
                   {"mounts", mounts}};
    if (privileged) all["paths"] = path_list(fresh);
    return blob{all.dump(-1, ' ', false, usage_json::error_handler_t::replace)};
  };
  return {render(true), render(false)};
}

}  // namespace troupe::compose
