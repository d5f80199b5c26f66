#include "codec/job_keys.hpp"

#include <troupe/base/text.hpp>

namespace scheduler {
namespace {

struct job_key {
  std::string_view structure, field, key;
};

/// The fields whose standard key is not their name in snake case.
constexpr job_key renamed[] = {
    {"Job", "zone", "timezone"},
    {"Job", "spreadMs", "jitter"},
    {"Job", "mostMissed", "max_missed"},
    {"Job", "toleranceMs", "misfire_tolerance"},
    {"Job", "mostActive", "max_active"},
    {"Job", "mostQueued", "max_queued"},
    {"Job", "graceMs", "worker_grace"},
    {"Job", "daysKept", "history_days"},
    {"Job", "promiseMs", "sla"},
    {"Task", "upstream", "depends_on"},
    {"Task", "eachOf", "for_each"},
    {"Task", "mostItems", "max_items"},
    {"Task", "mostAttempts", "max_attempts"},
    {"Task", "longestBackoffMs", "max_backoff"},
    {"Task", "mostLosses", "max_losses"},
    {"Task", "scheduleToStartMs", "start_timeout"},
    {"Task", "startToCloseMs", "timeout"},
    {"Task", "scheduleToCloseMs", "total_timeout"},
    {"Task", "heartbeatMs", "heartbeat_timeout"},
    {"Task", "promiseMs", "sla"},
    {"Demand", "needs", "resources"},
    {"Demand", "apart", "anti_affinity"},
};

constexpr const char* rule_words[] = {"all_success", "all_done", "one_success", "none_failed"};
constexpr const char* misfire_words[] = {"fire_once", "fire_all", "skip"};
constexpr const char* overlap_words[] = {"allow", "forbid", "replace", "queue"};
constexpr const char* result_words[] = {"keep", "none"};

/// `cancelGraceMs` gives `cancel_grace`: a duration carries its unit in its value.
std::string snake_case(std::string_view field) {
  if (is_duration_field(field)) field.remove_suffix(2);
  std::string key;
  for (const unsigned char c : field) {
    if (troupe::ascii::is_upper(c)) key += '_';
    key += troupe::ascii::to_lower(c);
  }
  return key;
}

}  // namespace

std::string standard_key(std::string_view structure, std::string_view field) {
  for (const auto& each : renamed)
    if (each.structure == structure && each.field == field) return std::string{each.key};
  return snake_case(field);
}

std::span<const char* const> words_for(std::string_view field) {
  if (field == "rule" || field == "followRule") return rule_words;
  if (field == "misfire") return misfire_words;
  if (field == "overlap") return overlap_words;
  if (field == "result") return result_words;
  return {};
}

bool names_field(std::string_view key, std::string_view structure, std::string_view field) {
  return key == field || key == snake_case(field) || key == standard_key(structure, field);
}

}  // namespace scheduler
