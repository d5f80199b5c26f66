/// `troupe tasks pool` and `troupe tasks delete-pool`.

#include <cstdint>
#include <ostream>

#include "client/commands/task_verbs.hpp"

namespace troupe::cli {

int configure_pool(const task_wish& wish, task_door& door, workplace& at) {
  if (!wish.pool_limit && !wish.paused && !wish.resumed) {
    at.err << "troupe: pass --limit, --pause or --resume; `troupe tasks pools` lists the pools\n";
    return exit_usage;
  }
  tasks::set_pool request{.pool = wish.pool,
                          .limit = static_cast<std::uint32_t>(wish.pool_limit.value_or(0)),
                          .paused = wish.paused,
                          .mount = wish.mount};
  // A leader of 0.8.0 would clear an omitted setting. It refuses a call that has `reset`.
  if (wish.pool_limit) request.reset.push_back(tasks::pool_setting::limit);
  if (wish.paused || wish.resumed) request.reset.push_back(tasks::pool_setting::paused);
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
