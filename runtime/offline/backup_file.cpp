#include "runtime/offline/backup_file.hpp"

#include <algorithm>

#include <troupe/base/history_origin.hpp>
#include <troupe/base/membership.hpp>

#include "actors/tree/codec/snapshot_stream.hpp"
#include "runtime/offline/new_directory.hpp"
#include "runtime/offline/stored_tree.hpp"
#include "runtime/reactor/posix_disk.hpp"

namespace troupe::offline {
namespace {

backup_info info_of_backup(const stored_tree& tree) {
  return {tree.last(), tree.encrypted(), tree.state().nodes().size(),
          tree.state().sessions().size()};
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

result<backup_info> verify_backup_checksums(const std::string& file) {
  reactor::posix_disk disk{"."};
  const auto header = storage::snapshot_reader::verify_checksums(disk, file);
  if (!header) return header.error();
  return backup_info{header->zxid, header->encrypted};
}

result<backup_info> verify_backup(const std::string& file, const std::string& key_file) {
  const auto keys = read_keys(key_file);
  if (!keys) return keys.error();
  const auto tree = stored_tree::load_backup(file, *keys);
  if (!tree) return tree.error();
  return info_of_backup(*tree);
}

result<restored_backup> restore_backup(const restore_options& options) {
  if (auto bad = check_restore_target(options.machine, options.directory)) return *bad;
  const auto keys = read_keys(options.key_file);
  if (!keys) return keys.error();
  auto tree = stored_tree::load_backup(options.file, *keys);
  if (!tree) return tree.error();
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
  plan.keys = *keys;
  plan.extra_files.emplace_back(origin_file, encode_origin({.kind = origin_kind::restored,
                                                            .time = options.now,
                                                            .last = tree->last(),
                                                            .supersedes = options.supersedes}));
  tree::codec::snapshot_stream content{tree->state()};
  const auto next_chunk = [&]() -> result<blob> { return content.next_chunk(); };
  if (auto bad = create_directory(options.machine, options.directory, plan, next_chunk))
    return *bad;
  return restored_backup{info_of_backup(*tree), plan.current_epoch};
}

}  // namespace troupe::offline
