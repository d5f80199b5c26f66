#include <memory>
#include <ostream>
#include <utility>

#include <CLI/CLI.hpp>

#include "runtime/cli/commands.hpp"
#include "runtime/cli/shell/operation_words.hpp"
#include "runtime/cli/shell/verbs.hpp"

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

int carry_out(workplace& at, const multi_item& item, bool stat) {
  const auto results = at.with.write(single(item));
  const auto error = results.front().error;
  if (error != error_code::ok) {
    const auto* const made = std::get_if<create_op>(&item);
    return refused(at, made ? subject_of(*made, error) : path_of(item), error);
  }
  if (stat)
    at.show.facts(path_of(item), results.front().stat);
  else if (std::holds_alternative<create_op>(item))
    at.show.created(results.front().path);
  else
    at.show.done();
  return exit_ok;
}

/// Children before their parents, many in one multi.
int delete_all(const std::string& path, std::size_t at_once, workplace& at) {
  std::vector<std::string> paths;
  const int walked = walk(at, path, [&](const std::string& one, std::size_t) {
    paths.push_back(one);
    return exit_ok;
  });
  if (walked != exit_ok) return walked;
  const auto count = static_cast<std::int64_t>(paths.size());
  while (!paths.empty()) {
    multi_op batch;
    for (; !paths.empty() && batch.items.size() < at_once; paths.pop_back())
      batch.items.emplace_back(delete_op{paths.back(), any_version});
    const auto items = batch.items;
    const auto results = at.with.write(std::move(batch));
    for (std::size_t i = 0; i < results.size(); ++i)
      if (results[i].error != error_code::ok &&
          results[i].error != error_code::runtime_inconsistency)
        return refused(at, path_of(items[i]), results[i].error);
  }
  at.show.number("deleted", count);
  return exit_ok;
}

void add_delete_all(CLI::App& app, const take_job& take) {
  const auto path = std::make_shared<std::string>();
  const auto at_once = std::make_shared<std::size_t>(100);
  auto& command = *app.add_subcommand("deleteall", "Delete a node and everything below it");
  command.alias("rmr");
  command.add_option("PATH", *path, "Of the node")->required();
  command.add_option("-b,--batch", *at_once, "So many nodes in one transaction")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  command.callback([take, path, at_once] {
    take([path, at_once](workplace& at) { return delete_all(*path, *at_once, at); });
  });
}

}  // namespace

void add_writing_verbs(CLI::App& app, const take_job& take) {
  const auto stat = std::make_shared<bool>(false);
  const take_item carry = [take, stat](multi_item item) {
    take([item = std::move(item), stat](workplace& at) { return carry_out(at, item, *stat); });
  };
  add_create(app, carry);
  add_set(app, carry).add_flag("-s,--stat", *stat, "Show versions, times and sizes");
  add_delete(app, carry);
  add_multi_verb(app, take);
  add_delete_all(app, take);
}

}  // namespace troupe::cli
