#include "runtime/server/offline/backup_file.hpp"

#include <troupe/base/history_origin.hpp>
#include <troupe/base/text.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/snapshot_writer.hpp"
#include "actors/tree/codec/snapshot_stream.hpp"
#include "runtime/server/offline/machine_ports.hpp"
#include "runtime/server/offline/restore_source.hpp"
#include "runtime/server/offline/stored_tree.hpp"
#include "runtime/server/reactor/posix_disk.hpp"

namespace troupe::offline {
namespace {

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
    return formatted("it is from {}, and the new backup is from {}", source_name(older.source),
                     source_name(newer.source));
  }
  if (older.last <= newer.last) return "";
  return formatted("its zxid {} is above the new backup's {}", to_string(older.last),
                   to_string(newer.last));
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
  const auto loaded = load_backup_source(file, key_file);
  if (!loaded) return loaded.error();
  return loaded->info;
}

}  // namespace troupe::offline
