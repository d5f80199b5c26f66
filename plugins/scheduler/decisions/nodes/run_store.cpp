#include "decisions/nodes/run_store.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>

namespace scheduler {
namespace {

std::string own_parameters_path(const layout& paths, std::string_view job, std::string_view run) {
  return paths.run(job, run) + "/~params";
}

bool holds_task(const run_znode* host, const std::string& task) {
  return host != nullptr && !host->task_name.empty() && host->task_name == task;
}

/// Items, `~params` and `~bulk` are always children of their run.
bool is_always_child(const task_name& name) { return name.task.contains('~'); }

void clear_embedded_task(run_znode& host) {
  host.task_name.clear();
  host.task = {};
  host.task_written = {};
}

}  // namespace

std::optional<troupe::blob> stored_task(troupe::tree_view& tree, const layout& paths,
                                        const task_name& name) {
  if (const auto own = tree.node(paths.task(name))) return own->data;
  const auto parent = tree.node(paths.run(name.job, name.run));
  run_znode host;
  if (!parent || !decode(parent->data.view(), host) || !holds_task(&host, name.task))
    return std::nullopt;
  return host.task;
}

run_znode* run_store::znode(std::string_view job, std::string_view name) {
  return runs_.find(tree_, {job, name}, [&] { return paths_.run(job, name); });
}

run_record* run_store::run(std::string_view job, std::string_view name) {
  auto* const found = znode(job, name);
  return found == nullptr ? nullptr : &found->run;
}

task_record* run_store::task(const task_name& name) {
  // The task's own znode comes first, because it is also readable below a corrupt run.
  auto* const known =
      tasks_.find(tree_, {name.job, name.run, name.task}, [&] { return paths_.task(name); });
  if (known != nullptr || is_always_child(name)) return known;
  auto* const host = znode(name.job, name.run);
  if (!holds_task(host, name.task)) return nullptr;
  task_record record;
  if (!decode(host->task.view(), record)) refuse_unreadable(paths_.run(name.job, name.run));
  budget_.add_bytes(host->parameters.size());  // A change of the task rewrites them.
  return &embed(name, *host, std::move(record));
}

std::string run_store::parameters(std::string_view job, std::string_view name) {
  if (embeds_parameters(job, name)) return znode(job, name)->parameters;
  const auto path = own_parameters_path(paths_, job, name);
  if (const auto added = new_parameters_.find(path); added != new_parameters_.end())
    return added->second;
  const auto node = tree_.node(path);
  return node ? std::string{node->data.view()} : std::string{};
}

std::string run_store::embedded_name(const std::string& job, const std::string& name) {
  const auto path = paths_.run(job, name);
  if (runs_.has_read(path)) {
    const auto* const host = znode(job, name);
    return host == nullptr ? std::string{} : host->task_name;
  }
  const auto node = tree_.node(path);
  run_znode stored;
  return node && decode(node->data.view(), stored) ? stored.task_name : std::string{};
}

std::vector<std::string> run_store::parts(const std::string& job, const std::string& name) {
  auto names = tree_.children(paths_.run(job, name));
  if (const auto only = embedded_name(job, name); !only.empty())
    names.insert(std::ranges::lower_bound(names, only), only);
  return names;
}

std::vector<std::string> run_store::task_names(const std::string& job, const std::string& name,
                                               const std::string& after, std::size_t limit) {
  std::vector<std::string> names;
  if (auto only = embedded_name(job, name); !only.empty()) {
    if (only > after && limit > 0) names.push_back(std::move(only));
    return names;
  }
  names = tree_.children_after(paths_.run(job, name), after, limit);
  std::erase_if(names, [](const std::string& child) { return child.starts_with('~'); });
  return names;
}

std::string run_store::task_znode(const task_name& name) {
  const bool is_embedded = holds_task(znode(name.job, name.run), name.task);
  return is_embedded ? paths_.run(name.job, name.run) : paths_.task(name);
}

std::string run_store::parameters_znode(std::string_view job, std::string_view name) {
  return embeds_parameters(job, name) ? paths_.run(job, name)
                                      : own_parameters_path(paths_, job, name);
}

record_zxids run_store::run_zxids(std::string_view job, std::string_view name) const {
  return runs_.zxids(tree_, paths_.run(job, name));
}

std::optional<troupe::zxid> run_store::creation(std::string_view job, std::string_view name) {
  const auto path = paths_.run(job, name);
  if (runs_.has_read(path) && znode(job, name) != nullptr) return runs_.zxids(tree_, path).created;
  return tree_.node(path).transform([](const auto& node) { return node.stat.czxid; });
}

record_zxids run_store::task_zxids(const task_name& name) const {
  const auto found = embedded_.find(paths_.run(name.job, name.run));
  if (found == embedded_.end() || found->second.name != name)
    return tasks_.zxids(tree_, paths_.task(name));
  return {run_zxids(name.job, name.run).created, found->second.host->task_written};
}

bool run_store::is_unwritten(std::string_view job, std::string_view name) const {
  return runs_.is_unwritten(paths_.run(job, name));
}

run_record& run_store::add_run(std::string_view job, std::string_view name, run_record record,
                               troupe::acl list) {
  return runs_.add(paths_.run(job, name), run_znode{std::move(record)}, std::move(list)).run;
}

bool run_store::may_embed(const run_znode& host) {
  return host.run.tasks == 1 && tree_.has_level(troupe::feature_level::v0_9);
}

task_record& run_store::embed(const task_name& name, run_znode& host, task_record record) {
  auto& kept = tasks_.embed(paths_.task(name), std::move(record));
  embedded_.insert_or_assign(paths_.run(name.job, name.run), embedded_task{name, &host, &kept});
  return kept;
}

task_record& run_store::add_task(const task_name& name, task_record record) {
  auto* const host = is_always_child(name) ? nullptr : znode(name.job, name.run);
  if (host == nullptr || !may_embed(*host)) return tasks_.add(paths_.task(name), std::move(record));
  TROUPE_CHECK(host->task_name.empty(), "a run counts one task, but gets a second one");
  host->task_name = name.task;
  host->task_written = tree_.next_zxid();
  return embed(name, *host, std::move(record));
}

void run_store::set_parameters(std::string_view job, std::string_view name, std::string text) {
  auto* const host = znode(job, name);
  TROUPE_CHECK(host != nullptr, "parameters belong to a run");
  if (text.size() <= max_embedded_parameter_bytes && may_embed(*host))
    host->parameters = std::move(text);
  else
    new_parameters_[own_parameters_path(paths_, job, name)] = std::move(text);
}

bool run_store::embeds_parameters(std::string_view job, std::string_view name) {
  const auto* const host = znode(job, name);
  return host != nullptr && !host->parameters.empty();
}

void run_store::move_parameters_out(std::string_view job, std::string_view name) {
  if (!embeds_parameters(job, name)) return;
  new_parameters_[own_parameters_path(paths_, job, name)] =
      std::exchange(znode(job, name)->parameters, {});
}

void run_store::remove_part(const task_name& name) {
  const auto path = paths_.task(name);
  tasks_.forget(path);
  const auto error = tree_.remove(path, troupe::any_version);
  const bool is_missing = error == troupe::error_code::no_node;
  auto* const host = is_missing ? znode(name.job, name.run) : nullptr;
  if (!holds_task(host, name.task)) return must(error, "remove", path);
  clear_embedded_task(*host);
  embedded_.erase(paths_.run(name.job, name.run));
}

void run_store::forget_run(std::string_view job, std::string_view name) {
  const auto path = paths_.run(job, name);
  TROUPE_CHECK(!embedded_.contains(path), "a run is removed before its task");
  new_parameters_.erase(own_parameters_path(paths_, job, name));
  runs_.forget(path);
}

bool run_store::store_in_host(const embedded_task& embedded) {
  auto& host = *embedded.host;
  auto bytes =
      host.task.size() == 0 ? encode(*embedded.record) : encode_update(*embedded.record, host.task);
  if (host.run.tasks > 1 || bytes.size() > max_embedded_task_bytes) {
    clear_embedded_task(host);
    tasks_.give_znode(paths_.task(embedded.name));
    // A worker of 0.8.0 that finds the task's znode takes a missing `~params` for no parameters.
    move_parameters_out(embedded.name.job, embedded.name.run);
    return false;
  }
  if (bytes.view() != host.task.view()) {
    host.task = std::move(bytes);
    host.task_written = tree_.next_zxid();
  }
  return true;
}

void run_store::commit() {
  for (auto next = embedded_.begin(); next != embedded_.end();)
    next = store_in_host(next->second) ? std::next(next) : embedded_.erase(next);
  runs_.commit(tree_);
  tasks_.commit(tree_);
  for (const auto& [path, text] : std::exchange(new_parameters_, {}))
    create_node(tree_, path, troupe::blob{text});
}

void run_store::commit_run(std::string_view job, std::string_view name) {
  const auto path = paths_.run(job, name);
  if (const auto found = embedded_.find(path);
      found != embedded_.end() && !store_in_host(found->second))
    embedded_.erase(found);
  runs_.commit_subtree(tree_, path);
  tasks_.commit_subtree(tree_, path);
  if (const auto added = new_parameters_.extract(own_parameters_path(paths_, job, name)))
    create_node(tree_, added.key(), troupe::blob{added.mapped()});
}

}  // namespace scheduler
