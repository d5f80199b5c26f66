#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <ostream>
#include <utility>

#include <nlohmann/json.hpp>

#include "runtime/program/cli/commands.hpp"
#include "runtime/program/cli/shell/operation_words.hpp"
#include "runtime/program/cli/shell/verbs.hpp"

namespace troupe::cli {
namespace {

const std::string& path_of(const multi_item& item) {
  return std::visit([](const auto& op) -> const std::string& { return op.path; }, item);
}

write_op single(multi_item item) {
  return std::visit(
      [](auto& op) -> write_op {
        if constexpr (std::is_same_v<std::decay_t<decltype(op)>, check_op>)
          return multi_op{{std::move(op)}};
        else
          return std::move(op);
      },
      item);
}

/// Reports a refused write. After the error of a quota, it lists all hard quotas that cover `path`.
int write_refused(workplace& at, const std::string& path, error_code error) {
  const auto code = refused(at, path, error);
  if (error != error_code::quota_exceeded) return code;
  const auto result =
      at.with.write(access_op{.what = access_op::action::list_quotas, .path = path}).at(0);
  if (result.error != error_code::ok) return code;
  const auto answer = nlohmann::ordered_json::parse(result.path);
  for (const auto& quota : answer.at("quotas")) {
    for (const std::string unit : {"nodes", "bytes"}) {
      const auto& limit = quota.at("hard_" + unit);
      if (limit.is_null()) continue;
      at.err << "troupe: quota " << harmless(quota.at("name").get<std::string>()) << " has "
             << quota.at(unit).dump() << " of " << limit.dump() << ' ' << unit << " in use\n";
    }
  }
  return code;
}

int carry_out(workplace& at, const multi_item& item, bool stat) {
  const auto results = at.with.write(single(item));
  const auto error = results.front().error;
  if (error != error_code::ok) {
    const auto* const made = std::get_if<create_op>(&item);
    return write_refused(at, made ? subject_of(*made, error) : path_of(item), error);
  }
  if (stat)
    at.show.facts(path_of(item), results.front().stat);
  else if (std::holds_alternative<create_op>(item))
    at.show.created(results.front().path);
  else
    at.show.done();
  return exit_ok;
}

int create_with_parents(workplace& at, const create_op& node) {
  const auto result = at.with.write(script_op{{with_parents(node)}}).front();
  if (result.error != error_code::ok) return write_refused(at, node.path, result.error);
  at.show.created(result.path);
  return exit_ok;
}

/// Of the paths in one multi: far below what servers take in a message, unless they are told less.
constexpr std::size_t most_batch_bytes = std::size_t{256} * 1024;

/// Deletes the last of the `paths`, and those before it that fit into the same multi.
multi_op last_deletions(const std::vector<std::string>& paths, std::size_t at_once) {
  multi_op batch;
  std::size_t bytes = 0;
  for (auto one = paths.rbegin(); one != paths.rend() && batch.items.size() < at_once; ++one) {
    bytes += one->size();
    if (bytes > most_batch_bytes && !batch.items.empty()) break;
    batch.items.emplace_back(delete_op{*one, any_version});
  }
  return batch;
}

/// The other operations of a multi that failed say only that they were not done.
bool is_the_failure(const write_result& result) {
  return result.error != error_code::ok && result.error != error_code::runtime_inconsistency;
}

/// Appends the subtree at `path`, parents before children.
int list_subtree(const std::string& path, std::vector<std::string>& paths, workplace& at) {
  const auto collect = [&](const std::string& one, std::size_t) {
    paths.push_back(one);
    return exit_ok;
  };
  // A recipe's private znodes would stop the deletion halfway.
  return walk(at, path, collect, false);
}

/// After so many new listings of one znode, its writers are faster than the deletion.
constexpr int max_relistings = 20;

/// Children before their parents, many in one multi.
int delete_all(const std::string& path, std::size_t at_once, workplace& at) {
  std::vector<std::string> paths;
  if (const int code = list_subtree(path, paths, at)) return code;
  std::map<std::string, int> relistings;
  std::int64_t count = 0;
  while (!paths.empty()) {
    const auto batch = last_deletions(paths, at_once);
    const auto results = at.with.write(batch);
    const auto failed = std::find_if(results.begin(), results.end(), is_the_failure);
    if (failed == results.end()) {
      count += std::ssize(batch.items);
      paths.resize(paths.size() - batch.items.size());
      continue;
    }
    const auto culprit = paths.end() - 1 - (failed - results.begin());
    if (failed->error == error_code::no_node) {
      paths.erase(culprit);  // somebody else has deleted it meanwhile
      continue;
    }
    const auto parent = *culprit;
    if (failed->error != error_code::not_empty || ++relistings[parent] > max_relistings)
      return refused(at, parent, failed->error);
    // A child has appeared. The parent's listed descendants follow it, and are out of date too.
    paths.erase(culprit, std::find_if(culprit + 1, paths.end(), [&](const std::string& other) {
                  return !other.starts_with(child_path(parent, ""));
                }));
    // No writer can overtake a single transaction, but the subtree may be too large for one.
    const auto most = static_cast<std::uint32_t>(std::min<std::size_t>(at_once, UINT32_MAX));
    const auto whole = at.with.write(script_op{{{delete_tree_op{parent, most}}}}).front();
    if (whole.error == error_code::ok) count += whole.number;
    if (whole.error == error_code::ok || whole.error == error_code::no_node) continue;
    if (const int code = list_subtree(parent, paths, at)) return code;
  }
  at.show.number("deleted", count);
  // Scripts read the bare number.
  if (::isatty(STDERR_FILENO) != 0) {
    at.err << "deleted " << count << (count == 1 ? " znode" : " znodes") << " at and below "
           << harmless(path) << '\n';
  }
  return exit_ok;
}

void add_delete_all(command_spec& app, const take_job& take) {
  const auto path = std::make_shared<std::string>();
  const auto at_once = std::make_shared<std::size_t>(100);
  auto& command = *app.add_subcommand("deleteall", "Delete a znode and all its descendants");
  command.alias("rmr");
  command.example("deleteall /app/cache");
  add_subtree_to_delete(command, *path);
  command.add_option("-b,--batch", *at_once, "The maximum number of znodes in one transaction")
      ->positive()
      ->show_default();
  command.callback([take, path, at_once] {
    take([path, at_once](workplace& at) { return delete_all(*path, *at_once, at); });
  });
}

}  // namespace

void add_writing_verbs(command_spec& app, const take_job& take) {
  const auto stat = std::make_shared<bool>(false);
  const take_item carry = [take, stat](multi_item item) {
    take([item = std::move(item), stat](workplace& at) { return carry_out(at, item, *stat); });
  };
  const auto parents = std::make_shared<bool>(false);
  const take_item create = [take, carry, parents](multi_item item) {
    if (!*parents) return carry(std::move(item));
    take([node = std::get<create_op>(item)](workplace& at) {
      return create_with_parents(at, node);
    });
  };
  add_create(app, create).add_flag("-p,--parents", *parents, "Also create missing ancestors");
  add_set(app, carry).add_flag("-s,--stat", *stat, "Show the znode's versions, times and sizes");
  add_delete(app, carry);
  add_multi_verb(app, take);
  add_delete_all(app, take);
}

}  // namespace troupe::cli
