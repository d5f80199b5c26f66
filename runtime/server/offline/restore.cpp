#include "runtime/server/offline/restore.hpp"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <utility>

#include <troupe/base/history_origin.hpp>
#include <troupe/base/membership.hpp>
#include <troupe/base/text.hpp>

#include "actors/storage/files/housekeeper.hpp"
#include "actors/tree/codec/snapshot_stream.hpp"
#include "actors/tree/core/state/restore_record.hpp"
#include "runtime/base/internal/backup_record.hpp"
#include "runtime/base/internal/restore_epoch.hpp"
#include "runtime/server/offline/history_swap.hpp"
#include "runtime/server/offline/new_directory.hpp"
#include "runtime/server/offline/restore_source.hpp"

namespace troupe::offline {
namespace {

/// Returns why a restore into this directory replaces a history, or an empty string.
std::string sign_of_use(const restore_options& options, sdk::disk& target) {
  if (check_unused(options.machine, options.directory) ||
      history_swap{target, options.now}.was_interrupted())
    return "already holds the data of a Troupe server";
  for (const std::string name : {ensemble_file, "voters", superseded_file})
    if (has_file(target, name)) return formatted("holds the file '{}' of a former member", name);
  return "";
}

struct replaced_epoch {
  std::uint32_t highest = 0;
  bool is_unused = false;  ///< A restore has chosen it, and no server has begun an epoch since.
};

/// The directory may be corrupt, so this takes whatever is readable.
replaced_epoch epoch_in(sdk::disk& directory) {
  const auto snapshots = storage::list_snapshots(directory);
  const auto newest = snapshots && !snapshots->empty() ? snapshots->back() : zxid{};
  const auto stored = storage::read_epochs(directory);
  if (!stored || !*stored) return {newest.epoch()};
  const auto& epochs = **stored;
  return {std::max(epochs.accepted, newest.epoch()), !epochs.shared &&
                                                         newest == zxid::of(epochs.accepted, 1) &&
                                                         has_file(directory, origin_file)};
}

std::optional<server_id> server_in(sdk::disk& directory) {
  const auto identity = storage::read_identity(directory);
  return identity && *identity ? std::optional{(*identity)->server} : std::nullopt;
}

result<std::uint32_t> choose_epoch(const restore_source& source, const replaced_epoch& replaced,
                                   const restore_options& options) {
  auto highest = std::max(source.epoch, replaced.highest);
  if (highest > internal::max_restore_epoch - internal::restore_epoch_gap) {
    return failure{formatted("the source or {} has the epoch {}, which cannot be raised; copy the "
                             "znodes with 'troupe tree-export --from'",
                             options.directory, highest)};
  }
  // An unused epoch has no unknown successors, so a repeated restore needs no gap after it.
  if (replaced.is_unused) {
    const bool is_source =
        source.epoch == replaced.highest && source.info.last == zxid::of(replaced.highest, 1);
    highest = is_source ? 0 : source.epoch;
  }
  return std::max(
      {internal::restore_epoch(highest, options.now), replaced.highest + 1, options.min_epoch});
}

restore_info begin_new_history(tree::state& state, std::uint32_t epoch,
                               const restore_options& options) {
  if (options.from_directory.empty()) {
    // A backup can be days old, so no client may resume a session as if nothing had happened.
    state.apply(change::set_secret{options.machine.entropy->secret(32)});
    state.forget_imported_passwords();
    // The failure was that of an earlier backup's copy. Without the znode, this changes nothing.
    tree::acl_pointer deleted_acl;
    state.apply(change::delete_node{std::string{backup_copy_failure_path}}, zxid::of(epoch, 1),
                deleted_acl);
  }
  // The deployment file sets the members of the restored history.
  const tree::node* config = state.find(config_path);
  if (config != nullptr && config->version == config_stat_version)
    state.apply(change::set_data{std::string{config_path}, blob{""}, 0}, {}, {}, config);
  const auto record = tree::record_restore(state, epoch, options.now, options.run_missed);
  state.set_applied(zxid::of(epoch, 1));
  return record;
}

/// The source's tree has begun its new history.
directory_plan plan_restored_directory(const restore_source& source,
                                       const restore_options& options) {
  const auto& state = source.tree.state();
  directory_plan plan;
  plan.last = {state.applied(), options.machine.entropy->number()};
  plan.tree_digest = state.digest();
  plan.accepted_epoch = plan.current_epoch = state.applied().epoch();
  plan.required_level =
      std::max({min_level, state.level().required(), source.identity.required_level});
  plan.compress = options.compress;
  const history_origin origin{
      .kind = options.from_directory.empty() ? origin_kind::restored : origin_kind::recovered,
      .time = options.now,
      .last = source.info.last,
      .source = source.info.source.stamp.ensemble,
      .supersedes = options.supersedes != 0 ? options.supersedes : source.supersedes};
  plan.extra_files.emplace_back(origin_file, encode_origin(origin));
  return plan;
}

bool restores_in_place(const restore_options& options) {
  std::error_code ignored;
  return std::filesystem::equivalent(options.from_directory, options.directory, ignored);
}

result<restore_source> load_source(const restore_options& options, bool holds_target_lock) {
  if (options.from_directory.empty()) return load_backup_source(options.file, options.key_file);
  if (!(restores_in_place(options) && holds_target_lock)) {
    if (auto bad = check_stopped(options.from_directory)) return *bad;
  }
  return load_directory_source(options.from_directory, options.key_file);
}

/// `replaced` is the locked target if that has a history, and null otherwise.
result<restore_report> restore_into(const restore_options& options, sdk::disk* replaced) {
  const bool replaces = replaced != nullptr;
  const auto keys = read_keys(options.directory_key_file.value_or(options.key_file));
  if (!keys) return keys.error();
  // This comes first, so that only one tree is in memory at a time.
  const auto later_access = replaces && !restores_in_place(options)
                                ? replaced_access::read(options.directory, *keys)
                                : std::nullopt;
  auto source = load_source(options, replaces);
  if (!source) return source.error();
  const auto epoch =
      choose_epoch(*source, replaces ? epoch_in(*replaced) : replaced_epoch{}, options);
  if (!epoch) return epoch.error();

  const auto server = options.server || !replaces ? options.server : server_in(*replaced);
  restore_report report{source->info, begin_new_history(source->tree.state(), *epoch, options),
                        server.value_or(source->identity.server)};
  if (later_access)
    report.revocations = later_access->revoke_in(source->tree.state(), report.record.source_time);
  auto plan = plan_restored_directory(*source, options);
  plan.server = report.server;
  plan.keys = *keys;
  tree::codec::snapshot_stream content{source->tree.state()};
  const chunk_source next_chunk = [&]() -> result<blob> { return content.next_chunk(); };
  if (!replaces) {
    if (auto bad = create_directory(options.machine, options.directory, plan, next_chunk))
      return *bad;
    return report;
  }
  const auto kept = history_swap{*replaced, options.now}.run(
      [&] { return fill_directory(*replaced, *options.machine.entropy, plan, next_chunk); });
  if (!kept) return kept.error();
  report.kept = *kept;
  return report;
}

}  // namespace

result<restore_report> restore(const restore_options& options) {
  const auto target = options.machine.directory(options.directory);
  const auto use = sign_of_use(options, *target);
  if (use.empty()) return restore_into(options, nullptr);
  if (!options.replace && options.from_directory.empty()) {
    return failure{formatted("{} {}. Nothing was changed; add --replace, which keeps that data in "
                             "a subdirectory, or name a new or empty directory",
                             options.directory, use)};
  }
  const auto lock = target->lock();
  if (!lock) return failure{lock.error().message};
  if (auto bad = history_swap{*target, options.now}.settle()) return *bad;
  return restore_into(options, target.get());
}

}  // namespace troupe::offline
