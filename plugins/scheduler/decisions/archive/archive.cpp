#include "decisions/archive/archive.hpp"

#include <algorithm>
#include <ranges>
#include <vector>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/txn.hpp>

#include "codec/history_codec.hpp"
#include "decisions/archive/key_index.hpp"
#include "decisions/archive/level8_history.hpp"
#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/job_state.hpp"

namespace scheduler {
namespace {

constexpr std::int32_t max_runs_per_folder = 1'000;
constexpr std::size_t day_name_length = 8;

/// The folders whose names sort after `after`, and not after `last`.
struct folder_range {
  // '~' sorts after every suffix.
  explicit folder_range(archive_days days)
      : after(days.since <= 0 ? std::string{} : day_of(days.since - one_day) + "~"),
        last((days.until == 0 ? std::string{} : day_of(days.until)) + "~") {}

  std::string after, last;
};

/// Calls `visit` with the names of the folders in order, until it returns true. A listing costs as
/// much as its limit, so the pages start small.
void visit_archive_folders(book& with, const std::string& job, folder_range range, auto visit) {
  for (std::size_t limit = 2;; limit = std::min<std::size_t>(2 * limit, 64)) {
    const auto page = with.tree().children_after(with.paths().history(job), range.after, limit);
    with.budget.spend(work_kind::search, 1 + limit);
    for (const auto& name : page)
      if (name > range.last || visit(name)) return;
    if (page.size() < limit) return;
    range.after = page.back();
  }
}

/// The tree lists children only in ascending order. So this divides the folders that begin with a
/// prefix by their next character, until they fit a page.
struct backward_folder_search {
  static constexpr std::size_t page_folders = 128;

  void collect(const std::string& prefix) {
    if (found.size() >= limit || prefix >= end || list(prefix, 1).empty()) return;
    auto names = list(prefix, page_folders);
    if (names.size() == page_folders) {
      for (const char next : std::string_view{"9876543210-"})
        collect(prefix + next);
      names.resize(names.front() == prefix ? 1 : 0);
    }
    found.insert(found.end(), names.rbegin(), names.rend());
  }

  std::vector<std::string> list(const std::string& prefix, std::size_t count) {
    auto after = prefix;
    if (!after.empty()) {
      --after.back();
      after += '~';
    }
    auto names = tree.children_after(path, after, count);
    accesses += 1 + (names.empty() ? 0 : std::min(count, folders));
    std::erase_if(names,
                  [&](const auto& name) { return !name.starts_with(prefix) || name >= end; });
    return names;
  }

