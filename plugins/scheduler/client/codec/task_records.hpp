/// What the scheduler's nodes tell people (docs/recipes/scheduler.md): each function reads the
/// bytes of one kind of node. Nothing for bytes that are something else.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::cli {

struct job_state {
  std::uint32_t revision = 0;
  bool paused = false, deleted = false;
};
std::optional<job_state> job_state_in(std::string_view bytes);

struct trigger_state {
  std::int64_t last_ms = 0, next_ms = 0;  ///< zero: never
  std::size_t active = 0, queued = 0;     ///< runs
};
std::optional<trigger_state> trigger_state_in(std::string_view bytes);

struct pool_state {
  std::uint32_t limit = 0, used = 0;
  bool paused = false;
};
std::optional<pool_state> pool_state_in(std::string_view bytes);

/// What a worker has to do.
struct holding_state {
  std::int64_t load = 0;
  std::map<std::string, std::int64_t> used;  ///< of its resources
  bool is_stalled = false;                   ///< It has not started a task in time.
};
std::optional<holding_state> holding_state_in(std::string_view bytes);

/// A kind of tasks that wait for workers.
struct waiting_kind {
  std::string pool;
  std::string obstacle;  ///< why they wait; may be empty
};
std::optional<waiting_kind> waiting_kind_in(std::string_view bytes);

}  // namespace troupe::cli
