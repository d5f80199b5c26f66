#include "decisions/calls/queries.hpp"

#include <algorithm>
#include <functional>
#include <map>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "codec/record_codec.hpp"
#include "decisions/archive/archive.hpp"
#include "decisions/calls/backlog_report.hpp"
#include "decisions/nodes/active_runs.hpp"
#include "decisions/nodes/backlog_cutoffs.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/rights.hpp"
#include "decisions/sources/jobs.hpp"

namespace scheduler {

using troupe::error_code;

namespace {

constexpr std::size_t max_runs_scanned = 2'000;
constexpr std::size_t most_runs_of_page = 1'000, names_per_listing = 128;
/// What a page may have listed, about, when it begins another job: with the names of all jobs, but
/// so much in any case that it gets on.
constexpr std::size_t max_runs_listed = 9'000, least_listed = 1'000;
/// The names of one job's runs that a page may list and sort.
constexpr std::size_t max_sorted_names = 8'000;
/// The folders of one job's history that a page visits.
constexpr std::size_t folders_per_page = 100;

/// Where a page stands: "<job>/r/<run>" among the runs that are there, "<job>/h/<day>/<run>" in the
/// history. With `newest_first`, <run> is an entry by time. The released libraries stop at a cursor
/// with "/h/" when they list the active runs, so that part cannot change.
struct page_cursor {
  std::string job;
  bool history = false;
  std::string day, run;
};

page_cursor place_of(std::string_view text) {
  if (text.empty()) return {};
  const auto of_job = text.substr(0, text.find('/'));
  const auto rest = text.substr(of_job.size());
  if (rest.starts_with("/r/")) return {std::string{of_job}, false, {}, std::string{rest.substr(3)}};
  const auto slash = rest.starts_with("/h/") ? rest.find('/', 3) : rest.npos;
  if (slash == rest.npos) {
    refuse(error_code::bad_arguments, "`after` is invalid; pass the `next` of the previous page");
  }
  return {std::string{of_job}, true, std::string{rest.substr(3, slash - 3)},
          std::string{rest.substr(slash + 1)}};
}

bool fits(const run_query& query, const run_facts& run) {
  return (!query.state || *query.state == run.state) && run.due >= query.from &&
         run.due <= query.until;
}

/// A run is in the history of the day when it ended; clocks may differ a little.
std::string first_day_of(book& with, const run_query& query) {
  return day_of(std::max(one_day, std::min(query.from, with.now())) - one_day);
}

/// The folders of a page, beginning with the cursor's.
std::vector<std::string> folders_from(book& with, const std::string& job, const page_cursor& from,
                                      std::size_t& accesses) {
  // No folder sorts between NAME and NAME!, and all sort before the tilde.
  return archive_folders_before(with, job, from.history ? from.day + "!" : "~", folders_per_page,
                                accesses);
}

run_page list_runs_in_backlog(book& with, const run_query& query) {
  if (query.job.empty())
    refuse(error_code::bad_arguments, "a list of the backlog needs a job; name one");
  if (with.job(query.job)->deleted) return {};
  const auto limit = std::clamp<std::size_t>(query.limit, 1, most_runs_of_page);
  auto page = list_backlog_summaries(with, query.job, query.after, limit, query.tenant);
  std::erase_if(page.runs, [&](const run_facts& run) { return !fits(query, run); });
  return {std::move(page.runs), std::move(page.next)};
}

class lister {
public:
  lister(book& with, const run_query& query)
      : with_(with), query_(query), first_day_(first_day_of(with, query)) {}

  run_page list() {
    const auto from = place_of(query_.after);
    if (query_.job.empty() ? list_all(from) : query_.job < from.job || visit(query_.job, from))
      page_.next.clear();
    return std::move(page_);
  }

private:
  /// False if the page is full. With the reserve of jobs, their names alone can nearly use up a
  /// decision's budget, so a page that has passed over `most_jobs` names ends as soon as it can.
  bool list_all(const page_cursor& from) {
    constexpr std::size_t chunk = 250;
    const auto parent = with_.paths().folder("jobs");
    const auto all = with_.tree().node(parent);
    const auto count = static_cast<std::size_t>(all ? all->stat.num_children : 0);
    max_listed_ = std::max(least_listed, max_runs_listed - std::min(max_runs_listed, count));
    if (is_name(from.job) && !visit(from.job, from)) return false;
    for (auto after = from.job;; jobs_passed_ += chunk) {
      if (jobs_passed_ >= most_jobs && !page_.next.empty()) return false;
      const auto jobs = with_.tree().children_after(parent, after, chunk);
      for (const auto& job : jobs)
        if (!visit(job, from)) return false;
      if (jobs.size() < chunk) return true;
      after = jobs.back();
    }
  }

