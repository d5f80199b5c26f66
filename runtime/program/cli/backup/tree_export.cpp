// `troupe tree-export`: prints a subtree of a running server, a backup or a data directory.
#include <algorithm>
#include <memory>
#include <ostream>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "runtime/program/cli/backup/commands.hpp"
#include "runtime/program/cli/backup/support.hpp"
#include "runtime/program/cli/backup/tree_lines.hpp"
#include "runtime/server/offline/stored_tree.hpp"

namespace troupe::cli::backup {
namespace {

/// The data that one batch of reads asks for, well below the default `max_reply_bytes`.
constexpr std::size_t export_batch_bytes = 2 << 20;
constexpr std::size_t export_buffer_bytes = 64 << 10;

struct export_options {
  std::string path;
  std::string source;  ///< Empty for a running server.
  std::string key_file;
};

std::string format_tree_line(const create_op& znode, const stat& status) {
  json object{{"path", znode.path}};
  set_data_member(object, znode.data);
  object["acl"] = acl_json(znode.acl);
  if (znode.kind == node_kind::container) object["kind"] = "container";
  if (znode.kind == node_kind::ttl) {
    object["kind"] = "ttl";
    object["ttl_ms"] = znode.ttl_ms;
  }
  if (const auto next = next_sequence_of(status); next > 0) object["next_sequence"] = next;
  return json_line(object);
}

/// Prints the lines, and counts what it leaves out. Both sources give the same order: all children
/// of a znode by name, then their subtrees.
class export_writer {
public:
  export_writer(std::string top, printer& show) : top_(std::move(top)), show_(show) {}

  /// Whether the znode belongs in the export. The servers maintain the two reserved subtrees.
  bool admits(const std::string& path, bool is_ephemeral) {
    ephemerals_ += is_ephemeral ? 1 : 0;
    return !is_ephemeral && (top_ != "/" || (path != "/zookeeper" && path != "/troupe"));
  }

  void add(const create_op& znode, const stat& status) {
    ++znodes_;
    buffer_.append(buffer_.empty() ? "" : "\n").append(format_tree_line(znode, status));
    if (buffer_.size() >= export_buffer_bytes) flush();
  }

  void finish(std::ostream& err) {
    flush();
    if (show_.failed()) return;
    err << "troupe: exported " << znodes_ << (znodes_ == 1 ? " znode" : " znodes")
        << " and skipped " << ephemerals_
        << (ephemerals_ == 1 ? " ephemeral znode" : " ephemeral znodes")
        << (top_ == "/" ? ", /zookeeper and /troupe" : "")
        << ". The export has no versions, zxids or times\n";
  }

  [[nodiscard]] bool failed() const { return show_.failed(); }

private:
  void flush() {
    if (!buffer_.empty()) show_.record(buffer_, buffer_ + '\n');
    buffer_.clear();
  }

  const std::string top_;
  printer& show_;
  std::string buffer_;  ///< Whole lines, without the last line break.
  std::uint64_t znodes_ = 0;
  std::uint64_t ephemerals_ = 0;
};

int export_stored_tree(const export_options& options, standalone_workplace& at) {
  const auto stored = value_or_throw(offline::stored_tree::load(options.source, options.key_file));
  const auto& state = stored.state();
  const auto& nodes = state.nodes();
  const auto* top = state.find(options.path);
  if (top == nullptr)
    throw_failure({formatted("{} has no znode {}; check the path", options.source, options.path)});
  for (auto mount = options.path; mount != "/";) {
    mount = std::string{parent_path(mount)};
    if (excludes_private_data(options.path, mount) &&
        state.find(private_znodes::root(mount)) != nullptr)
      return refuse_partial_copy(at.err, options.path, mount);
  }
  export_writer writer{options.path, at.show};
  std::vector<const tree::node*> parents, siblings{top};
  while (!writer.failed()) {
    const auto first_new = std::ssize(parents);
    for (const auto* node : siblings) {
      const auto path = nodes.path_of(*node);
      if (!writer.admits(path, node->kind() == node_kind::ephemeral)) continue;
      writer.add({path, state.data_of(*node), *state.acl_of(*node).list, node->kind(), false,
                  node->ttl_ms()},
                 state.stat_of(*node));
      if (nodes.num_children(*node) > 0) parents.push_back(node);
    }
    std::reverse(parents.begin() + first_new, parents.end());
    if (parents.empty()) break;
    siblings.clear();
    for (auto* child = nodes.first_child(*parents.back()); child != nullptr;
         child = nodes.next_sibling(*child))
      siblings.push_back(child);
    parents.pop_back();
    std::ranges::sort(siblings, {}, [](const tree::node* node) { return node->name(); });
  }
  writer.finish(at.err);
  return exit_ok;
}

/// A server hides the password hashes of an ACL from a caller without the permission ADMIN.
bool has_masked_digest(const acl& entries) {
  return std::ranges::any_of(entries, [](const acl_entry& entry) {
    return entry.who.scheme == "digest" && entry.who.id.ends_with(":x");
  });
}

/// Walks the subtree of a running server. A znode that is deleted meanwhile is left out. Each
/// function returns an exit code.
class live_export {
public:
  live_export(const std::string& top, workplace& at) : top_(top), at_(at), writer_(top, at.show) {}

