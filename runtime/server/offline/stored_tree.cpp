#include "runtime/server/offline/stored_tree.hpp"

#include <filesystem>
#include <span>
#include <vector>

#include <troupe/base/text.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/tree/codec/snapshot_codec.hpp"
#include "actors/tree/core/applier.hpp"
#include "actors/tree/core/snapshots/snapshot_loader.hpp"
#include "actors/tree/core/snapshots/snapshot_source.hpp"
#include "runtime/server/reactor/posix_disk.hpp"

namespace troupe::offline {
namespace {

constexpr const char* corruption_advice = "use another backup, or another member's data";

}  // namespace

result<storage::snapshot_header> read_backup_header(sdk::disk& disk, const std::string& name) {
  const auto file = disk.open(name, sdk::disk::mode::read);
  if (!file) return failure{file.error().message};
  std::string bytes(storage::snapshot_header_size, '\0');
  const auto got = (*file)->read_at(0, std::as_writable_bytes(std::span{bytes}));
  if (!got) return failure{got.error().message};
  bytes.resize(*got);
  const auto found = storage::decode_snapshot_header(bytes);
  if (found.header) return *found.header;
  return failure{formatted("{}: cannot read a backup at offset 0: {}; if the file is corrupt or of "
                           "another kind, name an intact file from 'troupe backup save'",
                           disk.full_path(name), found.problem)};
}

/// An offline tree has no watches and no readers, so these stay empty.
struct stored_tree::apply_context {
  tree::watch_table watches;
  tree::change_feed changes{0};
  std::vector<tree::effect::any> effects;
};

stored_tree::stored_tree() : context_(std::make_unique<apply_context>()) {}
stored_tree::stored_tree(stored_tree&&) noexcept = default;
stored_tree& stored_tree::operator=(stored_tree&&) noexcept = default;
stored_tree::~stored_tree() = default;

std::optional<failure> stored_tree::apply(const txn& decided, std::uint64_t history_hash) {
  tree::applier applier{*state_, context_->watches, context_->changes, context_->effects};
  const auto problem = applier.apply(decided);
  if (!problem.empty()) return failure{std::string{problem}};
  history_hash_ = history_hash;
  return {};
}

result<stored_tree> stored_tree::load(const std::string& path, const std::string& key_file) {
  const auto keys = read_keys(key_file);
  if (!keys) return keys.error();
  std::error_code ignored;
  if (!std::filesystem::is_directory(path, ignored)) return load_backup(path, *keys);
  if (is_in_use(path)) {
    return failure{
        formatted("a server is using {}; stop it, or use a file from 'troupe backup save'", path)};
  }
  const auto history = stored_history::open(path, *keys);
  if (!history) return history.error();
  return load(*history);
}

result<stored_tree> stored_tree::load(const stored_history& history) {
  stored_tree loaded;
  if (history.base() != zxid{}) {
    const auto reader = history.open_snapshot(history.base());
    if (!reader) return reader.error();
    const auto path = history.disk().full_path(storage::snapshot_path(history.base()));
    if (auto bad = loaded.read_snapshot(**reader, path)) return *bad;
  }
  const auto apply = [&](const txn& decided) -> result<bool> {
    if (auto bad = loaded.apply(decided, 0)) return *bad;
    return true;
  };
  if (auto bad = history.read_log(history.base(), apply)) return *bad;
  if (loaded.last() != history.log().last.zxid)
    return failure{history.disk().full_path(storage::log_directory) +
                   " changed while it was read; stop the process that writes to it, and try again"};
  loaded.history_hash_ = history.log().last.hash;
  return loaded;
}

result<stored_tree> stored_tree::load_backup(const std::string& file,
                                             const storage::shared_keys& keys) {
  std::error_code ignored;
  if (std::filesystem::is_directory(file, ignored))
    return failure{file + " is a directory, not a backup file; name a file from 'troupe backup "
                          "save', or check a data directory with 'troupe inspect'"};
  reactor::posix_disk disk{"."};
  return load_snapshot(disk, file, keys);
}

result<stored_tree> stored_tree::load_snapshot(sdk::disk& disk, const std::string& file,
                                               const storage::shared_keys& keys) {
  const auto header = read_backup_header(disk, file);
  if (!header) return header.error();
  if (auto bad = check_key(disk, file, keys)) return *bad;
  const auto reader =
      storage::snapshot_reader::open(disk, header->instance, header->zxid, file, keys);
  if (!reader) return failure{formatted("{}; {}", reader.error().message, corruption_advice)};
  stored_tree loaded;
  if (auto bad = loaded.read_snapshot(**reader, file)) return *bad;
  return loaded;
}

std::optional<failure> stored_tree::read_snapshot(storage::snapshot_reader& reader,
                                                  const std::string& path) {
  reader.set_corruption_advice(corruption_advice);
  const auto& header = reader.header();
  history_hash_ = header.history_hash;
  encrypted_ = header.encrypted;
  tree::snapshot_loader loader{*state_, header.zxid, header.tree_digest};
  tree::codec::snapshot_decoder decoder{
      [&](const tree::snapshot::record& record) { return loader.add(record); }};
  while (true) {
    const auto chunk = reader.next();
    if (!chunk) return chunk.error();
    if (!*chunk) break;
    if (const auto problem = decoder.feed((*chunk)->view()); !problem.empty())
      return failure{formatted("{}: {}. If a newer release wrote this data, run that release. "
                               "Otherwise use another backup, or another member's data",
                               path, problem)};
  }
  if (!loader.complete() || !decoder.between_records())
    return failure{
        formatted("{}: the snapshot's content is incomplete; {}", path, corruption_advice)};
  return {};
}

void stored_tree::for_each_record(const std::function<void(const tree::snapshot::record&)>& take) {
  tree::snapshot_source source{*state_, take};
  while (source.advance()) {
  }
}

}  // namespace troupe::offline
