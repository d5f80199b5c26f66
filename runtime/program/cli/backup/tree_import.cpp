// `troupe tree-import`: creates a subtree from JSON lines.
#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <limits>
#include <memory>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "runtime/program/cli/backup/commands.hpp"
#include "runtime/program/cli/backup/support.hpp"
#include "runtime/program/cli/backup/tree_lines.hpp"

namespace troupe::cli::backup {
namespace {

constexpr std::size_t import_batch_writes = 500;
constexpr std::size_t import_batch_bytes = 1 << 20;
/// Any client can raise a sequence counter by one, by creating and deleting a child. An import that
/// would need more of these sets its counters as `troupe undo` does, which needs an administrator.
constexpr std::uint64_t max_skipped_sequences = 100'000;
constexpr std::uint32_t skips_per_transaction = 50;

struct import_options {
  std::string file;
  std::string top;  ///< Empty to keep the paths of the file.
};

std::vector<tree_line> read_import_file(const std::string& name) {
  std::ifstream file;
  if (name != "-") {
    std::error_code ignored;
    if (std::filesystem::is_directory(name, ignored))
      throw usage_error(harmless(name),
                        "this is a directory; name a file that 'troupe tree-export' wrote");
    file.open(name, std::ios::binary);
    if (!file)
      throw usage_error(harmless(name), formatted("{}; check the path and the file's permissions",
                                                  std::strerror(errno)));
  }
  auto lines = parse_tree_lines(name == "-" ? std::cin : file);
  if (lines) return std::move(*lines);
  throw usage_error(harmless(name), harmless(lines.error().message) + ". Nothing was imported");
}

void move_subtree(std::vector<tree_line>& lines, const std::string& new_top) {
  const auto old_top = lines.front().znode.path;
  const auto prefix_size = old_top == "/" ? 1 : old_top.size() + 1;
  for (auto& line : lines) {
    auto& path = line.znode.path;
    path = path == old_top ? new_top : child_path(new_top, path.substr(prefix_size));
  }
}

/// Sends writes in batches. After a failed batch it sends nothing more.
class import_writer {
public:
  explicit import_writer(workplace& at) : at_(at) {}

  void add(const std::string& path, write_op write, std::size_t bytes) {
    if (code_ != exit_ok) return;
    paths_.push_back(path);
    writes_.emplace_back(std::move(write));
    bytes_ += bytes;
    if (writes_.size() >= import_batch_writes || bytes_ >= import_batch_bytes) flush();
  }

  /// Returns the exit code.
  int flush() {
    if (writes_.empty()) return code_;
    const auto answers = at_.with.native().run_all(std::exchange(writes_, {}));
    for (std::size_t i = 0; i < answers.size(); ++i) {
      has_written_ = has_written_ || answers[i].ok();
      if (answers[i].ok() || code_ != exit_ok) continue;
      auto error = answers[i].why;
      if (error.what == client::fault::unimplemented && error.text.empty())
        error.text = "a TTL znode needs the option extended_types of tree.znode; set it to true";
      code_ = report_problem(at_, paths_[i], error);
    }
    paths_.clear();
    bytes_ = 0;
    return code_;
  }

