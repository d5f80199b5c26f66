#include "runtime/server/offline/zookeeper/export.hpp"

#include <algorithm>
#include <filesystem>
#include <limits>
#include <optional>
#include <set>
#include <system_error>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/replace_file.hpp>

#include "actors/gateway/zookeeper/codec/jute.hpp"
#include "actors/learner/readers/buffered_input.hpp"
#include "actors/learner/readers/znodes.hpp"
#include "runtime/server/offline/stored_tree.hpp"
#include "runtime/server/offline/zookeeper/byte_source.hpp"
#include "runtime/server/offline/zookeeper/data_files.hpp"
#include "runtime/server/offline/zookeeper/lost_protection.hpp"
#include "runtime/server/reactor/posix_disk.hpp"

namespace troupe::offline::zookeeper {
namespace {

constexpr std::size_t flush_bytes = std::size_t{1} << 20U;
/// ZooKeeper does not take this name for a snapshot.
constexpr const char* unfinished_export = "export.tmp";

/// Writes Jute to a file. After an error it writes nothing more, and `finish` returns the error.
class jute_output {
public:
  explicit jute_output(sdk::file& file) : file_(file) {}

  void int32(std::int64_t value) { writer_.int32(static_cast<std::int32_t>(value)); }
  void int64(std::int64_t value) { writer_.int64(value); }
  void uint64(std::uint64_t value) { int64(static_cast<std::int64_t>(value)); }
  void length(std::size_t size) { int32(static_cast<std::int64_t>(size)); }
  void access_list(const acl& list) { writer_.acl(list); }
  void text(std::string_view value) {
    writer_.buffer(value);
    if (bytes_.size() >= flush_bytes) flush();
  }
  void seal() {
    flush();
    uint64(checksum_);
    text("/");
  }
  sdk::io_status finish() {
    flush();
    return error_ ? error_ : file_.sync();
  }

private:
  void flush() {
    checksum_ = adler32_of(bytes_, checksum_);
    if (!error_) error_ = file_.write_at(offset_, std::as_bytes(std::span{bytes_}));
    offset_ += bytes_.size();
    bytes_.clear();
  }