  int run() {
    const auto top = at_.with.native().run(read_op{exists_op{top_}});
    if (!top.ok()) return report_problem(at_, top_, top.why);
    for (const auto& mount : overlapping_mounts(at_, top_))
      if (lacks_private_data(mount)) return refuse_partial_copy(at_.err, top_, mount);
    int code = export_znodes({top_});
    while (code == exit_ok && !parents_.empty() && !writer_.failed()) {
      const auto parent = std::move(parents_.back());
      parents_.pop_back();
      const auto first_new = std::ssize(parents_);
      code = export_children(parent);
      std::reverse(parents_.begin() + first_new, parents_.end());
    }
    if (code != exit_ok) {
      at_.err << "troupe: the export is incomplete; discard it, fix the error above, and export "
                 "again\n";
      return code;
    }
    writer_.finish(at_.err);
    return exit_ok;
  }

private:
  /// A recipe may hide its private znodes from a client that cannot read them, so the walk alone
  /// would not always fail.
  bool lacks_private_data(const std::string& mount) {
    if (excludes_private_data(top_, mount)) return has_private_data(at_, mount);
    if (!is_at_or_below(mount, top_) || (top_ == "/" && is_at_or_below(mount, "/troupe")))
      return false;
    const auto found = at_.with.native().run(read_op{get_data_op{private_znodes::root(mount)}});
    return found.why.what == client::fault::no_auth;
  }

  int export_children(const std::string& parent) {
    client::list_op request{.path = parent, .limit = 500, .stats = true};
    while (!writer_.failed()) {
      const auto listed = at_.with.native().run(request);
      if (listed.why.what == client::fault::no_node) break;
      if (!listed.ok()) return report_problem(at_, parent, listed.why);
      std::vector<std::string> batch;
      std::size_t bytes = 0;
      for (const auto& entry : listed.page.entries) {
        auto path = child_path(parent, entry.name);
        if (writer_.admits(path, false)) batch.push_back(std::move(path));
        request.after = entry.name;
        bytes += static_cast<std::size_t>(entry.stat.data_length);
        if (bytes < export_batch_bytes) continue;
        if (const int code = export_znodes(std::exchange(batch, {}))) return code;
        bytes = 0;
      }
      if (const int code = export_znodes(batch)) return code;
      if (!listed.page.more) break;
    }
    return exit_ok;
  }

  int export_znodes(const std::vector<std::string>& paths) {
    if (paths.empty()) return exit_ok;
    std::vector<client::operation> reads;
    for (const auto& path : paths) {
      reads.emplace_back(read_op{get_data_op{path}});
      reads.emplace_back(read_op{get_acl_op{path}});
    }
    auto answers = at_.with.native().run_all(reads);
    for (std::size_t i = 0; i < reads.size(); ++i) {
      // The reply to the whole batch may have exceeded the server's limit.
      if (answers[i].why.what == client::fault::too_large)
        answers[i] = at_.with.native().run(reads[i]);
      if (i % 2 == 0) continue;
      if (const int code = export_znode(paths[i / 2], answers[i - 1], answers[i])) return code;
    }
    return exit_ok;
  }

  int export_znode(const std::string& path, const client::answer& data,
                   const client::answer& access) {
    for (const auto* answer : {&data, &access}) {
      if (answer->why.what == client::fault::no_node) return exit_ok;
      if (!answer->ok()) return report_problem(at_, path, answer->why);
    }
    if (!writer_.admits(path, static_cast<bool>(data.read.stat.ephemeral_owner))) return exit_ok;
    if (has_masked_digest(access.read.acl)) {
      return refused(at_, path, error_code::no_auth,
                     "its ACL can be exported only with the permission ADMIN; use --auth or "
                     "--token-file to log in as a user that has it");
    }
    if (!access.read.kind) {
      return refused(at_, path, error_code::unimplemented,
                     "this server is too old to report container and TTL znodes; use an upgraded "
                     "member, or export a backup with --from");
    }
    writer_.add(
        {path, data.read.data, access.read.acl, *access.read.kind, false, access.read.ttl_ms},
        data.read.stat);
    if (data.read.stat.num_children > 0) parents_.push_back(path);
    return exit_ok;
  }

  const std::string top_;
  workplace& at_;
  export_writer writer_;
  std::vector<std::string> parents_;  ///< A stack of exported znodes whose children are not.
};

}  // namespace

void declare_tree_export(command_spec& program, const runners& run) {
  const auto options = std::make_shared<export_options>();
  auto& command = *program.add_subcommand("tree-export", "Print a subtree as JSON lines");
  command.example("tree-export /app > app.jsonl");
  command.add_option("PATH", options->path, "The top of the subtree")
      ->required()
      ->check(znode_path_problem);
  auto* const source = add_file_name(command, "--from", options->source,
                                     "Read a backup or a stopped server's data directory")
                           ->type_name("FILE|DIR");
  add_key_file(command, options->key_file)->needs(source);
  command.footer("The export has paths, data, ACLs and sequence counters, but no ephemeral znodes "
                 "or versions, so it is not a backup. An export of / omits /zookeeper and /troupe. "
                 "A part of a mount is refused if the recipe has private data.");
  command.callback([options, run] {
    if (options->source.empty())
      return run.online([&](workplace& at) { return live_export{options->path, at}.run(); });
    run.offline("tree-export --from",
                [&](standalone_workplace& at) { return export_stored_tree(*options, at); });
  });
}

}  // namespace troupe::cli::backup