  troupe::decision_tree& tree;
  std::string path, end;
  std::size_t limit = 0, folders = children_count(tree, path), accesses = 0;
  std::vector<std::string> found = {};
};

/// 20261122, 20261122-0001 and so on. After 20261122-9999 comes 20261122-9999-000001.
std::string next_archive_folder(const std::string& name) {
  const auto day = name.substr(0, day_name_length);
  const auto last_short_name = day + "-9999";
  const bool is_long = name.starts_with(last_short_name);
  const auto& stem = is_long ? last_short_name : day;
  auto digits = std::string_view{name}.substr(std::min(stem.size() + 1, name.size()));
  const auto number = troupe::take_number<unsigned>(digits).value_or(0);
  return stem + "-" + troupe::sdk::sortable_name(number + 1, is_long ? 6 : 4);
}

/// Returns the day's last folder, or a new one after it. A later run of a key is therefore never in
/// an earlier folder.
std::string open_archive_folder(book& with, const std::string& job, instant ended,
                                const std::string& run) {
  const auto history = with.paths().history(job) + "/";
  auto name = day_of(ended);
  folder_range range{{ended, ended}};
  auto& newest = with.common().retention->of(job).newest_folder;
  if (newest.starts_with(name) && with.tree().node(history + newest)) range.after = name = newest;
  visit_archive_folders(with, job, std::move(range), [&](const std::string& folder) {
    name = folder;
    return false;
  });
  const auto last = with.tree().node(history + name);
  const bool is_full = last && last->stat.num_children >= max_runs_per_folder &&
                       !with.tree().node(history + name + "/" + run);
  if (is_full) name = next_archive_folder(name);
  if (is_full || !last) create_node(with.tree(), history + name, {});
  newest = name;
  return name;
}

void create_archive_of_job(book& with, const std::string& job) {
  const auto path = with.paths().history(job);
  if (with.tree().node(path)) return;
  // The history of a closed job is closed too.
  troupe::create_op folder{path, {}, with.tree().acl_of(with.paths().runs(job))};
  must(with.tree().create(std::move(folder), {}).error, "create", path);
}

bool has_unique_keys(book& with, const std::string& job) {
  return with.job(job) != nullptr && newest_definition(with, job).unique_keys;
}

troupe::blob history_entry_of(book& with, const std::string& job, const std::string& run,
                              instant key_until) {
  auto outcome = outcome_to_archive(with, job, run);
  auto& summary = outcome.summary.value();
  if (key_until > with.elapsed()) summary.key_until = key_until;
  const auto start_id = with.run(job, run)->start_id;
  if (start_id != no_start_id && (summary.key_until != 0 || has_unique_keys(with, job)))
    summary.start_id = start_id;
  if (with.tree().has_level(troupe::feature_level::v0_9)) return encode_history_record(outcome);
  return troupe::blob{level8_history_text(outcome)};
}

}  // namespace

std::optional<archived_run> read_archived(book& with, const std::string& folder,
                                          const std::string& run) {
  const auto path = folder + "/" + run;
  const auto node = with.tree().node(path);
  if (!node) return std::nullopt;
  return archived_run{run, path, *node, facts_in(node->data.view()).value_or(run_facts{})};
}

std::optional<archived_run> find_archived(book& with, const std::string& job,
                                          const std::string& run, archive_days days) {
  std::optional<archived_run> found;
  const auto probe = [&](const std::string& folder) {
    with.budget.spend(work_kind::search);
    found = read_archived(with, with.paths().history(job) + "/" + folder, run);
    return found.has_value();
  };
  if (const auto due = due_of(run)) {  // It has one run, which has usually ended on the same day.
    visit_archive_folders(with, job, folder_range{{*due, days.until}}, probe);
    return found;
  }
  const folder_range range{days};
  auto folders = key_index{with, job}.find(run);
  if (!folders) {
    if (!with.tree().node(with.paths().history(job))) return found;
    folders.emplace();
    visit_archive_folders(with, job, range, [&](const std::string& folder) {
      folders->push_back(folder);
      return false;
    });
  }
  for (const auto& folder : *folders | std::views::reverse)
    if (folder > range.after && folder <= range.last && probe(folder)) break;
  return found;
}

void remove_archived(book& with, const std::string& job, const archived_run& archived) {
  must(with.tree().remove(archived.path, troupe::any_version), "remove", archived.path);
  const std::string folder{troupe::base_name(troupe::parent_path(archived.path))};
  key_index{with, job}.erase(archived.run, folder);
}

bool may_look_back(const book& with) { return with.budget.allows(work_kind::search); }

std::vector<std::string> archive_folders_before(book& with, const std::string& job,
                                                const std::string& end, std::size_t limit,
                                                std::size_t& accesses) {
  backward_folder_search search{with.tree(), with.paths().history(job), end, limit};
  search.collect({});
  accesses += search.accesses;
  search.found.resize(std::min(search.found.size(), limit));
  return std::move(search.found);
}

instant elapsed_end(book& with, const std::string& job, const std::string& run) {
  const auto& record = *with.run(job, run);
  if (record.retained_end != 0) return record.retained_end;
  // The end is the last change of the record, until the run is retained.
  return with.tree().elapsed_at(with.run_zxids(job, run).written, {record.ended}).ms;
}

void remove_finished_task(book& with, const task_name& name) {
  const auto* task = name.task.starts_with('~') ? nullptr : with.task(name);
  if (task != nullptr) keep_fence(with, name.job, *task);
  with.remove_run_part(name);
}

void archive_run(book& with, const std::string& job, const std::string& run, instant key_until) {
  TROUPE_CHECK(with.run(job, run) != nullptr, "the caller has read the run");
  // Searches for a run begin at the day of its fire time. A run that was cancelled long before its
  // start time must not stay in the history until then.
  const auto& record = *with.run(job, run);
  const auto due =
      record.cause == run_cause::request ? std::min(record.due, record.begun) : record.due;
  const auto ended = std::max(elapsed_end(with, job, run) + with.clock_offset(), due);
  const auto data = history_entry_of(with, job, run, key_until);
  for (const auto& child : with.run_parts(job, run))
    remove_finished_task(with, {job, run, child});
  with.order_of(job).remove_run(run);
  with.forget_run(job, run);
  create_archive_of_job(with, job);
  key_index keys{with, job};
  keys.open();
  const auto folder = open_archive_folder(with, job, ended, run);
  keys.insert(run, folder);
  const auto parent = with.paths().history(job) + "/" + folder;
  const auto entry = parent + "/" + run;
  // An earlier run of the key may have ended while the job had another ACL.
  if (with.tree().node(entry))
    must(with.tree().remove(entry, troupe::any_version), "remove", entry);
  create_node(with.tree(), entry, data, with.acl_for_data(job, parent));
  for (auto& cursor : with.common().retention->of(job).cursors)
    if (folder <= cursor.folder) cursor.folder.clear();
}

const run_record* current_run(book& with, const std::string& job, const std::string& run) {
  const auto* record = with.run(job, run);
  if (record == nullptr || record->retained_end == 0 || due_of(run)) return record;
  // A second run would repeat the tasks that have succeeded in the failed one.
  if (record->state == run_state::failed && with.tree().has_level(troupe::feature_level::v0_9))
    return record;
  return with.bulk(job, run) != nullptr || has_unique_keys(with, job) ? record : nullptr;
}

bool holds_key(book& with, const std::string& job, const archived_run& archived) {
  return !due_of(archived.run) &&
         (archived.summary.key_until > with.elapsed() || has_unique_keys(with, job));
}

std::optional<archived_run> archived_key_holder(book& with, const std::string& job,
                                                const std::string& run) {
  if (due_of(run)) return std::nullopt;
  archive_days days;
  if (!has_unique_keys(with, job)) {
    const auto evicted = evictions_of(with, job);
    if (evicted.at == 0 || evicted.at + with.common().keep_runs <= with.elapsed()) {
      // Below level 7, compaction moved surplus runs to the history together with their keys.
      if (evicted.keys_until <= with.elapsed()) return std::nullopt;
      // A job with surplus runs can have thousands of folders. The day allows for a clock step.
      days.since = with.now() - with.common().keep_runs - one_day;
    }
  }
  auto found = find_archived(with, job, run, days);
  if (found && !holds_key(with, job, *found)) found.reset();
  return found;
}

bool is_name_taken(book& with, const std::string& job, const std::string& run) {
  if (current_run(with, job, run) != nullptr) return true;
  if (due_of(run)) return find_archived(with, job, run, {0, with.now() + one_day}).has_value();
  const auto* trigger = with.trigger(job);
  if (trigger != nullptr && trigger->backlog.size() > 0 && find_in_backlog(with, job, run))
    return true;
  return archived_key_holder(with, job, run).has_value();
}

void vacate_key(book& with, const std::string& job, const std::string& run) {
  const auto* record = with.run(job, run);
  if (record == nullptr || current_run(with, job, run) != nullptr) return;
  with.budget.spend(work_kind::run_task, record->tasks);
  archive_run(with, job, run);
}

eviction_record evictions_of(book& with, const std::string& job) {
  const auto node = with.tree().node(with.paths().history(job));
  eviction_record record;
  if (!node || node->data.view().empty()) return record;
  // A corrupt record cannot have covered a later time than that of its last change.
  if (!decode(node->data.view(), record)) return {node->stat.mtime_ms, node->stat.mtime_ms, 0};
  // A watermark from a clock that was far ahead must not stop the schedule until that date.
  const auto date = record.at + with.clock_offset();
  for (auto* const watermark : {&record.fire_time, &record.keyed_end})
    if (*watermark > date + one_day) *watermark = date;
  return record;
}

void store_evictions(book& with, const std::string& job, const eviction_record& record) {
  create_archive_of_job(with, job);
  const auto path = with.paths().history(job);
  must(with.tree().set_data(path, encode(record), troupe::any_version), "write", path);
}

}  // namespace scheduler
