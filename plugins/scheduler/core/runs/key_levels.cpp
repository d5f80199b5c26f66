#include "core/runs/key_levels.hpp"

#include <algorithm>
#include <array>

namespace scheduler {
namespace {

/// Whether the member differs from its default.
template <auto Member>
bool job_sets(const job_definition& job) {
  return job.*Member != std::remove_cvref_t<decltype(job.*Member)>{};
}

template <auto Member>
bool any_task_sets(const job_definition& job) {
  return std::ranges::any_of(job.tasks, [](const task_definition& task) {
    return task.*Member != std::remove_cvref_t<decltype(task.*Member)>{};
  });
}

bool has_failure_receiver(const job_definition& job) { return !job.on_failure.receiver.empty(); }
bool has_indexed_runs(const job_definition& job) {
  return job.overlap.most_active > max_listed_runs;
}
bool has_backlog_key(const job_definition& job) { return job.overlap.backlog > 0; }

constexpr auto make_key_levels() {
  using enum troupe::feature_level;
  return std::to_array<key_level>({
      {v0_4, "env", job_sets<&job_definition::env>},
      {v0_4, "secrets", job_sets<&job_definition::secrets>},
      {v0_4, "env", any_task_sets<&task_definition::env>},
      {v0_4, "secrets", any_task_sets<&task_definition::secrets>},
      {v0_4, "parameters", job_sets<&job_definition::parameters>},
      {v0_4, "skip_dates", job_sets<&job_definition::skip_dates>},
      {v0_4, "on_failure", job_sets<&job_definition::on_failure>},
      {v0_4, "job_set", job_sets<&job_definition::job_set>},
      {v0_5, "wait_for_children", any_task_sets<&task_definition::wait_for_children>},
      {v0_5, "cron_environment", any_task_sets<&task_definition::cron_environment>},
      {v0_5, "strict_secrets", job_sets<&job_definition::strict_secrets>},
      {v0_5, "strict_secrets", any_task_sets<&task_definition::strict_secrets>},
      {v0_5, "on_failure.receiver", has_failure_receiver},
      {v0_5, "unique_keys", job_sets<&job_definition::unique_keys>},
      {v0_6, "max_active", has_indexed_runs, " above 100"},
      {v0_7, "backlog", has_backlog_key},
  });
}

constexpr auto all_key_levels = make_key_levels();
static_assert(std::ranges::is_sorted(all_key_levels, {}, &key_level::level));

}  // namespace

std::span<const key_level> key_levels() noexcept { return all_key_levels; }

std::string_view first_key_of_level(const job_definition& job, troupe::feature_level level) {
  for (const auto& entry : all_key_levels)
    if (entry.level == level && entry.is_used(job)) return entry.key;
  return {};
}

const key_level* newest_key(const job_definition& job) {
  const key_level* newest = nullptr;
  for (const auto& entry : all_key_levels)
    if ((newest == nullptr || entry.level > newest->level) && entry.is_used(job)) newest = &entry;
  return newest;
}

}  // namespace scheduler