  [[nodiscard]] bool has_written() const noexcept { return has_written_; }

private:
  workplace& at_;
  std::vector<client::operation> writes_;
  std::vector<std::string> paths_;  ///< One for each of `writes_`.
  std::size_t bytes_ = 0;
  int code_ = exit_ok;
  bool has_written_ = false;
};

/// A recipe's private znodes refer to zxids, which an import cannot keep, and its other znodes are
/// incomplete without them.
int check_recipe_data(const std::vector<tree_line>& lines, const std::string& exported_top,
                      workplace& at) {
  for (const auto& line : lines) {
    if (!private_znodes::contains(line.znode.path)) continue;
    at.err << "troupe: " << harmless(line.znode.path)
           << " is a recipe's private data, which a copy with new zxids would break, and nothing "
              "was imported. Copy the data with the recipe's commands, or restore a backup\n";
    return exit_refused;
  }
  for (const auto& mount : overlapping_mounts(at, exported_top))
    if (excludes_private_data(exported_top, mount) && has_private_data(at, mount))
      return refuse_partial_copy(at.err, exported_top, mount);
  return exit_ok;
}

/// An import never merges, so the znodes at its top must be new, and their parent must exist.
int check_import_target(const std::vector<tree_line>& lines, workplace& at) {
  const auto& top = lines.front().znode.path;
  const auto parent = std::string{parent_path(top)};
  const auto found = at.with.native().run(read_op{exists_op{parent}});
  if (!found.ok()) return report_problem(at, parent, found.why);
  for (const auto& line : lines) {
    const auto& path = line.znode.path;
    if (path == "/" || parent_path(path) != parent) continue;
    const auto answer = at.with.native().run(read_op{exists_op{path}});
    if (answer.why.what == client::fault::no_node) continue;
    if (!answer.ok()) return report_problem(at, path, answer.why);
    return refused(at, path, error_code::node_exists,
                   "it exists, and nothing was imported; delete it, or choose a path with --to");
  }
  return exit_ok;
}

/// An import leaves the data and the ACL of / alone, so the file must not need them to change. It
/// also counts the children that / has had as part of the import, for the sequence counter.
int check_imported_root(tree_line& root, workplace& at) {
  auto& native = at.with.native();
  const auto data = native.run(read_op{get_data_op{"/"}});
  if (!data.ok()) return report_problem(at, "/", data.why);
  const auto access = native.run(read_op{get_acl_op{"/"}});
  if (!access.ok()) return report_problem(at, "/", access.why);
  root.children += next_sequence_of(data.read.stat);
  const auto& wanted = root.znode;
  const acl open{{permission_all, {"world", "anyone"}}};
  if ((wanted.data.size() == 0 || wanted.data == data.read.data) &&
      (wanted.acl == open || wanted.acl == access.read.acl))
    return exit_ok;
  return refused(
      at, "/", error_code::node_exists,
      "the file has other data or another ACL for it, and nothing was imported; set them "
      "with `troupe set` and `troupe setacl`, or remove them from the first line");
}

/// Returns how far the sequence counter falls short once the znode has its children.
std::uint32_t sequence_gap(const tree_line& line) {
  // The server deletes an empty container as soon as it has had a child.
  if (line.znode.kind == node_kind::container && line.children == 0) return 0;
  return line.next_sequence - std::min(line.next_sequence, line.children);
}

/// Raises the sequence counters, through a child that its own transaction deletes again.
class counter_raiser {
public:
  explicit counter_raiser(const std::vector<tree_line>& lines) : lines_(lines) {
    for (const auto& line : lines)
      total_gap_ += sequence_gap(line);
    const auto is_taken = [this](const tree_line& line) {
      return line.znode.path.ends_with(child_name_);
    };
    while (std::ranges::any_of(lines, is_taken))
      child_name_ += '_';
  }

  /// Returns an exit code. It fails if this client cannot set the counters.
  int prepare(workplace& at) const {
    if (total_gap_ <= max_skipped_sequences) return exit_ok;
    const auto answer = at.with.native().run(write_op{revert_op{top(), {}, {}, {top()}}});
    if (answer.ok()) return exit_ok;
    const int code = report_problem(at, top(), answer.why);
    at.err << "troupe: nothing was imported, because the sequence counters skip " << total_gap_
           << " numbers. More than " << max_skipped_sequences
           << " need an administrator, and a path outside /troupe and the recipes' mounts. If no "
              "application needs a counter, write \"next_sequence\":0 in its line\n";
    return code;
  }

  void raise_all(import_writer& writer) const {
    for (const auto& line : lines_) {
      if (sequence_gap(line) == 0) continue;
      const create_op child{child_path(line.znode.path, child_name_), {}, line.znode.acl};
      if (total_gap_ <= max_skipped_sequences)
        skip_numbers(line, child, writer);
      else
        set_counter(line, child, writer);
    }
  }

private:
  [[nodiscard]] const std::string& top() const { return lines_.front().znode.path; }

  static void skip_numbers(const tree_line& line, const create_op& child, import_writer& writer) {
    for (auto left = sequence_gap(line); left > 0;) {
      multi_op skips;
      for (std::uint32_t count = 0; count < skips_per_transaction && left > 0; ++count, --left) {
        skips.items.emplace_back(child);
        skips.items.emplace_back(delete_op{child.path, any_version});
      }
      const auto bytes = skips.items.size() * child.path.size();
      writer.add(line.znode.path, std::move(skips), bytes);
    }
  }