  /// False if the page is full.
  bool visit(const std::string& job, const page_cursor& from) {
    if (!may_read(with_.tree(), with_.paths().job(job), query_.caller)) return true;
    if (jobs_passed_ >= most_jobs || (listed_ > 0 && listed_ + runs_of(job) > max_listed_)) {
      page_.next = job + "/r/";
      return false;
    }
    return list(job, job == from.job ? from : page_cursor{});
  }

  /// The most names of the job's runs that a page lists.
  std::size_t runs_of(const std::string& job) {
    return std::min(children_count(with_.tree(), with_.paths().runs(job)), max_sorted_names);
  }

  /// Returns the sorted names of a large job's active or failed runs, for a query of those.
  /// Returns nothing if they are too many; the pages then walk all runs.
  std::optional<std::vector<std::string>> indexed_names(const std::string& job) {
    const bool is_active = query_.state == run_state::active;
    if ((!is_active && query_.state != run_state::failed) || runs_of(job) <= max_runs_scanned)
      return std::nullopt;
    auto order = with_.order_of(job);
    if (!order.is_complete() || with_.aside().has_job(with_.paths(), job)) return std::nullopt;
    const auto count =
        is_active ? trigger_of(with_, job).active_count() : order.size(run_list::failed);
    if (count > max_sorted_names) return std::nullopt;
    auto names = is_active ? active_runs(with_, job) : order.after(run_list::failed, {}, count);
    if (!is_active) std::ranges::transform(names, names.begin(), run_in_entry);
    std::ranges::sort(names);
    return names;
  }

  /// False if the page is full.
  bool list(const std::string& job, const page_cursor& from) {
    if (!from.history) {
      const auto runs = with_.paths().runs(job);
      const auto names = indexed_names(job);
      if (!(names ? read(job, "/r/", runs, *names, from.run) : walk(job, "/r/", runs, from.run)))
        return false;
    }
    listed_ += 3;
    if (query_.skip_history) return true;
    const auto history = with_.paths().history(job);
    const auto days = folders_from(with_, job, from, listed_);
    for (const auto& one : days) {
      if (one < first_day_) return true;
      const auto after = from.history && one == from.day ? from.run : std::string{};
      if (!walk(job, "/h/" + one + "/", history + "/" + one, after)) return false;
    }
    if (days.size() < folders_per_page) return true;
    page_.next = job + "/h/" + days.back() + "/~";
    return false;
  }

  /// The same for the runs of a job in one folder, after one of them.
  bool walk(const std::string& job, const std::string& where, const std::string& folder,
            std::string after) {
    for (;;) {
      const auto names = with_.tree().children_after(folder, after, names_per_listing);
      if (!read(job, where, folder, names, after)) return false;
      if (names.size() < names_per_listing) return true;
      after = names.back();
    }
  }

  bool read(const std::string& job, const std::string& where, const std::string& folder,
            const std::vector<std::string>& names, const std::string& after) {
    listed_ += names.size();
    for (auto name = std::upper_bound(names.begin(), names.end(), after); name != names.end();
         ++name) {
      if (page_.runs.size() >= std::min(query_.limit, most_runs_of_page) ||
          looked_at_ >= max_runs_scanned) {
        return false;
      }
      ++looked_at_;
      auto run = read_run(with_, folder, *name, where != "/r/");
      if (run && fits(query_, *run)) {
        run->job = job;
        page_.runs.push_back(std::move(*run));
      }
      page_.next = job + where + *name;
    }
    return true;
  }

  book& with_;
  const run_query& query_;
  const std::string first_day_;  ///< of the history
  run_page page_;
  std::size_t looked_at_ = 0, listed_ = 0, jobs_passed_ = 0, max_listed_ = max_runs_listed;
};

/// Lists one job's runs by time. Each function returns false if the page is full.
class newest_first_lister {
public:
  newest_first_lister(book& with, const run_query& query)
      : with_(with), query_(query), job_(query.job), from_(place_of(query.after)),
        limit_(std::min(query.limit, most_runs_of_page)) {}

