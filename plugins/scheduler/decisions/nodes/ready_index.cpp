#include "decisions/nodes/ready_index.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "codec/job_codec.hpp"
#include "decisions/nodes/held_runs.hpp"
#include "decisions/nodes/suspects.hpp"

namespace scheduler {

namespace {

std::uint64_t hash_of(std::string_view bytes) noexcept {
  std::uint64_t hash = 14695981039346656037ULL;  // FNV-1a
  for (const char c : bytes)
    hash = (hash ^ static_cast<unsigned char>(c)) * 1099511628211ULL;
  return hash;
}

constexpr duration slow_class_ms = 60'000;
/// Names of the tree that `queue_age_after` lists, about.
constexpr std::size_t max_ready_listed = 6'000;

std::string class_name(const std::string& job, std::uint64_t hash) {
  return job + "." + troupe::hex_number(hash, 16);
}

/// The path of a class that is there afterwards; empty if there is no room for it.
std::string class_for(book& with, const class_record& what) {
  const auto folder = with.paths().folder("ready");
  const auto bytes = encode(what);
  for (auto hash = hash_of(bytes.view());; ++hash) {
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

std::string entry_name(instant since, const task_name& name) {
  return troupe::formatted("{:015}.", since) + entry_of(name);
}

}  // namespace

std::string add_ready(book& with, const task_name& name, const task_record& task) {
  if (has_hold_mark(with, name.job, name.run)) return {};
  const auto& definition = with.definition(name, task);
  const auto& known = with.definition(name.job, with.run(name.job, name.run)->revision);
  class_record what{name.job, known.demands[task.definition], definition.weight, {}};
  if (const auto units = suspect_units(task, definition); units > 0)
    what.needs.needs[suspect_resource] = units;
  const auto path = class_for(with, what);
  if (path.empty()) return {};
  with.common().touched->queues.insert(name.job);
  return with.ready_lists.append(path + "/" + std::to_string(task.priority),
                                 entry_name(task.ready, name));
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
      which.first.push_back({std::move(*task),
                             troupe::take_number<std::int32_t>(priority_text).value_or(0),
                             troupe::take_number<instant>(name).value_or(0), entry});
    }
  }
}

namespace {

std::size_t count_in_class(book& with, const std::string& path, std::size_t enough) {
  std::size_t count = with.ready_lists.unwritten_below(path);
  if (count >= enough) return count;
  for (const auto& priority : with.tree().children(path)) {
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
  if (!kind) return false;  // A batch quarantines the class.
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

queue_age queue_age_after(book& with, std::string_view after) {
  queue_age found;
  const auto folder = with.paths().folder("ready");
  const auto names = with.tree().children(folder);
  std::size_t listed = 0;
  for (auto name = std::upper_bound(names.begin(), names.end(), after); name != names.end();
       ++name) {
    if (listed >= max_ready_listed) return found;
    waiting_class one{folder + "/" + *name, {}, {}, 0};
    list_first(with, one, 1);
    listed += one.listed;
    duration oldest = 0;
    for (const auto& head : one.first)
      oldest = std::max(oldest, with.elapsed() - head.since);
    found.oldest = std::max(found.oldest, oldest);
    if (oldest >= slow_class_ms) found.slow_classes.push_back(one.path);
    if (!one.first.empty() && with.elapsed() - one.first.front().since >= 5 * slow_class_ms)
      found.old_heads[one.path] = one.first.front().entry;
    found.after = *name;
  }
  found.after.clear();
  return found;
}

}  // namespace scheduler
