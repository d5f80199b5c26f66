#include "decisions/workers/roster.hpp"

#include <algorithm>
#include <optional>

#include "core/runs/job_inputs.hpp"
#include "core/runs/stalls.hpp"
#include "core/znodes/text.hpp"
#include "decisions/nodes/restored_workers.hpp"
#include "decisions/nodes/suspects.hpp"
#include "decisions/workers/worker_access.hpp"

namespace scheduler {

std::optional<indexed_worker> available_worker(book& with, const std::string& id) {
  if (with.aside().has(with.paths().inbox(id))) return std::nullopt;
  const auto facts = with.tree().node(with.paths().worker(id));
  if (!facts || !facts->stat.ephemeral_owner || !is_name(id)) return std::nullopt;
  if (!with.tree().is_open(facts->stat.ephemeral_owner)) return std::nullopt;
  if (is_unconfirmed(with, *facts)) return std::nullopt;
  const auto* said = with.common().worker_records->parse(facts->data.view());
  if (said == nullptr || said->draining) return std::nullopt;
  indexed_worker worker;
  worker.id = id;
  worker.slots = said->slots;
  worker.all_slots = said->slots;
  worker.load = said->load;
  worker.capacity = said->capacity;
  worker.capacity[suspect_resource] = suspect_capacity;
  worker.labels.insert(said->labels.begin(), said->labels.end());
  for (const auto& feature : said->features)
    worker.labels.insert(std::string{feature_label_prefix}.append(feature));
  worker.kind = announced_kind(said->features);
  worker.jobs = filter_of(with, id, facts->stat.ephemeral_owner, *said);
  if (auto* has = with.holding(id)) {
    if (has->drain.holds(with.elapsed())) return std::nullopt;
    has->gone = false;  // it has come back; what it lost it may still reclaim
    worker.all_slots = usable_slots(*has, said->slots, with.elapsed());
    worker.slots = worker.all_slots - std::min(worker.all_slots, has->tasks);
    worker.surplus = has->tasks - std::min(worker.all_slots, has->tasks);
    // Workers that have had no task take their first turns in the order of their names.
    const auto inbox = with.tree().node(with.paths().inbox(id));
    if (inbox && inbox->stat.cversion != 0) worker.turn = inbox->stat.pzxid.value;
    worker.tasks = has->tasks;
    worker.load += has->load;
    worker.used = has->used;
    worker.apart.insert(has->apart.begin(), has->apart.end());
    worker.spread = has->spread;
  }
  return worker;
}

namespace {

roster look_at_first(book& with, std::vector<std::string> names, std::size_t most) {
  roster found;
  if (names.size() > most) names.resize(most);
  if (!names.empty()) found.last = names.back();
  for (const auto& name : names)
    if (auto worker = available_worker(with, name))
      found.workers.push_back(std::move(*worker));
  return found;
}

}  // namespace

std::size_t room_in_pool(book& with, const std::string& name, std::size_t most) {
  if (name.empty()) return most;
  const auto* pool = with.pool(name);
  if (pool == nullptr) return most;
  if (pool->paused || pool->used >= pool->limit) return 0;
  return std::min<std::size_t>(most, pool->limit - pool->used);
}

std::vector<held_task> inbox_reader::tasks_of(const std::string& worker) {
  std::vector<held_task> found;
  const auto* holding = with_.holding(worker);
  if (holding == nullptr || holding->tasks == 0 || holding->tasks > names_) return found;
  auto entries = with_.tree().children(with_.paths().inbox(worker));
  names_ -= std::min(names_, entries.size());
  begin_anywhere(with_, entries);
  for (const auto& entry : entries) {
    const auto name = task_of(entry);
    if (!name || with_.aside().has_run(with_.paths(), name->job, name->run)) continue;
    if (records_ == 0) break;
    --records_;
    on_behalf_of(with_.paths().run(name->job, name->run), [&] { read(*name, found); });
  }
  return found;
}

void inbox_reader::read(const task_name& name, std::vector<held_task>& into) {
  auto* task = with_.task(name);
  if (task == nullptr || !is_held(task->state)) return;
  // What nobody has read may be that it is done; it would go with the assignment.
  const auto told = with_.tree().node(with_.paths().assignment(task->attempts.back().worker, name));
  if (!told || told->stat.num_children > 0) return;
  const auto& definition = with_.definition(name, *task);
  const auto& known = with_.definition(name.job, with_.run(name.job, name.run)->revision);
  if (with_.aside().has(with_.paths().pool(definition.needs.pool))) return;
  const auto matters =
      importance_of(task->priority, with_.elapsed() - task->ready, with_.common().growth);
  const auto& run = *with_.run(name.job, name.run);
  std::shared_ptr<const demand> placed;
  if (!run.placement.empty()) {
    placed = std::make_shared<demand>(placed_demand(known.demands[task->definition], run.placement,
                                                    with_.elapsed() < run.patient_until));
  }
  const auto& needs = placed ? *placed : known.demands[task->definition];
  const bool is_suspect = suspect_units(*task, definition) > 0;
  into.push_back(
      {name, task, {matters, definition.weight, &needs, known.job.name}, is_suspect, placed});
}

roster workers_after(book& with, std::string_view after, std::size_t most) {
  auto names = with.tree().children(with.paths().folder("workers"));
  std::rotate(names.begin(), std::upper_bound(names.begin(), names.end(), after), names.end());
  return look_at_first(with, std::move(names), most);
}

roster any_workers(book& with, std::size_t most) {
  auto names = with.tree().children(with.paths().folder("workers"));
  begin_anywhere(with, names);
  return look_at_first(with, std::move(names), most);
}

}  // namespace scheduler
