// Quotas are nodes below /zookeeper/quota; these commands know their names and texts.
#include <algorithm>
#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/commands/printer.hpp>

#include "runtime/program/cli/commands.hpp"
#include "runtime/program/cli/shell/verbs.hpp"
#include "runtime/program/cli/shell_quote.hpp"

namespace troupe::cli {
namespace {

constexpr const char* root = "/zookeeper/quota";
constexpr const char* pattern_key = ";troupe_pattern=1";

std::string place_of(const std::string& path) { return root + path; }
std::string limits_of(const std::string& path) { return place_of(path) + "/zookeeper_limits"; }
std::string usage_of(const std::string& path) { return place_of(path) + "/zookeeper_stats"; }

/// A negative one is no limit.
struct limits {
  std::int64_t nodes = -1, bytes = -1, hard_nodes = -1, hard_bytes = -1;
  std::string extensions = {};  ///< Troupe's own keys, such as `pattern_key`.

  [[nodiscard]] bool none() const {
    return nodes < 0 && bytes < 0 && hard_nodes < 0 && hard_bytes < 0;
  }
  [[nodiscard]] std::string text() const {
    std::string words = "count=" + std::to_string(nodes) + ",bytes=" + std::to_string(bytes);
    // The second sign of equality keeps old readers from taking the rest for a number.
    if (hard_nodes >= 0 || hard_bytes >= 0 || !extensions.empty())
      words += "=;byteHardLimit=" + std::to_string(hard_bytes) +
               ";countHardLimit=" + std::to_string(hard_nodes);
    return words + extensions;
  }
};

/// The number behind `name` in a text such as `limits::text` makes.
std::int64_t limit_in(std::string_view words, std::string_view name) {
  const auto found = words.find(name);
  if (found == std::string_view::npos) return -1;
  words.remove_prefix(found + name.size());
  return take_number<std::int64_t>(words).value_or(-1);
}

limits limits_in(std::string_view words) {
  return {limit_in(words, "count="), limit_in(words, "bytes="), limit_in(words, "countHardLimit="),
          limit_in(words, "byteHardLimit="),
          std::string{words.substr(std::min(words.find(";troupe_"), words.size()))}};
}

/// What a command line says of a quota; what is not named stays as it is.
struct quota_wish {
  std::string path;
  std::optional<std::int64_t> nodes, bytes, hard_nodes, hard_bytes;

