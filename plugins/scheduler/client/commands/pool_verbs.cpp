/// `troupe tasks pool` and `troupe tasks delete-pool`.

#include <cstdint>
#include <optional>
#include <ostream>
#include <string_view>

#include "client/codec/task_records.hpp"
#include "client/commands/task_verbs.hpp"
#include "core/znodes/layout.hpp"
#include "core/znodes/records.hpp"

namespace troupe::cli {

int configure_pool(const task_wish& wish, task_door& door, workplace& at) {
  if (!wish.pool_limit && !wish.paused && !wish.resumed) {
    at.err << "troupe: pass --limit, --pause or --resume; `troupe tasks pools` lists the pools\n";
    return exit_usage;
  }
  // A leader of 0.8.0 replaces both settings, so the request repeats the stored ones.
  const auto name = wish.pool.empty() ? scheduler::all_tasks : std::string_view{wish.pool};
  const auto node = at.with.read(get_data_op{scheduler::layout{wish.mount}.pool(name)});
  std::optional<std::uint32_t> limit;
  bool paused = false;
  if (const auto stored = pool_state_in(node.data.view()); stored && node.error == error_code::ok) {
    limit = stored->limit;
    paused = stored->paused;
  } else if (node.error == error_code::no_node && wish.paused) {
    limit = scheduler::no_limit;
  }
  if (wish.pool_limit) limit = static_cast<std::uint32_t>(*wish.pool_limit);
  tasks::set_pool request{.pool = wish.pool,
                          .limit = limit.value_or(0),
                          .paused = wish.paused || (paused && !wish.resumed),
                          .mount = wish.mount};
  if (limit) request.reset.push_back(tasks::pool_setting::limit);
  if (wish.resumed) request.reset.push_back(tasks::pool_setting::paused);
  door.call(request);
  at.show.done();
  return exit_ok;
}

int remove_pool(const task_wish& wish, task_door& door, workplace& at) {
  door.call(tasks::delete_pool{.pool = wish.pool, .mount = wish.mount});
  at.show.done();
  return exit_ok;
}

}  // namespace troupe::cli