  sdk::file& file_;
  std::string bytes_;
  zk::jute_writer writer_{bytes_};
  std::uint64_t offset_ = 0;
  std::uint32_t checksum_ = 1;  ///< Of the bytes before `bytes_`.
  sdk::io_status error_;
};

std::int64_t acl_key(std::uint32_t number) { return std::int64_t{number} + 1; }

void write_acls(jute_output& out, const tree::state& state) {
  const auto& nodes = state.nodes();
  std::set<std::uint32_t> used;
  for (const auto* node = &nodes.root(); node != nullptr; node = nodes.next_in_preorder(*node))
    used.insert(node->acl);
  out.length(used.size());
  for (const auto number : used) {
    out.int64(acl_key(number));
    out.access_list(*state.acls()[number].list);
  }
}

void write_nodes(jute_output& out, const tree::state& state) {
  const auto& nodes = state.nodes();
  node_walk walk{nodes};
  while (const auto* const node = walk.next()) {
    out.text(walk.stored_path());
    if (!nodes.has_data(*node))
      out.int32(-1);
    else  // ZooKeeper fills its configuration in from zoo.cfg.
      out.text(walk.path() == config_path ? std::string_view{} : nodes.data(*node));
    out.int64(acl_key(node->acl));
    out.uint64(node->czxid.value);
    out.uint64(node->mzxid.value);
    out.int64(node->ctime_ms);
    out.int64(node->mtime_ms);
    out.int32(node->version);
    out.int32(nodes.children_created(*node));
    out.int32(node->aversion);
    out.uint64(stored_owner(*node));
    out.uint64(nodes.pzxid(*node).value);
  }
  out.text("/");
}

sdk::io_status write_snapshot(sdk::file& file, const tree::state& state) {
  jute_output out{file};
  out.int32(snapshot_magic);
  out.int32(file_version);
  out.int64(-1);  // The database id.
  out.length(state.sessions().size());
  for (const auto& [id, session] : state.sessions().all()) {
    out.uint64(id.value);
    out.int32(std::clamp<std::int64_t>(session.timeout.count(), 1,
                                       std::numeric_limits<std::int32_t>::max()));
  }
  write_acls(out, state);
  write_nodes(out, state);
  out.seal();
  out.uint64(state.applied().value);
  out.int32(digest_version);
  out.uint64(zookeeper_digest(state.nodes(), path_encoding::utf8));
  out.seal();
  return out.finish();
}

sdk::io_status write_files(sdk::disk& disk, const tree::state& state, std::uint32_t epoch,
                           const std::string& snapshot_name) {
  if (auto bad = disk.make_directory("")) return bad;
  const auto file = disk.open(unfinished_export, sdk::disk::mode::create);
  if (!file) return file.error();
  if (auto bad = write_snapshot(**file, state)) return bad;
  for (const auto* name : {"acceptedEpoch", "currentEpoch"}) {
    if (auto bad = sdk::replace_file(disk, name, std::to_string(epoch))) return bad;
  }
  if (auto bad = disk.rename(unfinished_export, snapshot_name)) return bad;
  return disk.sync_directory("");
}

/// A backup has no epochs, and gets the defaults.
result<storage::epoch_facts> epochs_of(const std::string& source) {
  std::error_code ignored;
  if (!std::filesystem::is_directory(source, ignored)) return storage::epoch_facts{};
  reactor::posix_disk disk{source};
  const auto epochs = storage::read_epochs(disk);
  if (!epochs) return epochs.error();
  return epochs->value_or(storage::epoch_facts{});
}

/// ZooKeeper has no mark for an ending session, and would let its client resume it with only a
/// part of its ephemeral znodes.
void close_ending_sessions(tree::state& state) {
  while (!state.sessions().ending().empty()) {
    const auto session = *state.sessions().ending().begin();
    const auto& owned = state.sessions().find(session)->ephemerals;
    while (!owned.empty()) {
      tree::acl_pointer unused;
      const char* const problem =
          state.apply(change::delete_node{*owned.begin()}, state.applied(), unused);
      TROUPE_CHECK(problem == nullptr, "an ephemeral znode exists and has no children");
    }
    state.apply(change::close_session{session, close_cause::expired});
  }
}

std::optional<failure> check_access_control(const tree::state& state, const export_options& options,
                                            const reporter& report) {
  if (state.access().mode() != access_mode::on) return std::nullopt;
  report.warning("access control is on, but ZooKeeper enforces only ACLs, and no grants");
  for (const auto& line : opened_without_grants(state))
    report.warning(line);
  if (options.drop_access_control) return std::nullopt;
  return failure{"the export would drop access control, so nothing was written. Start Troupe, and "
                 "close the znodes above with `troupe setacl -R`. To accept what stays open, add "
                 "--drop-access-control"};
}

void warn_about_losses(const stored_tree& tree, const export_options& options,
                       const reporter& report) {
  const auto& reapable = tree.state().reapable();
  if (std::any_of(reapable.begin(), reapable.end(),
                  [](const auto* node) { return node->kind() == node_kind::ttl; }))
    report.warning("the tree has TTL znodes; start ZooKeeper with "
                   "-Dzookeeper.extendedTypesEnabled=true, or it deletes them");
  if (tree.last() == zxid{})
    report.warning("the source holds no transaction, so the export is an empty tree; check that "
                   "you named the right source");
  // A directory can have an encrypted log and no snapshot.
  if (tree.encrypted() || !options.key_file.empty())
    report.warning("the exported snapshot is not encrypted; restrict access to it");
}

/// No member's directory can prove that it is the newest: even a leader may have been replaced.
std::string member_warning(const std::string& source, std::uint32_t epoch, zxid last) {
  return formatted("{} belongs to one member of an ensemble, and ends in epoch {} with zxid {}. If "
                   "this member was behind, the export lacks committed writes. Stop all members, "
                   "run `troupe inspect` on each data directory, and use this export only if no "
                   "member has a higher epoch, or the same epoch and a higher last_zxid",
                   source, epoch, to_string(last));
}

}  // namespace

result<export_summary> export_directory(const export_options& options, const reporter& report) {
  data_files present;
  try {
    present = find_data_files(options.zookeeper_data_dir, {});
  } catch (const read_error& problem) {
    return failure{problem.what()};
  }
  if (!present.empty()) {
    return failure{present.snapshot_dir +
                   " already holds ZooKeeper's data. Nothing was changed; move it away, and "
                   "version-2 in ZooKeeper's dataLogDir too, or name a new directory"};
  }
  report.progress("reading " + options.source);
  auto tree = stored_tree::load(options.source, options.key_file);
  if (!tree) return tree.error();
  const auto epochs = epochs_of(options.source);
  if (!epochs) return epochs.error();
  close_ending_sessions(tree->state());
  for (const auto& warning : unsupported_protection(tree->state()))
    report.warning(warning);
  if (auto bad = check_access_control(tree->state(), options, report)) return *bad;
  const auto epoch = std::max(epochs->current, tree->last().epoch());
  reactor::posix_disk disk{present.snapshot_dir};
  const auto name = "snapshot." + to_string(tree->last()).substr(2);
  report.progress("writing " + disk.full_path(name));
  if (const auto bad = write_files(disk, tree->state(), epoch, name)) {
    static_cast<void>(disk.remove(unfinished_export));
    return failure{bad->message};
  }
  warn_about_losses(*tree, options, report);
  if (epochs->shared) report.warning(member_warning(options.source, epochs->current, tree->last()));
  return export_summary{tree->last(), epoch, tree->state().nodes().size(),
                        tree->state().sessions().size(), disk.full_path(name)};
}

}  // namespace troupe::offline::zookeeper
