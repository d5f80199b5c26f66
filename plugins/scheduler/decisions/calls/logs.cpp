#include "decisions/calls/logs.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>

#include "decisions/archive/eviction.hpp"
#include "decisions/archive/outcome.hpp"
#include "decisions/calls/explaining.hpp"
#include "decisions/nodes/log_store.hpp"

namespace scheduler {
namespace {

/// A UTF-8 character has at most this many bytes after its first one.
constexpr std::size_t max_continuation_bytes = 3;

bool is_continuation_byte(char byte) { return (static_cast<unsigned char>(byte) & 0xc0U) == 0x80U; }

void drop_cut_character_at_start(log_page& page) {
  std::size_t count = 0;
  while (count < std::min(page.text.size(), max_continuation_bytes) &&
         is_continuation_byte(page.text[count]))
    ++count;
  page.text.erase(0, count);
  page.offset += count;
}

void drop_cut_character_at_end(std::string& text) {
  for (std::size_t present = 1; present <= std::min(text.size(), max_continuation_bytes);
       ++present) {
    const auto byte = text[text.size() - present];
    if (is_continuation_byte(byte)) continue;
    const auto lead = static_cast<unsigned char>(byte);
    const std::size_t length = lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : lead >= 0xc0 ? 2 : 1;
    if (present < length) text.resize(text.size() - present);
    return;
  }
}

bool is_attempt_of_worker(book& with, const std::string& worker, const log_chunk& chunk) {
  if (with.aside().has_run(with.paths(), chunk.task.job, chunk.task.run)) return false;
  const auto* const task = with.task(chunk.task);
  return task != nullptr && std::ranges::any_of(task->attempts, [&](const auto& attempt) {
           return attempt.worker == worker && attempt.number == chunk.attempt &&
                  attempt.fence == chunk.fence;
         });
}

/// Returns the task's state and attempts, from its record or else from the history.
task_outcome find_logged_task(book& with, const task_name& name, const troupe::identities& caller) {
  if (with.run(name.job, name.run) == nullptr) {
    for (auto& task : load_outcome(with, name.job, name.run).tasks)
      if (task.name == name.task) return std::move(task);
  } else if (const auto* const task = with.task(name)) {
    with.tree().require(with.paths().job(name.job), with.task_znode(name), troupe::permission_read,
                        caller);
    return {.name = name.task, .state = task->state, .attempts = task->attempts};
  }
  refuse(troupe::error_code::no_node,
         troupe::formatted(
             "there is no task {} in the run {} of job {}; `troupe tasks explain` lists the tasks "
             "(the history omits some tasks of a large run, and all of an evicted one)",
             name.task, name.run, name.job));
}

const attempt_record& find_logged_attempt(const task_outcome& task, std::uint32_t number) {
  for (const auto& attempt : task.attempts)
    if (attempt.number == number) return attempt;
  const auto known =
      task.attempts.empty()
          ? "it has had none, and `troupe tasks explain` shows its state"
          : troupe::formatted("choose one from {} to {}", task.attempts.front().number,
                              task.attempts.back().number);
  refuse(troupe::error_code::no_node,
         troupe::formatted("the task {} has no attempt {}; {}", task.name, number, known));
}

}  // namespace

void append_logs(book& with, const std::string& worker, const std::vector<log_chunk>& chunks) {
  log_store logs{with};
  for (const auto& chunk : chunks) {
    if (!is_attempt_of_worker(with, worker, chunk)) continue;
    const auto bytes = std::min(chunk.data.size(), with.common().max_log_bytes);
    enforce_budget(with, chunk.task.job, log_store::room_for(bytes));
    const auto dropped = logs.append(log_name(chunk.task, chunk.fence), chunk.offset, chunk.data);
    with.seen.dropped_log_bytes += dropped;
    with.common().retention->add_bytes(chunk.task.job, chunk.data.size() - dropped);
  }
  // One decision cannot afford both a long eviction and the listing. The next call catches up.
  if (can_afford_eviction(with)) logs.trim();
}

log_page read_log(book& with, const task_name& name, std::uint32_t attempt, std::uint64_t offset,
                  const troupe::identities& caller) {
  const auto task = find_logged_task(with, name, caller);
  if (attempt == 0 && task.attempts.empty()) return {.complete = is_over(task.state)};
  const auto& found = attempt == 0 ? task.attempts.back() : find_logged_attempt(task, attempt);
  const log_store logs{with};
  auto page = logs.read(log_name(name, found.fence), offset);
  page.attempt = found.number;
  if (page.offset > offset) drop_cut_character_at_start(page);
  if (page.complete && found.ended == 0) {
    page.complete = false;
    drop_cut_character_at_end(page.text);
  }
  return page;
}

}  // namespace scheduler
