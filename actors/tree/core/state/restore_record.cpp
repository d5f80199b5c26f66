#include "actors/tree/core/state/restore_record.hpp"

#include <algorithm>
#include <string>

#include <troupe/base/znode_path.hpp>

namespace troupe::tree {

wall_time last_transaction_time(const state& source) {
  auto newest = source.time();
  if (newest.ms != 0) return newest;
  const auto& nodes = source.nodes();
  for (const node* next = &nodes.root(); next != nullptr; next = nodes.next_in_preorder(*next))
    newest.ms = std::max<std::int64_t>(newest.ms, next->mtime_ms);
  return newest;
}

restore_info record_restore(state& source, std::uint32_t epoch, wall_time now, bool run_missed) {
  const restore_info restore{epoch, source.applied(), last_transaction_time(source),
                             now,   run_missed,       !run_missed};
  const auto at = zxid::of(epoch, 1);
  const std::string path{restores_path};
  const node* record = source.find(path);
  const blob text{append_restore(record != nullptr ? source.nodes().data(*record) : "", restore)};
  if (record != nullptr) {
    source.apply(change::set_data{path, text, 0}, at, restore.source_time, record);
  } else if (const node* parent = source.find(parent_path(path))) {
    change::create_node creation;
    creation.path = path;
    creation.data = text;
    creation.acl = {{permission_read, {"world", "anyone"}}};
    creation.parent_children_created = source.nodes().children_created(*parent) + 1;
    source.apply(creation, at, restore.source_time, record);
  }
  return restore;
}

}  // namespace troupe::tree
