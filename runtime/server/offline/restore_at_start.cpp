#include "runtime/server/offline/restore_at_start.hpp"

#include <filesystem>

#include <troupe/base/history_verdict.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/origin_file.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/installation.hpp"
#include "actors/storage/files/inventory.hpp"
#include "actors/storage/files/log_cut.hpp"
#include "runtime/base/internal/c_locale.hpp"
#include "runtime/base/internal/restore_epoch.hpp"
#include "runtime/server/compose/plan.hpp"
#include "runtime/server/offline/history_swap.hpp"
#include "runtime/server/offline/new_directory.hpp"
#include "runtime/server/offline/restore.hpp"
#include "runtime/server/offline/restore_source.hpp"
#include "runtime/server/reactor/system_ports.hpp"

namespace troupe::offline {
namespace {

std::optional<failure> settle_interrupted_swap(sdk::disk& disk, wall_time now) {
  history_swap swap{disk, now};
  if (!swap.was_interrupted()) return {};
  const auto lock = disk.lock();
  if (!lock) return failure{lock.error().message};
  return swap.settle();
}

/// An option that stays in the deployment file must not restore at every start.
bool needs_restore(sdk::disk& disk, const storage::epoch_facts& epochs,
                   const restore_options& options) {
  if (epochs.current == 0) return false;
  if (epochs.shared || options.min_epoch > epochs.accepted + 1) return true;
  const auto origin = sdk::read_origin(disk);
  return options.supersedes != 0 && (!origin || origin->supersedes != options.supersedes);
}

/// A member can crash while it truncates its log or installs a snapshot. Every start finishes that.
std::optional<failure> finish_history_changes(sdk::disk& disk, const restore_options& options) {
  const auto lock = disk.lock();
  if (!lock) return failure{lock.error().message};
  const auto identity = storage::read_identity(disk);
  if (!identity || !*identity) return {};  // The restore reports it.
  const auto instance = (*identity)->instance;
  const auto keys = read_keys(options.key_file);
  if (!keys) return keys.error();
  if (auto bad = storage::check_keys(disk, *keys)) return bad;
  if (const auto cut = storage::finish_cut(disk, instance); !cut)
    return failure{cut.error().message};
  // A copy can lack an empty directory.
  if (const auto bad = disk.make_directory(storage::snapshot_directory))
    return failure{bad->message};
  const storage::file_format format{options.compress, *keys, [&](std::size_t size) {
                                      return options.machine.entropy->secret(size);
                                    }};
  if (const auto installed = storage::finish_installation(disk, instance, format); !installed)
    return failure{installed.error().message};
  return {};
}

void log_restore(const restore_report& report) {
  const auto& record = report.record;
  sdk::log::info(
      "restore_finished",
      {{"epoch", record.epoch},
       {"lost_from", internal::format_utc("%Y-%m-%dT%H:%M:%SZ", record.source_time.ms / 1000)},
       {"next_min_epoch", internal::epoch_after_gap(record.epoch)},
       {"kept", report.kept}});
}

std::optional<failure> restore_if_needed(const restore_options& options, bool leave_ensemble) {
  const auto disk = options.machine.directory(options.directory);
  if (auto bad = settle_interrupted_swap(*disk, options.now)) return bad;
  const auto verdict = recovery_at_start(options, leave_ensemble);
  if (!verdict) return {};
  if (auto bad = finish_history_changes(*disk, options)) return bad;
  const auto report = restore(options);
  if (!report) return report.error();
  if (verdict->action == history_action::warn)
    sdk::log::warning("leaving_ensemble", {{"path", options.directory}, {"do", verdict->reason}});
  log_restore(*report);
  return {};
}

}  // namespace

std::optional<history_verdict> recovery_at_start(const restore_options& options,
                                                 bool leave_ensemble) {
  const auto disk = options.machine.directory(options.directory);
  const auto identity = storage::read_identity(*disk);
  if (!identity || !*identity || (*identity)->server != options.server) return {};
  const auto epochs = storage::read_epochs(*disk);
  if (!epochs || !*epochs || has_file(*disk, superseded_file) ||
      !needs_restore(*disk, **epochs, options))
    return {};
  auto verdict = judge_history(evidence::single_server{.path = options.directory,
                                                       .has_history = true,
                                                       .quarantined = (*epochs)->incomplete,
                                                       .is_member = (*epochs)->shared,
                                                       .ensemble = ensemble_in(*disk),
                                                       .leave_ensemble = leave_ensemble,
                                                       .supersede = options.supersedes});
  if (!verdict.allows()) return {};
  return verdict;
}

std::optional<failure> adopt_deployment(const compose::plan& deployment, restore_options& options) {
  const auto* const wal = deployment.find_type("storage.wal");
  if (wal == nullptr) {
    for (const auto& component : deployment.components) {
      if (component.type->gives.name != "storage") continue;
      return failure{
          formatted("{} keeps its data in {}, but a restore writes only the files of storage.wal; "
                    "restore a member that has that type, and let the other members copy its data",
                    deployment.source, component.type->name)};
    }
    return failure{deployment.source + " has no component of the type storage.wal, so its server "
                                       "would not read a restored directory; add one"};
  }
  options.directory = std::filesystem::absolute(deployment.data_dir).lexically_normal().string();
  options.server = server_id{deployment.node_id};
  options.compress = wal->options.text("compression") == "zstd";
  options.directory_key_file =
      wal->options.has("encryption_key_file") ? wal->options.text("encryption_key_file") : "";
  if (options.key_file.empty()) options.key_file = *options.directory_key_file;
  return {};
}

std::optional<failure> restore_at_start(const compose::plan& deployment) {
  const auto* const local = deployment.find_type("broadcast.local");
  // A plugin's storage or tree has formats of its own. `broadcast.local` reports that case.
  if (local == nullptr || deployment.find_type("storage.wal") == nullptr ||
      deployment.find_type("tree.znode") == nullptr)
    return {};
  restore_options options;
  options.min_epoch = static_cast<std::uint32_t>(local->options.integer("min_epoch"));
  if (local->options.has("supersede"))
    options.supersedes = parse_ensemble_id(local->options.text("supersede")).value_or(0);
  const bool leave_ensemble = local->options.boolean("leave_ensemble");
  if (!leave_ensemble && options.supersedes == 0 && options.min_epoch <= 1) return {};
  if (auto bad = adopt_deployment(deployment, options)) return bad;
  options.from_directory = options.directory;
  options.now = reactor::system_clock{}.wall();
  const auto bad = restore_if_needed(options, leave_ensemble);
  if (!bad) return {};
  return failure{"the restore that supersede, leave_ensemble or min_epoch asks for has failed: " +
                 bad->message};
}

}  // namespace troupe::offline