  run_page list() {
    page_.next = query_.after.empty() ? job_ + "/r/" : query_.after;
    const bool skips_history = query_.skip_history || query_.state == run_state::active;
    if ((from_.history || list_recent()) && (skips_history || list_history())) page_.next.clear();
    return std::move(page_);
  }

private:
  bool list_recent() {
    require_run_order(with_, job_);
    for (auto cursor = from_.run;;) {
      const auto wanted = std::max(limit_ + 1 - page_.runs.size(), names_per_listing / 4);
      const auto entries = entries_before(cursor, wanted);
      for (const auto& entry : entries) {
        if (page_.runs.size() >= limit_) return false;
        ++accesses_;
        add(read_run(with_, with_.paths().runs(job_), run_in_entry(entry), false), "/r/" + entry);
      }
      if (entries.size() < wanted) return true;
      if (accesses_ >= max_runs_scanned) return false;
      cursor = entries.back();
    }
  }

  std::vector<std::string> entries_before(const std::string& cursor, std::size_t count) {
    // A few active runs may be far apart in the index.
    if (query_.state != run_state::active ||
        trigger_of(with_, job_).active_count() > max_runs_scanned) {
      const auto list = query_.state == run_state::failed ? run_list::failed : run_list::started;
      return with_.order_of(job_).before(list, cursor, count, accesses_);
    }
    std::vector<std::string> entries;
    for (const auto& run : active_runs(with_, job_)) {
      accesses_ += 2;
      const auto node = with_.tree().node(with_.paths().run(job_, run));
      auto entry = node ? order_entry(node->stat.czxid, run) : std::string{};
      if (node && (cursor.empty() || entry < cursor)) entries.push_back(std::move(entry));
    }
    std::ranges::sort(entries, std::greater<>{});
    entries.resize(std::min(entries.size(), count));
    return entries;
  }

  bool list_history() {
    const auto history = with_.paths().history(job_);
    const auto folders = folders_from(with_, job_, from_, accesses_);
    const auto first_day = first_day_of(with_, query_);
    const auto spent_before = accesses_;
    for (const auto& folder : folders) {
      if (folder < first_day) return true;
      if (page_.runs.size() >= limit_ || accesses_ >= spent_before + 2 * max_runs_scanned)
        return false;
      if (!list_folder(history + "/" + folder, folder)) return false;
    }
    if (folders.size() < folders_per_page) return true;
    page_.next = job_ + "/h/" + folders.back() + "/";
    return false;
  }

  bool list_folder(const std::string& path, const std::string& folder) {
    std::map<std::string, run_facts, std::greater<>> runs;
    for (const auto& name : with_.tree().children(path)) {
      accesses_ += 2;
      if (auto run = read_run(with_, path, name, true))
        runs.emplace(order_entry({static_cast<std::uint64_t>(run->begun)}, name), std::move(*run));
    }
    const bool is_begun = from_.history && folder == from_.day;
    const auto first = is_begun ? runs.upper_bound(from_.run) : runs.begin();
    for (auto run = first; run != runs.end(); ++run) {
      if (page_.runs.size() >= limit_) return false;
      add(std::move(run->second), "/h/" + folder + "/" + run->first);
    }
    return true;
  }

  void add(std::optional<run_facts> run, const std::string& place) {
    page_.next = job_ + place;
    if (!run || !fits(query_, *run)) return;
    run->job = job_;
    page_.runs.push_back(std::move(*run));
  }

