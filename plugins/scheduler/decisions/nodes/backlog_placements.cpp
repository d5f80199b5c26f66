#include "decisions/nodes/backlog_placements.hpp"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "codec/backlog_codec.hpp"
#include "decisions/nodes/backlog_orders.hpp"
#include "decisions/nodes/job_state.hpp"

namespace scheduler {
namespace {

std::string path_of_placement(book& with, const std::string& job, backlog_keys::placement_id id) {
  return with.paths().backlog(job) + "/placements/" + troupe::hex_number(id, 16);
}

std::string describe_placement(const run_placement& placement) {
  std::string text;
  for (const auto& label : placement.labels)
    text += " label=" + label;
  for (const auto& [label, amount] : placement.costs)
    text += troupe::formatted(" cost={}:{}", label, amount);
  if (placement.patience > 0) text += troupe::formatted(" patience={}ms", placement.patience);
  return text;
}

/// Lists the placements with the most runs, as far as they fit an error message.
std::string describe_waiting_placements(book& with, const std::string& job) {
  constexpr std::size_t max_length = 600;
  auto sizes = index_of_backlog(with, job).scan<backlog_keys::size_of_placement>(max_placements);
  std::ranges::stable_sort(sizes, std::greater{}, [](const auto& size) { return size.value; });
  std::string text;
  auto left = sizes.size();
  for (const auto& [key, runs] : sizes) {
    if (text.size() >= max_length)
      return text + troupe::formatted(", and {} more placements", left);
    const auto placement = describe_placement(stored_placement(with, job, key.placement));
    text += troupe::formatted("{}{} {} with{}{}", text.empty() ? "" : ", ", runs,
                              runs == 1 ? "run" : "runs", placement.substr(0, max_length),
                              placement.size() > max_length ? "..." : "");
    --left;
  }
  return text;
}

}  // namespace

void add_placement(book& with, const std::string& job, const run_placement& placement) {
  if (placement.empty()) return;
  auto index = index_of_backlog(with, job);
  const backlog_keys::size_of_placement key{backlog_keys::id_of(placement)};
  const auto runs = index.find(key).value_or(0);
  if (runs == 0) {
    if (waiting_placements(with, job).size() > max_placements) {
      refuse_as_full(
          job,
          troupe::formatted("{} different placements in its backlog, which is the limit for all "
                            "tenants together ({}); use one of them or none, or try again when "
                            "all runs of one have started or are cancelled; `troupe tasks explain "
                            "{}` shows why they wait",
                            max_placements, describe_waiting_placements(with, job), job));
    }
    const auto path = path_of_placement(with, job, key.placement);
    const std::string parent{troupe::parent_path(path)};
    if (!with.tree().node(parent)) create_closed_node(with.tree(), parent);
    create_closed_node(with.tree(), path, encode(placement));
  }
  index.set(key, runs + 1);
}

void remove_placement(book& with, const std::string& job, const run_placement& placement) {
  if (placement.empty()) return;
  auto index = index_of_backlog(with, job);
  const backlog_keys::size_of_placement key{backlog_keys::id_of(placement)};
  if (const auto runs = index.find(key).value_or(0); runs > 1) return index.set(key, runs - 1);
  index.erase(key);
  const auto path = path_of_placement(with, job, key.placement);
  must(with.tree().remove(path, troupe::any_version), "remove", path);
}

std::vector<backlog_keys::placement_id> waiting_placements(book& with, const std::string& job) {
  std::vector<backlog_keys::placement_id> ids{0};
  auto index = index_of_backlog(with, job);
  for (const auto& entry : index.scan<backlog_keys::size_of_placement>(max_placements))
    ids.push_back(entry.key.placement);
  return ids;
}

run_placement stored_placement(book& with, const std::string& job, backlog_keys::placement_id id) {
  if (id == 0) return {};
  const auto path = path_of_placement(with, job, id);
  const auto node = with.tree().node(path);
  auto placement = node ? decode_placement(node->data.view()) : std::nullopt;
  if (!placement) refuse_unreadable(path);
  return std::move(*placement);
}

std::size_t size_of_placement(const run_placement& placement) {
  constexpr std::size_t overhead = 64, bytes_per_label = 24;
  std::size_t bytes = placement.empty() ? 0 : overhead;
  for (const auto& label : placement.labels)
    bytes += bytes_per_label + label.size();
  for (const auto& cost : placement.costs)
    bytes += bytes_per_label + cost.first.size();
  return bytes;
}

}  // namespace scheduler
