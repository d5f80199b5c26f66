#include "decisions/calls/queries.hpp"

#include <algorithm>

#include <troupe/base/znode_path.hpp>

#include "codec/record_codec.hpp"
#include "decisions/nodes/rights.hpp"
#include "decisions/sources/jobs.hpp"

namespace scheduler {

using troupe::error_code;

namespace {

constexpr std::size_t max_runs_scanned = 2'000;
constexpr std::size_t most_runs_of_page = 1'000;
/// What a page may have listed, about, when it begins another job: with the names of all jobs, but
/// so much in any case that it gets on.
constexpr std::size_t max_runs_listed = 9'000, least_listed = 1'000;

/// Where a page stands: "<job>/r/<run>" among the runs that are there, "<job>/h/<day>/<run>" in the
/// history.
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

class lister {
public:
  lister(book& with, const run_query& query)
      : with_(with), query_(query),
        // A run is in the history of the day when it ended; clocks may differ a little.
        first_day_(day_of(std::max(one_day, std::min(query.from, with.now())) - one_day)) {}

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

  std::size_t runs_of(const std::string& job) {
    const auto facts = with_.tree().node(with_.paths().runs(job));
    return facts ? static_cast<std::size_t>(facts->stat.num_children) : 0;
  }

  /// False if the page is full.
  bool list(const std::string& job, const page_cursor& from) {
    if (!from.history && !walk(job, "/r/", with_.paths().runs(job), from.run)) return false;
    listed_ += 3;
    if (query_.skip_history) return true;
    const auto history = with_.paths().history(job);
    auto days = with_.tree().children(history);
    listed_ += days.size();
    std::reverse(days.begin(), days.end());
    for (const auto& one : days) {
      if (one < first_day_) break;
      if (from.history && one > from.day) continue;
      const auto after = from.history && one == from.day ? from.run : std::string{};
      if (!walk(job, "/h/" + one + "/", history + "/" + one, after)) return false;
    }
    return true;
  }

  /// The same for the runs of a job in one folder, after one of them.
  bool walk(const std::string& job, const std::string& where, const std::string& folder,
            const std::string& after) {
    const auto names = with_.tree().children(folder);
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
  return summary_of(with, std::string{troupe::base_name(folder)}, name, run);
}

run_page list_runs(book& with, const run_query& query) {
  if (!query.job.empty() && !with.tree().node(with.paths().job(query.job))) {
    refuse(error_code::no_node,
           "there is no job " + query.job + "; `troupe tasks jobs` lists the jobs");
  }
  return lister{with, query}.list();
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
  add(with.paths().runs(job), true);
  // A failed run stays out of the history for longer, so the history may have newer runs.
  const auto failed = std::count_if(
      runs.begin(), runs.end(), [](const auto& run) { return run.state == run_state::failed; });
  const auto wanted = count + static_cast<std::size_t>(failed);
  if (runs.size() < wanted) {
    const auto history = with.paths().history(job);
    const auto days = with.tree().children(history);
    accesses += 1 + days.size();
    // After a step backwards, the folders of later days can hold more names than a decision lists.
    const auto tomorrow = day_of(with.now() + one_day);
    for (auto name = days.rbegin(); name != days.rend() && runs.size() < wanted; ++name)
      if (*name < tomorrow) add(history + "/" + *name, false);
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
           "\"" + name.substr(0, 80) +
               "\" is not a valid name; use 1 to 64 of the characters a-z A-Z 0-9 _ -");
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
    refuse(error_code::quota_exceeded,
           "runOnce has reached its limit of " + std::to_string(most_once) +
               " names; delete unused ones below " + with.paths().folder("once"));
  }
  create_node(with.tree(), path, bytes);
  return {true, slot};
}

}  // namespace scheduler
