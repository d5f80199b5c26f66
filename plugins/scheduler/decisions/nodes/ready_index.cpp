#include "decisions/nodes/ready_index.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "codec/job_codec.hpp"
#include "core/assignment/placement.hpp"
#include "core/znodes/stable_hash.hpp"
#include "decisions/nodes/chunked_list.hpp"
#include "decisions/nodes/held_runs.hpp"
#include "decisions/nodes/suspects.hpp"

namespace scheduler {

namespace {

constexpr duration slow_class_ms = 60'000;
/// Names of the tree that `queue_age_after` lists, about.
constexpr std::size_t max_ready_listed = 6'000;

std::string class_name(const std::string& job, std::uint64_t hash) {
  return job + "." + troupe::hex_number(hash, 16);
}

/// The sequence is the decision's number in its epoch, and the entry's number in the decision.
std::string entry_name(book& with, instant since, const task_name& name) {
  constexpr unsigned entry_bits = 16;
  const auto decision = with.tree().next_zxid().value & 0xffff'ffffU;
  const auto sequence = (decision << entry_bits) + with.ready_lists.next_number();
  return troupe::formatted("{:015}-{}.", since, troupe::hex_number(sequence, 12)) + entry_of(name);
}

std::string find_or_create_class(book& with, const class_record& what) {
  const auto folder = with.paths().folder("ready");
  const auto bytes = encode(what);
  for (auto hash = stable_hash(bytes.view());; ++hash) {
    const auto path = folder + "/" + class_name(what.job, hash) + class_suffix(what.needs.kind);
    const auto facts = with.tree().node(path);
    if (facts) {
      auto present = decode_class(facts->data.view());
      if (present) {
        present->obstacle.clear();
        present->is_overtaken = false;
        present->needs.kind = what.needs.kind;
      }
      if (present == what) return path;
      continue;  // another class with the same hash
    }
    const auto all = with.tree().node(folder);
    if (all && static_cast<std::size_t>(all->stat.num_children) >= most_classes) return {};
    create_node(with.tree(), path, bytes);
    with.common().touched->kinds.emplace(troupe::base_name(path));
    return path;
  }
}

}  // namespace

class_record class_of_task(const known_job& known, std::uint32_t task,
                           const run_placement& placement, bool is_patient) {
  class_record what{known.job.name,
                    placed_demand(known.demands[task], placement, is_patient),
                    known.job.tasks[task].weight,
                    {}};
  what.has_placement = !placement.empty();
  return what;
}

std::string class_for(book& with, const class_record& what) {
  auto& last = with.last_class;
  if (!last || last->first != what || last->second.empty() || !with.tree().node(last->second))
    last.emplace(what, find_or_create_class(with, what));
  return last->second;
}

std::string add_ready(book& with, const task_name& name, const task_record& task) {
  if (has_hold_mark(with, name.job, name.run)) return {};
  const auto& definition = with.definition(name, task);
  const auto& run = *with.run(name.job, name.run);
  auto what = class_of_task(with.definition(name.job, run.revision), task.definition, run.placement,
                            with.elapsed() < run.patient_until);
  if (const auto units = suspect_units(task, definition); units > 0)
    what.needs.needs[suspect_resource] = units;
  const auto path = class_for(with, what);
  if (path.empty()) return {};
  with.common().touched->queues.insert(name.job);
  return with.ready_lists.append(path + "/" + std::to_string(task.priority),
                                 entry_name(with, task.ready, name));
}

void end_patience(book& with, const task_name& name, task_record& task) {
  const auto until = task.place.empty() ? 0 : with.run(name.job, name.run)->patient_until;
  if (until <= task.ready || until > with.elapsed()) return;
  const auto list = troupe::parent_path(troupe::parent_path(task.place));
  const std::string path{troupe::parent_path(list)};
  if (with.aside().has(path) || !with.tree().node(path)) return;
  if (!look_into(with, path).what.needs.is_patient) return;
  remove_ready(with, task);
  task.place = add_ready(with, name, task);
}

std::string offer_path(const std::string& kind, const lane_group& lanes) {
  return kind + "/~" + troupe::hex_number(lanes.placement) + (lanes.is_late ? "-late" : "");
}

std::optional<lane_offer> read_offer(book& with, const std::string& path) {
  const auto node = with.tree().node(path);
  if (!node) return std::nullopt;
  std::uint64_t placement = 0, patience = 0, since = 0;
  if (!backlog_keys::parse_fields(node->data.view(), placement, patience, since))
    refuse_unreadable(path);
  return lane_offer{{placement, static_cast<duration>(patience), path.ends_with("-late")},
                    static_cast<instant>(since)};
}

void add_offer(book& with, const std::string& path, const lane_offer& offer) {
  const auto bytes = backlog_keys::encode_fields(offer.lanes.placement,
                                                 static_cast<std::uint64_t>(offer.lanes.patience),
                                                 static_cast<std::uint64_t>(offer.since));
  create_node(with.tree(), path, troupe::blob{bytes});
  with.common().touched->kinds.emplace(troupe::base_name(troupe::parent_path(path)));
}

void remove_offer(book& with, const std::string& path) {
  const std::string kind{troupe::parent_path(path)};
  const bool has_unwritten_tasks = with.ready_lists.unwritten_below(kind) > 0;
  remove_entry(with.tree(), path, has_unwritten_tasks ? kind : with.paths().folder("ready"));
}

bool is_outside(const task_record& task) noexcept {
  return task.state == task_state::ready && task.place.empty();
}

instant next_try(const task_record& task, instant now) noexcept {
  return now + std::clamp<duration>(now - task.ready, 1'000, 60'000);
}

void remove_ready(book& with, task_record& task) {
  if (task.place.empty()) return;
  const auto ready = with.paths().folder("ready");
  const auto below = task.place.substr(std::min(ready.size() + 1, task.place.size()));
  with.common().touched->queues.insert(below.substr(0, below.find('.')));  // The job's name.
  with.ready_lists.remove(task.place, ready);
  task.place.clear();
}

std::vector<std::string> classes_after(book& with, std::string_view after, std::size_t most) {
  const auto folder = with.paths().folder("ready");
  auto names = with.tree().children(folder);
  const auto next = std::upper_bound(names.begin(), names.end(), after);
  std::rotate(names.begin(), next, names.end());
  if (names.size() > most) names.resize(most);
  for (auto& name : names)
    name = folder + "/" + name;
  return names;
}

waiting_class look_into(book& with, const std::string& path) {
  waiting_class found{path, {}, {}, 0};
  const auto facts = with.tree().node(path);
  auto what = facts ? decode_class(facts->data.view()) : std::nullopt;
  if (!what) refuse_unreadable(path);
  found.what = std::move(*what);
  found.what.needs.kind = kind_of_class(path).value_or(worker_kind::any);
  return found;
}

namespace {

std::optional<task_name> task_of_ready_entry(const std::string& entry) {
  const auto name = troupe::base_name(entry);
  const auto dot = name.find('.');
  return dot == name.npos ? std::nullopt : task_of(name.substr(dot + 1));
}

}  // namespace

void list_first(book& with, waiting_class& which, std::size_t most) {
  auto priorities = with.ready_lists.lists_in(which.path);
  std::reverse(priorities.begin(), priorities.end());  // one digit each
  which.listed += 1 + priorities.size();
  for (const auto& priority : priorities) {
    const auto list = which.path + "/" + priority;
    if (priority.starts_with('~')) {
      which.offers.push_back(list);
      continue;
    }
    auto entries = with.ready_lists.first_of(list, most, which.listed);
    // A stray znode at the head must not hide the tasks behind it.
    constexpr std::size_t max_strays = 32;
    if (!entries.empty() && !task_of_ready_entry(entries.front()))
      entries = with.ready_lists.first_of(list, most + max_strays, which.listed);
    for (const auto& entry : entries) {
      auto task = task_of_ready_entry(entry);
      if (!task) continue;
      std::string_view priority_text = priority;
      auto name = troupe::base_name(entry);
      wait_rank waits{troupe::take_number<instant>(name).value_or(0)};
      if (name.starts_with('-')) {  // A leader before 0.9.0 has written no sequence.
        name.remove_prefix(1);
        waits.sequence = troupe::take_number<std::uint64_t>(name, 16).value_or(0);
      }
      which.first.push_back({std::move(*task),
                             troupe::take_number<std::int32_t>(priority_text).value_or(0),
                             waits.since, entry, waits});
    }
  }
}

void list_placeholders(book& with, waiting_class& which, backlog_lanes& lanes, std::size_t most) {
  for (const auto& path : which.offers) {
    const auto offer = read_offer(with, path);
    if (!offer) continue;
    for (const auto priority : lanes.priorities(offer->lanes.placement)) {
      instant since = 0;  // No run ages faster than the one that is ahead of it.
      for (const auto& run : lanes.next_runs(offer->lanes, priority, most)) {
        since = std::max(since, run.since.time);
        which.first.push_back({{which.what.job, {}, {}}, priority, since,
                               path + "/" + std::to_string(run.since.sequence), run.waits,
                               offer->lanes, run.owner.tenant});
        ++which.listed;
      }
    }
  }
}

void list_all_heads(book& with, waiting_class& which) {
  list_first(with, which, 1);
  if (which.offers.empty()) return;
  try {
    which.what = look_into(with, which.path).what;
    const auto& job = which.what.job;
    if (with.aside().has_job(with.paths(), job) || with.trigger(job) == nullptr) return;
    backlog_lanes lanes{with, job};
    list_placeholders(with, which, lanes, 1);
  } catch (const troupe::decision_refused&) {
    return;  // A batch quarantines what is corrupt, and that is reported.
  }
}

namespace {

std::size_t count_in_class(book& with, const std::string& path, std::size_t enough) {
  std::size_t count = with.ready_lists.unwritten_below(path);
  if (count >= enough) return count;
  for (const auto& priority : with.tree().children(path)) {
    if (priority.starts_with('~')) continue;
    const auto list = std::string{path}.append("/").append(priority);
    for (const auto& chunk : with.tree().children_after(list, {}, enough - count)) {
      const auto node = with.tree().node(std::string{list}.append("/").append(chunk));
      count += static_cast<std::size_t>(node.value().stat.num_children);
      if (count >= enough) return count;
    }
  }
  return count;
}

}  // namespace

bool is_outdated_class(book& with, const std::string& job, const std::string& path) {
  const auto* record = with.job(job);
  if (record == nullptr || record->revision <= 1) return false;
  auto kind = decode_class(with.tree().node(path).value().data.view());
  if (!kind || kind->has_placement) return false;  // A batch quarantines a corrupt class.
  kind->needs.kind = kind_of_class(path).value_or(worker_kind::any);
  kind->needs.needs.erase(suspect_resource);
  const auto& demands = with.definition(job, record->revision).demands;
  return std::ranges::find(demands, kind->needs) == demands.end();
}

std::size_t count_ready(book& with, const std::string& job, std::size_t enough) {
  const auto parent = with.paths().folder("ready"), prefix = job + ".";
  std::size_t count = 0;
  for (auto after = prefix; count < enough;) {
    const auto next = with.tree().children_after(parent, after, 1);
    if (next.empty() || !next.front().starts_with(prefix)) break;
    after = next.front();
    const auto path = std::string{parent}.append("/").append(after);
    if (!is_outdated_class(with, job, path)) count += count_in_class(with, path, enough - count);
  }
  return count;
}

unfit_work unfit_work_of(book& with, const std::string& job) {
  const auto places = with.definition(job, with.job(job)->revision).job.overlap.most_active;
  const auto limit = std::max<std::size_t>(places / 2, 1);
  const auto parent = with.paths().folder("ready"), prefix = job + ".";
  unfit_work found;
  std::size_t new_tasks = 0;
  for (auto after = prefix;;) {
    const auto next = with.tree().children_after(parent, after, 1);
    if (next.empty() || !next.front().starts_with(prefix)) break;
    after = next.front();
    const auto path = std::string{parent}.append("/").append(after);
    const auto node = with.tree().node(path).value();
    auto kind = decode_class(node.data.view());
    if (kind && kind->obstacle.empty() && node.stat.czxid == with.tree().next_zxid())
      new_tasks += count_in_class(with, path, limit);
    if (!kind || !is_unmet_demand(kind->obstacle) || is_outdated_class(with, job, path)) continue;
    kind->needs.kind = kind_of_class(path).value_or(worker_kind::any);
    found.demands.push_back(std::move(kind->needs));
    if (found.tasks < limit) found.tasks += count_in_class(with, path, limit - found.tasks);
  }
  found.is_at_limit = found.tasks >= limit;
  found.needs_verdict = new_tasks > 0 && found.tasks + new_tasks >= limit;
  return found;
}

queue_age queue_age_after(book& with, std::string_view after) {
  queue_age found;
  const auto folder = with.paths().folder("ready");
  const auto names = with.tree().children(folder);
  std::size_t listed = 0;
  for (auto name = std::upper_bound(names.begin(), names.end(), after); name != names.end();
       ++name) {
    if (listed >= max_ready_listed) return found;
    waiting_class one{folder + "/" + *name, {}, {}, 0};
    list_all_heads(with, one);
    listed += one.listed;
    duration oldest = 0;
    for (const auto& head : one.first)
      oldest = std::max(oldest, with.elapsed() - head.waits.since);
    found.oldest = std::max(found.oldest, oldest);
    if (oldest >= slow_class_ms) found.slow_classes.push_back(one.path);
    if (!one.first.empty() && with.elapsed() - one.first.front().waits.since >= 5 * slow_class_ms)
      found.old_heads[one.path] = one.first.front().entry;
    found.after = *name;
  }
  found.after.clear();
  return found;
}

}  // namespace scheduler