  [[nodiscard]] limits upon(const limits& old) const {
    return {nodes.value_or(old.nodes), bytes.value_or(old.bytes),
            hard_nodes.value_or(old.hard_nodes), hard_bytes.value_or(old.hard_bytes),
            old.extensions};
  }
  [[nodiscard]] bool names_none() const { return !nodes && !bytes && !hard_nodes && !hard_bytes; }
};

int refuse_without_quota(const std::string& path, workplace& at) {
  at.err << "troupe: " << path
         << ": no quota is set on this path; check the path, or set a quota with `quota-set`\n";
  return exit_refused;
}

int refuse_unreadable_quota(const std::string& path, workplace& at) {
  const int code = refused(at, path, error_code::no_auth);
  const auto place = harmless(shell_quote(place_of(path)));
  at.err << "troupe: the quota is stored in " << place << ", which needs its own permission. With "
         << "access control, ask an administrator to run `troupe role grant ROLE read " << place
         << "`\n";
  return code;
}

/// The leader's answer to `list_quotas`.
struct quota_list {
  error_code error = error_code::ok;
  nlohmann::ordered_json rows = nlohmann::ordered_json::array();
};

quota_list ask_for_quotas(const std::string& path, workplace& at) {
  const auto result =
      at.with.write(access_op{.what = access_op::action::list_quotas, .path = path}).at(0);
  quota_list list{result.error};
  if (result.error == error_code::ok)
    list.rows = nlohmann::ordered_json::parse(result.path).at("quotas");
  return list;
}

void warn_of_quotas(const quota_list& list, workplace& at) {
  for (const auto& row : list.rows) {
    if (!row.at("warning").is_string()) continue;
    at.err << "troupe: warning: quota " << harmless(row.at("name").get<std::string>()) << ": "
           << harmless(row.at("warning").get<std::string>()) << "\n";
  }
}

int print_quotas(const quota_list& list, workplace& at) {
  const std::vector<std::string> columns{"name",       "bytes",      "hard_bytes", "nodes",
                                         "hard_nodes", "soft_bytes", "soft_nodes"};
  std::vector<std::vector<std::string>> lines;
  for (const auto& row : list.rows) {
    auto& cells = lines.emplace_back();
    for (const auto& column : columns) {
      const auto& cell = row.at(column);
      cells.push_back(cell.is_string() ? cell.get<std::string>()
                      : cell.is_null() ? "-"
                                       : cell.dump());
    }
  }
  at.show.record(nlohmann::ordered_json{{"quotas", list.rows}}.dump(),
                 aligned_table(columns, lines));
  warn_of_quotas(list, at);
  return exit_ok;
}

int show_all_quotas(workplace& at) {
  const auto list = ask_for_quotas({}, at);
  return list.error == error_code::ok ? print_quotas(list, at) : refused(at, "", list.error);
}

int show_quota(const std::string& path, workplace& at) {
  if (path.empty()) return show_all_quotas(at);
  const auto list = ask_for_quotas(path, at);
  const auto set = at.with.read(get_data_op{limits_of(path)});
  // The znodes of a quota do not show a group's usage, and a pattern has other znodes.
  const bool is_shared = std::ranges::any_of(list.rows, [&](const auto& row) {
    const auto name = row.at("name").template get<std::string>();
    return !name.starts_with('/') || (name.ends_with('*') && set.error != error_code::ok);
  });
  if (is_shared || (set.error == error_code::no_auth && !list.rows.empty()))
    return print_quotas(list, at);
  if (set.error == error_code::no_node) return refuse_without_quota(path, at);
  if (set.error == error_code::no_auth) return refuse_unreadable_quota(path, at);
  if (set.error != error_code::ok) return refused(at, path, set.error);
  const auto used = at.with.read(get_data_op{usage_of(path)});
  at.show.pairs(
      {{"limits", std::string{set.data.view()}}, {"used", std::string{used.data.view()}}});
  warn_of_quotas(list, at);
  return exit_ok;
}

error_code create(const std::string& path, const std::string& data, workplace& at) {
  create_op op;
  op.path = path;
  op.data = blob{data};
  op.acl = {{permission_all, {"world", "anyone"}}};
  return at.with.write(std::move(op)).front().error;
}

/// The nodes from the root of quotas down to that of `path`.
error_code create_place(const std::string& path, workplace& at) {
  for (auto slash = path.find('/', 1);; slash = path.find('/', slash + 1)) {
    const auto error = create(place_of(path.substr(0, slash)), "", at);
    if (error != error_code::ok && error != error_code::node_exists) return error;
    if (slash == std::string::npos) return error_code::ok;
  }
}

/// Only if nobody else changes them meanwhile.
error_code change_limits(const std::string& path, const read_result& old, const limits& now,
                         workplace& at) {
  return at.with.write(set_data_op{limits_of(path), blob{now.text()}, old.stat.version})
      .front()
      .error;
}

int set_quota(const quota_wish& wish, workplace& at) {
  const bool has_star = wish.path.ends_with('*') && is_valid_path(wish.path);
  if (has_star && wish.path.find_first_of("{}[]") != std::string::npos &&
      at.with.read(exists_op{limits_of(wish.path)}).error == error_code::no_node) {
    return refused(at, wish.path, error_code::bad_arguments,
                   "a pattern has no braces or brackets, only a final *; set one quota for each "
                   "alternative");
  }
  limits fresh;
  if (has_star)
    fresh.extensions = pattern_key;
  else if (const auto node = at.with.read(exists_op{wish.path}); node.error != error_code::ok)
    return refused(at, wish.path, node.error);
  if (const auto error = create_place(wish.path, at); error != error_code::ok)
    return refused(at, wish.path, error);
  const auto old = at.with.read(get_data_op{limits_of(wish.path)});
  if (old.error != error_code::ok && old.error != error_code::no_node)
    return refused(at, wish.path, old.error);
  if (has_star && old.error == error_code::ok && !old.data.view().contains(pattern_key)) {
    return refused(at, wish.path, error_code::bad_arguments,
                   "a quota exists that covers only the znode with a * in its name; for a pattern, "
                   "remove it with `quota-remove` first");
  }
  auto error = old.error == error_code::no_node
                   ? create(limits_of(wish.path), wish.upon(fresh).text(), at)
                   : change_limits(wish.path, old, wish.upon(limits_in(old.data.view())), at);
  // The server puts the numbers in.
  if (error == error_code::ok) error = create(usage_of(wish.path), "", at);
  if (error != error_code::ok && error != error_code::node_exists)
    return refused(at, wish.path, error);
  at.show.done();
  warn_of_quotas(ask_for_quotas(wish.path, at), at);
  return exit_ok;
}

int remove_all(const std::string& path, workplace& at) {
  multi_op both;
  both.items.emplace_back(delete_op{limits_of(path), any_version});
  both.items.emplace_back(delete_op{usage_of(path), any_version});
  for (const auto& one : at.with.write(std::move(both)))
    if (one.error != error_code::ok) return refused(at, path, one.error);
  at.show.done();
  return exit_ok;
}

/// Those limits that the wish names, or all if it names none.
int remove_quota(const quota_wish& wish, workplace& at) {
  const auto old = at.with.read(get_data_op{limits_of(wish.path)});
  if (old.error == error_code::no_node) return refuse_without_quota(wish.path, at);
  if (old.error != error_code::ok) return refused(at, wish.path, old.error);
  const auto left = wish.upon(limits_in(old.data.view()));
  if (wish.names_none() || left.none()) return remove_all(wish.path, at);
  if (const auto error = change_limits(wish.path, old, left, at); error != error_code::ok)
    return refused(at, wish.path, error);
  at.show.done();
  return exit_ok;
}

}  // namespace

void add_quota_verbs(command_spec& app, const take_job& take) {
  const auto wish = std::make_shared<quota_wish>();
  const auto add = [&](const char* name, const char* alias, const char* summary) -> command_spec& {
    auto& command = *app.add_subcommand(name, summary);
    command.alias(alias);
    auto* const path =
        command.add_option("PATH", wish->path, "The top of the subtree; a final * is a wildcard");
    if (name != std::string_view{"quota"}) path->required();
    return command;
  };
  add("quota", "listquota", "Show a subtree's quota and its usage, or all of your quotas")
      .example("quota /app")
      ->callback(
          [take, wish] { take([wish](workplace& at) { return show_quota(wish->path, at); }); });

  auto& set = add("quota-set", "setquota", "Set a quota on the znodes or the bytes of a subtree");
  set.example("quota-set /app --nodes 1000 --hard-bytes 64MiB");
  set.example("quota-set '/app/billing-*' --hard-bytes 64MiB");
  set.footer("Omitted limits stay unchanged. All matches of a pattern share one limit. A quota on "
             "a recipe's object also counts what the recipe keeps elsewhere for it, and never "
             "refuses consuming or deleting. Of nested quotas, every pattern and the deepest other "
             "quota are checked.");
  set.add_option("-n,--nodes", wish->nodes,
                 "Soft limit on the number of znodes; it is only stored and shown");
  set.add_option("-b,--bytes", wish->bytes,
                 "Soft limit on the amount of data; it is only stored and shown")
      ->bytes()
      ->or_unlimited();
  set.add_option("-N,--hard-nodes", wish->hard_nodes,
                 "Hard limit: refuse writes above this number of znodes");
  set.add_option("-B,--hard-bytes", wish->hard_bytes,
                 "Hard limit: refuse writes above this amount of data")
      ->bytes()
      ->or_unlimited();
  for (const auto* const option : {"--nodes", "--hard-nodes"}) {
    set.get_option(option)->check([](const std::string& count) {
      return count.starts_with('-') && count != "-1" ? "write a count, or -1 for no limit" : "";
    });
  }
  set.callback([take, wish] {
    if (wish->names_none())
      throw usage_error("name at least one limit: --nodes, --bytes, --hard-nodes or --hard-bytes");
    if (wish->path == "/*")
      throw usage_error("a pattern cannot cover the whole tree; use max_bytes of tree.znode");
    take([wish](workplace& at) { return set_quota(*wish, at); });
  });

  auto& remove = add("quota-remove", "delquota", "Remove a quota, or some of its limits");
  remove.example("quota-remove /app --nodes");
  const auto add_limit = [&](const char* name, std::optional<std::int64_t>& limit) {
    remove.add_flag_callback(
        name, [&limit] { limit = -1; }, "Remove only this limit");
  };
  add_limit("-n,--nodes", wish->nodes);
  add_limit("-b,--bytes", wish->bytes);
  add_limit("-N,--hard-nodes", wish->hard_nodes);
  add_limit("-B,--hard-bytes", wish->hard_bytes);
  remove.callback(
      [take, wish] { take([wish](workplace& at) { return remove_quota(*wish, at); }); });
}

}  // namespace troupe::cli
