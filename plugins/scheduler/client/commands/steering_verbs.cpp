/// `troupe tasks priority` and `troupe tasks drain`.
#include <cstdint>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/commands/recipe_commands.hpp>

#include "client/commands/json_output.hpp"
#include "client/commands/task_verbs.hpp"

namespace troupe::cli {

int change_priority(const task_wish& wish, task_door& door, workplace& at) {
  // Without a task, the number is in its place.
  const auto priority = wish.priority ? wish.priority : parse_number<std::int64_t>(wish.on.task);
  if (!priority || !std::in_range<std::int32_t>(*priority))
    throw usage_error("end the command with a PRIORITY from 0 (lowest) to 9 (highest)");
  door.call(tasks::control{.action = tasks::action::set_priority,
                           .job = wish.on.job,
                           .run = wish.on.run,
                           .task = wish.priority ? wish.on.task : "",
                           .priority = static_cast<std::int32_t>(*priority),
                           .mount = wish.mount});
  at.show.done();
  return exit_ok;
}

int change_drain(const task_wish& wish, task_door& door, workplace& at) {
  const auto reply = door.call(
      tasks::drain_worker{.worker = wish.worker, .draining = !wish.undo, .mount = wish.mount});
  const json_value object{{"tasks", reply.tasks}};
  at.show.record(json_line(object),
                 formatted("the worker {} has {}, and {}\n", harmless(wish.worker),
                           count_of(reply.tasks, "task"),
                           wish.undo ? "is no longer drained" : "gets no new ones"));
  return exit_ok;
}

}  // namespace troupe::cli
