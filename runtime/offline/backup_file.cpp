#include "runtime/offline/backup_file.hpp"

#include <algorithm>

#include <troupe/base/history_origin.hpp>
#include <troupe/base/membership.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/snapshot_writer.hpp"
#include "actors/tree/codec/snapshot_stream.hpp"
#include "runtime/offline/new_directory.hpp"
#include "runtime/offline/stored_tree.hpp"
#include "runtime/reactor/posix_disk.hpp"

namespace troupe::offline {
namespace {

backup_info with_counts(backup_info info, const stored_tree& tree) {
  info.znodes = tree.state().nodes().size();
  info.sessions = tree.state().sessions().size();
  return info;
}

std::string source_name(const backup_source& source) {
  if (source.stamp.ensemble == trial_ensemble) return "a trial beside ZooKeeper";
  if (source.stamp.ensemble != 0) return "ensemble " + ensemble_id_text(source.stamp.ensemble);
  return "the data directory with the id " + storage::hex16(source.instance);
}

bool is_same_source(const backup_source& older, const backup_source& newer) {
  // All trials have one id, whichever ZooKeeper they follow.
  if (older.stamp.ensemble == trial_ensemble && older.instance != newer.instance) return false;
  if (older.stamp.ensemble != 0 && newer.stamp.ensemble != 0)
    return older.stamp.ensemble == newer.stamp.ensemble;
  // Members of release 0.2.0 send no stamp, and each of them has its own instance.
  const storage::backup_stamp none;
  return older.instance == newer.instance || (older.stamp == none && newer.stamp == none);
}

std::optional<failure> check_restore_target(const machine_ports& machine,
                                            const std::string& directory) {
  if (auto bad = check_unused(machine, directory)) return bad;
  // These files would tie the restored history to the ensemble that used the directory before.
  for (const auto* name : {ensemble_file, "voters", superseded_file}) {
    if (!has_file(*machine.directory(directory), name)) continue;
    return failure{directory + " holds the file '" + name +
                   "' of a former member. Nothing was changed; name a new or empty directory"};
  }
  return {};
}

}  // namespace

backup_info info_of_header(const storage::snapshot_header& header) {
  return {header.zxid, {header.instance, header.stamp}, header.encrypted};
}

result<backup_info> read_backup_info(const std::string& file) {
  reactor::posix_disk disk{"."};
  const auto header = read_backup_header(disk, file);
  if (!header) return header.error();
  return info_of_header(*header);
}

std::string reason_to_keep(const backup_info& older, const backup_info& newer) {
  if (!is_same_source(older.source, newer.source)) {
    return "it is from " + source_name(older.source) + ", and the new backup is from " +
           source_name(newer.source);
  }
  if (older.last <= newer.last) return "";
  return "its zxid " + to_string(older.last) + " is above the new backup's " +
         to_string(newer.last);
}

std::optional<failure> write_backup(stored_tree& tree, const backup_source& source,
                                    const storage::shared_keys& keys, const std::string& file,
                                    const std::function<void(std::uint64_t)>& written) {
  reactor::posix_disk disk{"."};
  const auto entropy = system_machine().entropy;
  const storage::file_format format{false, keys,
                                    [&](std::size_t size) { return entropy->secret(size); }};
  storage::snapshot_writer writer{disk,         source.instance, tree.last(), tree.state().digest(),
                                  {file, file}, format};
  writer.set_stamp(source.stamp);
  if (const auto bad = writer.begin()) return failure{bad->message};
  tree::codec::snapshot_stream content{tree.state()};
  for (auto chunk = content.next_chunk(); !chunk.is_null(); chunk = content.next_chunk()) {
    if (const auto bad = writer.add(chunk.view())) return failure{bad->message};
    written(writer.bytes());
  }
  if (const auto bad = writer.complete(tree.history_hash())) return failure{bad->message};
  return {};
}

result<backup_info> verify_backup_checksums(const std::string& file) {
  reactor::posix_disk disk{"."};
  const auto header = storage::snapshot_reader::verify_checksums(disk, file);
  if (!header) return header.error();
  return info_of_header(*header);
}

result<backup_info> verify_backup(const std::string& file, const std::string& key_file) {
  const auto keys = read_keys(key_file);
  if (!keys) return keys.error();
  const auto tree = stored_tree::load_backup(file, *keys);
  if (!tree) return tree.error();
  const auto info = read_backup_info(file);
  if (!info) return info.error();
  return with_counts(*info, *tree);
}

result<restored_backup> restore_backup(const restore_options& options) {
  if (auto bad = check_restore_target(options.machine, options.directory)) return *bad;
  const auto keys = read_keys(options.key_file);
  if (!keys) return keys.error();
  const auto directory_keys = read_keys(options.directory_key_file.value_or(options.key_file));
  if (!directory_keys) return directory_keys.error();
  auto tree = stored_tree::load_backup(options.file, *keys);
  if (!tree) return tree.error();
  const auto info = read_backup_info(options.file);
  if (!info) return info.error();
  if (tree->last().epoch() > max_restore_epoch - restore_epoch_gap) {
    return failure{options.file + " has the epoch " + std::to_string(tree->last().epoch()) +
                   ", which cannot be raised; copy its znodes with 'troupe tree-export --from'"};
  }
  auto& entropy = *options.machine.entropy;
  tree->state().apply(change::set_secret{entropy.secret(32)});
  tree->state().forget_imported_passwords();
  // The deployment file sets the members of the restored history.
  const tree::node* config = tree->state().find(config_path);
  if (config != nullptr && config->version == config_stat_version)
    tree->state().apply(change::set_data{std::string{config_path}, blob{""}, 0}, {}, {}, config);

  directory_plan plan;
  plan.server = options.server;
  // The tree differs from the original's at this zxid, so the history hash must differ too.
  plan.last = {tree->last(), entropy.number()};
  plan.tree_digest = tree->state().digest();
  plan.current_epoch = std::max(tree->last().epoch() + restore_epoch_gap, options.min_epoch);
  plan.accepted_epoch = plan.current_epoch;
  plan.required_level = tree->state().level().required();
  plan.keys = *directory_keys;
  plan.compress = options.compress;
  plan.extra_files.emplace_back(origin_file, encode_origin({.kind = origin_kind::restored,
                                                            .time = options.now,
                                                            .last = tree->last(),
                                                            .source = info->source.stamp.ensemble,
                                                            .supersedes = options.supersedes}));
  tree::codec::snapshot_stream content{tree->state()};
  const auto next_chunk = [&]() -> result<blob> { return content.next_chunk(); };
  if (auto bad = create_directory(options.machine, options.directory, plan, next_chunk))
    return *bad;
  return restored_backup{with_counts(*info, *tree), plan.current_epoch};
}

}  // namespace troupe::offline
