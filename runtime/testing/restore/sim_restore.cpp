// The backup and the restore of a `sim_ensemble`. They use only its public functions.
#include <algorithm>
#include <stdexcept>
#include <utility>

#include <troupe/base/history_origin.hpp>
#include <troupe/testing/sim_disk.hpp>
#include <troupe/testing/sim_ensemble.hpp>
#include <troupe/testing/sim_time.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/tree/codec/snapshot_stream.hpp"
#include "actors/tree/core/state/restore_record.hpp"
#include "runtime/base/internal/restore_epoch.hpp"
#include "runtime/server/offline/new_directory.hpp"
#include "runtime/server/offline/stored_tree.hpp"

namespace troupe::testing {
namespace {

offline::stored_tree tree_of_backup(const sim_backup& source) {
  auto disk = std::make_unique<sim_disk>(0, "backup");
  for (const std::string directory : {storage::log_directory, storage::snapshot_directory})
    if (const auto bad = disk->make_directory(directory)) throw std::runtime_error{bad->message};
  for (const auto& [path, content] : source.files)
    disk->put(path, content);
  const auto history = offline::stored_history::open(std::move(disk), nullptr);
  if (!history) throw std::runtime_error{history.error().message};
  auto loaded = offline::stored_tree::load(*history);
  if (!loaded) throw std::runtime_error{loaded.error().message};
  return std::move(*loaded);
}

/// Returns the highest epoch that the member has accepted.
std::uint32_t replace_disk(sim_server& member) {
  if (member.running()) member.crash();
  const auto epochs = storage::read_epochs(member.disk());
  member.disk().wipe();
  return epochs && *epochs ? (*epochs)->accepted : 0;
}

void write_restored_directory(sim_disk& disk, tree::state& restored, const restore_info& record,
                              const std::shared_ptr<sdk::entropy>& entropy) {
  offline::directory_plan plan;
  plan.server = server_id{1};
  plan.last = {restored.applied(), entropy->number()};
  plan.tree_digest = restored.digest();
  plan.accepted_epoch = plan.current_epoch = record.epoch;
  plan.required_level = std::max(min_level, restored.level().required());
  plan.extra_files.emplace_back(
      origin_file, encode_origin({origin_kind::restored, record.time, record.source_zxid}));
  const auto directory = [&disk](const std::string&) {
    return std::shared_ptr<sdk::disk>{std::shared_ptr<void>{}, &disk};
  };
  tree::codec::snapshot_stream content{restored};
  const auto next_chunk = [&]() -> result<blob> { return content.next_chunk(); };
  if (const auto bad = offline::create_directory({directory, entropy}, "data", plan, next_chunk))
    throw std::runtime_error{bad->message};
}

}  // namespace

sim_backup sim_ensemble::backup() {
  // The followers can commit a write before the leader has logged it, and each job of a simulated
  // disk takes up to 200 ms.
  run_for(milliseconds{600});
  if (!run_until([this] { return leader().has_value(); }))
    throw std::runtime_error{"a backup needs a leader, but no member leads"};
  auto& disk = server(leader().value()).disk();
  sim_backup saved;
  for (const std::string directory : {"", storage::log_directory, storage::snapshot_directory}) {
    const auto names = disk.list(directory);
    if (!names) throw std::runtime_error{names.error().message};
    const auto prefix = directory.empty() ? directory : directory + "/";
    for (const auto& name : *names)
      if (!disk.list(prefix + name)) saved.files[prefix + name] = disk.content(prefix + name);
  }
  return saved;
}

restore_info sim_ensemble::restore(const sim_backup& source, sim_restore_options options) {
  auto loaded = tree_of_backup(source);
  auto highest = loaded.last().epoch();
  for (std::uint32_t member = 1; member <= size(); ++member)
    highest = std::max(highest, replace_disk(server(member)));
  const auto now = server(1).clock().wall();
  const auto record = tree::record_restore(loaded.state(), internal::restore_epoch(highest, now),
                                           now, options.run_missed);
  loaded.state().set_applied(zxid::of(record.epoch, 1));
  write_restored_directory(server(1).disk(), loaded.state(), record,
                           std::make_shared<sim_entropy>(world().random().fork()));
  return record;
}

}  // namespace troupe::testing
