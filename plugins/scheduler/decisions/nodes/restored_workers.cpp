#include "decisions/nodes/restored_workers.hpp"

#include <cstddef>
#include <cstdint>

namespace scheduler {
namespace {

/// Returns 0 if there was no restore.
std::uint32_t last_restore_epoch(book& with) {
  return troupe::zxid{with.mount_trigger().fence}.epoch();
}

}  // namespace

bool is_unconfirmed(book& with, const troupe::decision_tree::node_facts& registration) {
  return registration.stat.mzxid.epoch() < last_restore_epoch(with);
}

void confirm_worker(book& with, const std::string& worker) {
  if (last_restore_epoch(with) == 0) return;
  const auto path = with.paths().worker(worker);
  const auto registration = with.tree().node(path);
  if (!registration || !is_unconfirmed(with, *registration)) return;
  with.budget.add_bytes(registration->data.size());
  must(with.tree().set_data(path, registration->data, troupe::any_version), "write", path);
}

std::string confirm_workers_after(book& with, const std::string& after) {
  constexpr std::size_t page_workers = 256, page_bytes = 1 << 20;
  if (last_restore_epoch(with) == 0) return {};
  const auto page = with.tree().children_after(with.paths().folder("workers"), after, page_workers);
  for (const auto& worker : page) {
    confirm_worker(with, worker);
    if (with.budget.bytes() >= page_bytes) return worker;
  }
  return page.size() == page_workers ? page.back() : std::string{};
}

}  // namespace scheduler
