#include "decisions/nodes/log_store.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/object_owners.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/txn.hpp>

namespace scheduler {

namespace private_znodes = troupe::private_znodes;

namespace {

constexpr std::size_t segments_per_log = max_log_tail_bytes / log_segment_bytes;
constexpr std::size_t log_number_digits = 19;
/// An upper bound for the names and the bookkeeping of a segment's two znodes.
constexpr std::size_t segment_overhead_bytes = 1024;
/// The shares are counted among so many of the oldest segments: all of them, by default.
constexpr std::size_t max_trim_listing = 8'400;
/// Exceeds what one call adds.
constexpr std::size_t max_trimmed_segments = 400;
constexpr std::size_t max_trim_lookups = 1'000, max_estimated_segments = 2'000;
/// `erase` stops after so many segments of later runs. The rest goes with the last run of the key.
constexpr std::size_t max_skipped_segments = 256;

/// Returns the part at `index` of a name such as TIME.JOB.RUN.TASK.FENCE.OFFSET.
std::string log_name_part(std::string_view name, std::size_t index) {
  for (; index > 0; --index)
    name.remove_prefix(name.find('.') + 1);
  return std::string{name.substr(0, name.find('.'))};
}

std::string log_segment_name(const std::string& log, std::uint64_t offset) {
  return log + "." + troupe::sdk::sortable_name(offset, log_number_digits);
}

std::uint64_t segment_offset(std::string_view name) {
  name.remove_prefix(name.rfind('.') + 1);
  return troupe::take_number<std::uint64_t>(name).value_or(0);
}

std::string log_index_entry(std::int64_t created_ms, const std::string& segment) {
  return troupe::sdk::sortable_name(static_cast<std::uint64_t>(created_ms), log_number_digits) +
         "." + segment;
}

/// A super user may have deleted either of a segment's znodes.
void remove_if_present(troupe::decision_tree& tree, const std::string& path) {
  const auto error = tree.remove(path, troupe::any_version);
  if (error != troupe::error_code::no_node) must(error, "remove", path);
}

/// The segments of a job, or of all jobs of a team.
struct log_share {
  std::string_view name;
  std::string_view oldest;  ///< An entry of the index.
  std::size_t segments = 0, trimmed = 0;
};

/// Takes `count` segments, each from the share that is then the largest.
void trim_largest_shares(std::vector<log_share>& shares, std::size_t count) {
  const auto is_smaller = [](const log_share& left, const log_share& right) {
    const auto order = left.segments - left.trimmed <=> right.segments - right.trimmed;
    return order != 0 ? order < 0 : left.oldest > right.oldest;
  };
  for (std::ranges::make_heap(shares, is_smaller); count > 0; --count) {
    std::ranges::pop_heap(shares, is_smaller);
    ++shares.back().trimmed;
    std::ranges::push_heap(shares, is_smaller);
  }
}

/// Divides the loss of `count` segments among the teams, and then among each team's jobs.
std::vector<log_share>
divide_log_loss(const std::map<std::string, std::vector<std::string>>& by_job,
                const troupe::object_owners& owners, std::size_t count) {
  std::map<std::string_view, std::vector<log_share>> by_team;
  for (const auto& [job, entries] : by_job)
    by_team[owners.of(job)].push_back({job, entries.front(), entries.size()});
  std::vector<log_share> teams, divided;
  for (const auto& [team, jobs] : by_team) {
    teams.push_back({team, std::ranges::min(jobs, {}, &log_share::oldest).oldest});
    for (const auto& job : jobs)
      teams.back().segments += job.segments;
  }
  trim_largest_shares(teams, count);
  for (const auto& team : teams) {
    auto& jobs = by_team.at(team.name);
    trim_largest_shares(jobs, team.trimmed);
    divided.insert(divided.end(), jobs.begin(), jobs.end());
  }
  return divided;
}

}  // namespace

log_store::log_store(book& with)
    : tree_(with.tree()), paths_(with.paths()),
      private_root_(paths_.folder(private_znodes::root_name)),
      segments_(paths_.folder(private_znodes::relative(private_znodes::logs))),
      index_(paths_.folder(private_znodes::relative(private_znodes::logs_by_age))),
      max_segments_(with.common().max_log_bytes / log_segment_bytes) {}

std::size_t log_store::room_for(std::size_t bytes) {
  return bytes + (bytes / log_segment_bytes + 1) * segment_overhead_bytes;
}

std::size_t log_store::append(const std::string& log, std::uint64_t offset, std::string_view data) {
  const auto skip = [&](std::uint64_t bytes) {
    const auto count = std::min<std::uint64_t>(bytes, data.size());
    data.remove_prefix(count);
    offset += count;
  };
  auto names = segments_of(log);
  const auto last = names.empty() ? troupe::blob{} : segment_data(names.back());
  const auto end = names.empty() ? 0 : segment_offset(names.back()) + last.size();
  skip(end - std::min(end, offset));
  skip(data.size() - std::min(data.size(), max_log_tail_bytes));
  if (data.empty() || max_segments_ == 0) return data.size();

  const auto keep_tail = [&] {
    for (std::size_t i = 0; i + segments_per_log < names.size(); ++i)
      remove_segment(names[i]);
  };
  if (tree_.is_quota_full(segment_path(log))) {
    // One empty segment at the new end shows the gap to readers.
    if (!names.empty() && last.view().empty()) {
      remove_segment(names.back());
      names.pop_back();
    }
    add_segment(names.emplace_back(log_segment_name(log, offset + data.size())), {});
    keep_tail();
    return data.size();
  }
  if (!tree_.has_room(segments_, room_for(data.size()))) return data.size();
  if (!names.empty() && offset == end && last.size() < log_segment_bytes) {
    const auto part = data.substr(0, log_segment_bytes - last.size());
    const auto path = segment_path(names.back());
    const troupe::blob longer{std::string{last.view()}.append(part)};
    must(tree_.set_data(path, longer, troupe::any_version), "write", path);
    skip(part.size());
  }
  for (; !data.empty(); skip(log_segment_bytes))
    add_segment(names.emplace_back(log_segment_name(log, offset)),
                data.substr(0, log_segment_bytes));
  keep_tail();
  return 0;
}

log_page log_store::read(const std::string& log, std::uint64_t offset) const {
  log_page page{.offset = offset};
  for (const auto& name : segments_of(log)) {
    const auto start = segment_offset(name);
    if (start > page.next_offset()) {
      if (!page.text.empty()) return page;
      page.offset = start;
    }
    const auto data = segment_data(name);
    const auto seen = std::min<std::uint64_t>(page.next_offset() - start, data.size());
    page.text += data.view().substr(seen);
  }
  page.complete = true;
  return page;
}

void log_store::trim() {
  const auto stored = segment_count();
  auto excess = stored - std::min(stored, max_segments_);
  if (excess == 0) return;
  // A little more goes, so that one listing serves many appends.
  excess = std::min({excess + stored / 32, stored, max_trimmed_segments});
  std::map<std::string, std::vector<std::string>> by_job;
  for (auto& entry : tree_.children_after(index_, {}, max_trim_listing)) {
    auto& entries = by_job[log_name_part(entry, 1)];
    entries.push_back(std::move(entry));
  }
  const troupe::object_owners owners{tree_.policy(), paths_.folder("jobs")};
  auto lookups = max_trim_lookups;
  for (const auto& job : divide_log_loss(by_job, owners, excess))
    trim_job(by_job.at(std::string{job.name}), job.trimmed, lookups);
}

void log_store::trim_job(const std::vector<std::string>& entries, std::size_t count,
                         std::size_t& lookups) {
  TROUPE_CHECK(count <= entries.size(), "a job loses at most its own segments");
  auto sparable = (entries.size() - count) / 2;
  for (auto entry = entries.begin(); count > 0; ++entry) {
    if (sparable > 0 && lookups > 0) {
      --lookups;
      const auto node = tree_.node(paths_.run(log_name_part(*entry, 1), log_name_part(*entry, 2)));
      run_record run;
      if (node && decode(node->data.view(), run) && run.failed > 0) {
        --sparable;
        continue;
      }
    }
    remove_if_present(tree_, index_ + "/" + *entry);
    remove_if_present(tree_, segment_path(entry->substr(entry->find('.') + 1)));
    --count;
  }
}

bool log_store::erase(const std::string& owner, std::size_t& allowance, troupe::zxid until) {
  std::size_t skipped = 0;
  for (auto names = segments_of(owner); !names.empty() && skipped < max_skipped_segments;
       names = segments_of(owner, names.back())) {
    for (const auto& name : names) {
      if (allowance == 0) return true;
      if (remove_segment(name, until)) {
        --allowance;
      } else {
        ++skipped;
      }
    }
  }
  allowance -= std::min(allowance, skipped);
  return false;
}

std::size_t log_store::estimate_bytes(const std::string& job, std::size_t& accesses) const {
  std::size_t count = 0, bytes = 0;
  for (auto names = segments_of(job); !names.empty() && count < max_estimated_segments;
       names = segments_of(job, names.back())) {
    const auto& sample = names[names.size() / 2];
    bytes += names.size() * stored_bytes(segment_path(sample), segment_data(sample).size());
    count += names.size();
  }
  accesses += count;
  return bytes;
}

std::string log_store::next_run(const std::string& job, const std::string& after) const {
  // '/' sorts right after '.'.
  const auto names =
      tree_.children_after(segments_, job + "." + after + (after.empty() ? "" : "/"), 1);
  return names.empty() || !names[0].starts_with(job + ".") ? "" : log_name_part(names[0], 1);
}

std::vector<std::string> log_store::segments_of(const std::string& owner,
                                                const std::string& after) const {
  const auto prefix = owner + ".";
  const auto& start = after.empty() ? prefix : after;
  // Each listed name costs an access, and most owners have no segment or one.
  auto names = tree_.children_after(segments_, start, 2);
  if (names.size() == 2 && names.back().starts_with(prefix))
    names = tree_.children_after(segments_, start, segments_per_log);
  std::erase_if(names, [&](const std::string& name) { return !name.starts_with(prefix); });
  return names;
}

std::string log_store::segment_path(std::string_view name) const {
  return segments_ + "/" + std::string{name};
}

troupe::blob log_store::segment_data(std::string_view name) const {
  const auto node = tree_.node(segment_path(name));
  return node ? node->data : troupe::blob{};
}

std::size_t log_store::segment_count() const {
  const auto index = tree_.node(index_);
  return index ? static_cast<std::size_t>(index->stat.num_children) : 0;
}

void log_store::create_closed(const std::string& path, std::string_view data) {
  troupe::create_op op;
  op.path = path;
  op.data = troupe::blob{data};
  op.acl = {{0, {"world", "anyone"}}};
  must(tree_.create(std::move(op), {}).error, "create", path);
}

void log_store::add_segment(const std::string& name, std::string_view data) {
  for (const auto* const parent : {&private_root_, &segments_, &index_})
    if (!tree_.node(*parent)) create_closed(*parent, {});
  create_closed(segment_path(name), data);
  create_closed(index_ + "/" + log_index_entry(tree_.elapsed().ms, name), {});
}

bool log_store::remove_segment(const std::string& name, troupe::zxid until) {
  const auto path = segment_path(name);
  const auto node = tree_.node(path);
  if (!node || node->stat.czxid > until) return false;
  freed_bytes_ += stored_bytes(path, node->data.size());
  must(tree_.remove(path, troupe::any_version), "remove", path);
  const auto created = tree_.elapsed_at(node->stat.czxid, {node->stat.ctime_ms});
  remove_if_present(tree_, index_ + "/" + log_index_entry(created.ms, name));
  return true;
}

}  // namespace scheduler