  book& with_;
  const run_query& query_;
  const std::string& job_;
  const page_cursor from_;
  const std::size_t limit_;
  run_page page_;
  std::size_t accesses_ = 0;
};

/// Returns the newest runs outside the history, or nothing if the job's index is incomplete and
/// its runs are few enough to be listed.
std::optional<std::vector<run_facts>> newest_indexed_runs(book& with, const std::string& job,
                                                          std::size_t count,
                                                          std::size_t& accesses) {
  auto order = with.order_of(job);
  if (!order.is_complete() &&
      (order.size(run_list::started) == 0 ||
       children_count(with.tree(), with.paths().runs(job)) <= max_sorted_names))
    return std::nullopt;
  std::vector<run_facts> runs;
  const auto max_accesses = accesses + 2 * max_runs_scanned;
  for (std::string cursor; runs.size() < count && accesses < max_accesses;) {
    const auto entries = order.before(run_list::started, cursor, count, accesses);
    accesses += entries.size();
    for (const auto& entry : entries) {
      auto run = read_run(with, with.paths().runs(job), run_in_entry(entry), false);
      // A run from a clock that was ahead must not hide the runs that came after it.
      if (run && std::max(run->begun, run->due) <= with.now()) runs.push_back(std::move(*run));
    }
    if (entries.size() < count) break;
    cursor = entries.back();
  }
  return runs;
}

}  // namespace

std::optional<run_facts> read_run(book& with, const std::string& folder, const std::string& name,
                                  bool archived) {
  const auto node = with.tree().node(folder + "/" + name);
  if (!node) return std::nullopt;
  if (archived) {
    auto summary = facts_in(node->data.view());
    if (summary) summary->archived = true;
    return summary;
  }
  run_record run;
  if (!decode(node->data.view(), run)) return std::nullopt;
  const std::string job{troupe::base_name(folder)};
  if (is_cut_off(with, job, run)) return std::nullopt;
  return summary_of(with, job, name, run);
}

run_page list_runs(book& with, const run_query& query) {
  if (!query.job.empty() && !with.tree().node(with.paths().job(query.job)))
    refuse_missing_job(query.job);
  if (query.backlog) return list_runs_in_backlog(with, query);
  if (!query.newest_first) return lister{with, query}.list();
  if (query.job.empty())
    refuse(error_code::bad_arguments, "`newest_first` lists the runs of one job; name the job");
  return newest_first_lister{with, query}.list();
}

std::vector<run_facts> newest_runs(book& with, const std::string& job, std::size_t count,
                                   std::size_t& accesses) {
  std::vector<run_facts> runs;
  // Runs of a schedule sort by time, and come first. A key says nothing about the time, so keyed
  // runs are all read, up to a limit.
  const auto add = [&](const std::string& parent, bool records) {
    const auto names = with.tree().children(parent);
    accesses += 1 + names.size();
    std::size_t scheduled = 0, keyed = 0;
    for (auto name = names.rbegin(); name != names.rend(); ++name) {
      // A run from a clock that was ahead must not hide the runs that came after it.
      if (due_of(*name).value_or(0) > with.now()) continue;
      if (due_of(*name) ? ++scheduled > count : ++keyed > max_runs_scanned) continue;
      ++accesses;
      auto run = read_run(with, parent, *name, !records);
      if (run && run->begun <= with.now()) runs.push_back(std::move(*run));
    }
  };
  if (auto indexed = newest_indexed_runs(with, job, count, accesses))
    runs = std::move(*indexed);
  else
    add(with.paths().runs(job), true);
  // A failed or active run stays out of the history for longer, so the history may have newer runs.
  const auto evicted_at = runs.empty() ? 0 : evictions_of(with, job).at + with.clock_offset();
  const auto archived_until = std::max(with.now() - with.common().keep_runs, evicted_at);
  const auto overtaken = std::ranges::count_if(runs, [&](const run_facts& run) {
    return run.begun <= archived_until &&
           (run.state == run_state::failed || run.state == run_state::active);
  });
  const auto wanted = count + static_cast<std::size_t>(overtaken);
  if (runs.size() < wanted) {
    const auto history = with.paths().history(job);
    // After a step backwards, the folders of later days can hold more names than a decision lists.
    const auto tomorrow = day_of(with.now() + one_day);
    const auto days = archive_folders_before(with, job, tomorrow, folders_per_page, accesses);
    for (auto name = days.begin(); name != days.end() && runs.size() < wanted; ++name)
      add(history + "/" + *name, false);
  }
  std::stable_sort(runs.begin(), runs.end(), [](const run_facts& left, const run_facts& right) {
    return left.begun > right.begun;
  });
  runs.resize(std::min(runs.size(), count));
  return runs;
}

once_reply run_once(book& with, const std::string& name, std::int64_t slot,
                    troupe::session_id session, const troupe::identities& caller) {
  if (!is_name(name)) {
    refuse(error_code::bad_arguments,
           troupe::formatted(
               "\"{}\" is not a valid name; use 1 to 64 of the characters a-z A-Z 0-9 _ -",
               name.substr(0, 80)));
  }
  const auto path = with.paths().once(name);
  const auto facts = with.tree().node(path);
  once_record record;
  if (facts && !decode(facts->data.view(), record)) refuse_unreadable(path);
  if (facts && slot <= record.slot) {
    return {slot == record.slot && record.session == session.value, record.slot};
  }
  const auto bytes = encode(once_record{slot, session.value, with.now()});
  if (facts) {
    must(with.tree().set_data(path, bytes, troupe::any_version), "write", path);
    return {true, slot};
  }
  if (!has_share_of(with.tree(), with.paths(), "once", most_once, caller)) {
    refuse(
        error_code::quota_exceeded,
        troupe::formatted("runOnce has reached its limit of {} names; delete unused ones below {}",
                          most_once, with.paths().folder("once")));
  }
  create_node(with.tree(), path, bytes);
  return {true, slot};
}

}  // namespace scheduler