  void set_counter(const tree_line& line, const create_op& child, import_writer& writer) const {
    constexpr zxid any_state{std::numeric_limits<std::uint64_t>::max()};
    revert_op batch{top(), any_state};
    const auto last = static_cast<std::int32_t>(line.next_sequence - 1);
    batch.steps.push_back({.node = child, .parent_last_sequence = last});
    batch.steps.push_back({.what = revert_step::action::remove, .node = child});
    writer.add(line.znode.path, std::move(batch), 2 * child.path.size());
  }

  const std::vector<tree_line>& lines_;
  std::string child_name_ = "troupe-import";
  std::uint64_t total_gap_ = 0;
};

/// The entry that lets this client fill a znode and then remove the entry again.
acl_entry importer_entry(workplace& at) {
  const auto all = at.with.identities();
  const auto logged_in = std::ranges::find_if(
      all, [](const identity& one) { return one.scheme != "ip" && one.scheme != "super"; });
  if (all.empty())
    throw not_connected("the server reported no identity for this session; report this as a bug");
  return {permission_create | permission_delete | permission_admin,
          logged_in != all.end() ? *logged_in : all.front()};
}

bool needs_importer_entry(const tree_line& line) {
  const bool has_gap = sequence_gap(line) > 0;
  const std::int32_t needed = permission_create | (has_gap ? std::int32_t{permission_delete} : 0);
  return (line.children > 0 || has_gap) && line.znode.path != "/" &&
         std::ranges::none_of(line.znode.acl, [needed](const acl_entry& entry) {
           return entry.who.scheme == "world" && (entry.permissions & needed) == needed;
         });
}

int import_subtree(std::vector<tree_line>& lines, const std::string& exported_top, workplace& at) {
  if (const int code = check_recipe_data(lines, exported_top, at)) return code;
  if (const int code = check_import_target(lines, at)) return code;
  const auto& top = lines.front().znode.path;
  if (const int code = top == "/" ? check_imported_root(lines.front(), at) : exit_ok) return code;
  const counter_raiser counters{lines};
  if (const int code = counters.prepare(at)) return code;
  const auto importer = importer_entry(at);
  import_writer writer{at};
  std::uint64_t created = 0;
  for (const auto& line : lines) {
    if (line.znode.path == "/") continue;
    auto create = line.znode;
    if (needs_importer_entry(line)) create.acl.push_back(importer);
    writer.add(line.znode.path, std::move(create), line.znode.data.size());
    // If another client has just created the top, nothing must be written below it.
    if (++created == 1) writer.flush();
  }
  if (writer.flush() == exit_ok) counters.raise_all(writer);
  if (writer.flush() == exit_ok) {
    for (const auto& line : lines) {
      if (needs_importer_entry(line))
        writer.add(line.znode.path, set_acl_op{line.znode.path, line.znode.acl}, 0);
    }
  }
  if (const int code = writer.flush()) {
    if (writer.has_written()) {
      at.err << "troupe: the import into " << harmless(top)
             << " is incomplete; delete the imported znodes before you try again\n";
    }
    return code;
  }
  print_summary(at.show, {{"path", top}, {"znodes", created}});
  return exit_ok;
}

}  // namespace

void declare_tree_import(command_spec& program, const runners& run) {
  const auto options = std::make_shared<import_options>();
  auto& command = *program.add_subcommand("tree-import", "Create a subtree from JSON lines");
  command.example("tree-import app.jsonl --to /app-copy");
  add_file_name(command, "FILE", options->file, "The output of tree-export; - for standard input")
      ->required();
  command.add_option("--to", options->top, "A new path for the top of the subtree")
      ->type_name("PATH")
      ->check(znode_path_problem);
  command.footer(
      "The subtree must not exist yet. An export of a recipe with private data is refused.");
  command.callback([options, run] {
    auto lines = read_import_file(options->file);
    const auto exported_top = lines.front().znode.path;
    if (!options->top.empty()) move_subtree(lines, options->top);
    run.online([&](workplace& at) { return import_subtree(lines, exported_top, at); });
  });
}

}  // namespace troupe::cli::backup
