#include "decisions/nodes/book.hpp"

#include <algorithm>

#include <troupe/base/prng.hpp>
#include <troupe/base/text.hpp>

namespace scheduler {

void refuse(troupe::error_code error, const std::string& why) {
  throw troupe::decision_refused(error, why);
}

void refuse_missing_job(const std::string& job) {
  throw troupe::decision_refused{
      troupe::error_code::no_node,
      troupe::formatted("there is no job {}; `troupe tasks jobs` lists the jobs", job),
      {.recipe_code = "no_job"}};
}

book::book(troupe::decision_tree& tree, const settings& common, std::uint64_t random)
    : ready_lists(tree), tree_(tree), common_(common), random_(random),
      runs_(tree, common.paths, budget) {}

std::uint64_t book::random() noexcept { return random_ = troupe::prng{random_}(); }

job_record* book::job(std::string_view job) {
  return jobs_.find(tree_, {job}, [&] { return paths().job(job); });
}

trigger_record* book::trigger(std::string_view job) {
  return triggers_.find(tree_, {job}, [&] { return paths().trigger(job); });
}

dropped_record* book::dropped(std::string_view job) {
  return dropped_.find(tree_, {job}, [&] { return paths().dropped(job); });
}

run_record* book::run(std::string_view job, std::string_view run) {
  return runs_.run(job, run);
}

bulk_record* book::bulk(std::string_view job, std::string_view run) {
  return bulks_.find(tree_, {job, run}, [&] { return paths().bulk(job, run); });
}

task_record* book::task(const task_name& name) { return runs_.task(name); }

pool_record* book::pool(std::string_view pool) {
  return pools_.find(tree_, {pool}, [&] { return paths().pool(pool); });
}

holding_record* book::holding(std::string_view worker) {
  return holdings_.find(tree_, {worker}, [&] { return paths().inbox(worker); });
}

packed_index& book::index(const std::string& path) {
  return indexes_.try_emplace(path, tree_, path, budget).first->second;
}

job_lists& book::lists_of(const std::string& job) {
  return lists_.try_emplace(job, tree_, paths(), job, budget).first->second;
}

const trigger_record& book::mount_trigger() {
  if (mount_trigger_) return *mount_trigger_;
  const auto parent = tree_.node(paths().folder("triggers"));
  trigger_record stored;
  const bool is_valid = parent && parent->data.size() > 0 && decode(parent->data.view(), stored);
  return mount_trigger_.emplace(is_valid ? std::move(stored) : trigger_record{});
}

void book::set_mount_trigger(trigger_record record) {
  is_mount_trigger_changed_ = true;
  mount_trigger_ = std::move(record);
}

record_zxids book::run_zxids(std::string_view job, std::string_view run) const {
  return runs_.run_zxids(job, run);
}

record_zxids book::task_zxids(const task_name& name) const { return runs_.task_zxids(name); }

void book::add_job(std::string_view job, job_record record) {
  jobs_.add(paths().job(job), record);
  // Definitions go below it at once.
  jobs_.commit(tree_);
}

void book::add_trigger(std::string_view job, trigger_record record) {
  triggers_.add(paths().trigger(job), std::move(record));
}

dropped_record& book::add_dropped(std::string_view job) {
  return dropped_.add(paths().dropped(job), {});
}

run_record& book::add_run(std::string_view job, std::string_view run, run_record record) {
  auto& lists = lists_of(std::string{job});
  const auto entry = order_entry(tree_.next_zxid(), run);
  if (!lists.insert(job_list::started, entry)) {
    triggers_.commit(tree_);  // This decision has added the trigger.
    lists.insert(job_list::started, entry);
  }
  return runs_.add_run(job, run, std::move(record), acl_for_data(job, paths().runs(job)));
}

void book::set_bulk(std::string_view job, std::string_view run, bulk_record record) {
  if (auto* present = bulk(job, run)) {
    *present = record;
  } else {
    bulks_.add(paths().bulk(job, run), record);
  }
}

void book::drop_bulk(std::string_view job, std::string_view run) {
  const auto path = paths().bulk(job, run);
  bulks_.forget(path);
  if (tree_.node(path)) must(tree_.remove(path, troupe::any_version), "remove", path);
}

task_record& book::add_task(const task_name& name, task_record record) {
  return runs_.add_task(name, std::move(record));
}

void book::add_pool(std::string_view pool, pool_record record) {
  pools_.add(paths().pool(pool), record);
}

void book::drop_pool(std::string_view pool) {
  const auto path = paths().pool(pool);
  pools_.forget(path);
  const auto error = tree_.remove(path, troupe::any_version);
  if (error != troupe::error_code::no_node) must(error, "remove", path);
}

holding_record& book::add_holding(std::string_view worker) {
  auto& made = holdings_.add(paths().inbox(worker), {});
  holdings_.commit(tree_);
  return made;
}

void book::forget_job(std::string_view job) {
  jobs_.forget(paths().job(job));
  triggers_.forget(paths().trigger(job));
}

void book::forget_run(std::string_view job, std::string_view run) { runs_.forget_run(job, run); }

void book::forget_holding(std::string_view worker) { holdings_.forget(paths().inbox(worker)); }

void book::set_parameters(std::string_view job, std::string_view run, std::string text) {
  runs_.set_parameters(job, run, std::move(text));
}

std::string book::run_parameters(std::string_view job, std::string_view run) {
  return runs_.parameters(job, run);
}

void book::publish_parameters(const task_name& name, const std::string& worker) {
  if (!runs_.embeds_parameters(name.job, name.run)) return;
  const auto node = tree_.node(paths().worker(worker));
  if (!node || !common_.worker_records->uses_calls(node->data.view()))
    runs_.move_parameters_out(name.job, name.run);
}

std::vector<std::string> book::run_parts(const std::string& job, const std::string& run) {
  return runs_.parts(job, run);
}

void book::remove_run_part(const task_name& name) { runs_.remove_part(name); }

std::vector<std::string> book::task_names(const std::string& job, const std::string& run,
                                          const std::string& after, std::size_t limit) {
  return runs_.task_names(job, run, after, limit);
}

std::string book::task_znode(const task_name& name) { return runs_.task_znode(name); }

std::string book::parameters_znode(std::string_view job, std::string_view run) {
  return runs_.parameters_znode(job, run);
}

const troupe::acl& book::closed_acl(const std::string& path) {
  const auto [known, is_new] = closed_acls_.try_emplace(path);
  if (!is_new) return known->second;
  auto list = tree_.acl_of(path);
  const auto lets_all_read = [](const troupe::acl_entry& entry) {
    return entry.who.scheme == "world" && (entry.permissions & troupe::permission_read) != 0;
  };
  if (std::ranges::none_of(list, lets_all_read)) known->second = std::move(list);
  return known->second;
}

troupe::acl book::acl_for_data(std::string_view job, const std::string& parent) {
  const auto& list = closed_acl(paths().job(job));
  return list.empty() || !closed_acl(parent).empty() ? troupe::acl{} : list;
}

const known_job& book::definition(std::string_view job, std::uint32_t revision) {
  auto& last = last_definition_;
  if (last.known != nullptr && last.revision == revision && last.job == job) return *last.known;
  const auto path = paths().definition(job, revision);
  auto& known = definitions_[path];
  if (const auto facts = known ? std::nullopt : tree_.node(path))
    known = common_.definitions->read(path, facts->data);
  if (!known) refuse_unreadable(path);
  last = {std::string{job}, revision, known.get()};
  return *known;
}

const task_definition& book::definition(const task_name& name, const task_record& task) {
  const auto* of = run(name.job, name.run);
  if (of == nullptr) refuse_unreadable(paths().run(name.job, name.run));
  const auto& known = definition(name.job, of->revision);
  if (task.definition >= known.job.tasks.size()) refuse_unreadable(paths().task(name));
  return known.job.tasks[task.definition];
}

void book::commit() {
  if (std::exchange(is_mount_trigger_changed_, false)) {
    const auto path = paths().folder("triggers");
    must(tree_.set_data(path, encode(*mount_trigger_), troupe::any_version), "set", path);
  }
  jobs_.commit(tree_);
  triggers_.commit(tree_);
  dropped_.commit(tree_);
  pools_.commit(tree_);
  holdings_.commit(tree_);
  runs_.commit();
  bulks_.commit(tree_);
  for (auto& [path, chunks] : indexes_)
    chunks.commit();
  for (auto& [name, lists] : lists_)
    lists.commit();
}

void book::commit_run(std::string_view job, std::string_view run) {
  if (runs_.is_unwritten(job, run)) return commit();
  runs_.commit_run(job, run);
  bulks_.commit_subtree(tree_, paths().run(job, run));
}

}  // namespace scheduler
