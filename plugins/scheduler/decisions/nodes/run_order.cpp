#include "decisions/nodes/run_order.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>

#include "decisions/nodes/table.hpp"

namespace scheduler {
namespace {

constexpr std::size_t entry_zxid_digits = 16;
constexpr std::size_t backward_page = 32;

std::uint64_t zxid_in_entry(std::string_view entry) {
  auto digits = entry.substr(0, entry_zxid_digits);
  return troupe::take_number<std::uint64_t>(digits, 16).value_or(0);
}

job_list stored_list_of(run_list list) {
  return list == run_list::started ? job_list::started : job_list::failed;
}

/// A list can be read only in ascending order. So this searches ever wider ranges of zxids
/// below the cursor, and halves a range that has more entries than a page.
class backward_search {
public:
  backward_search(job_lists& lists, job_list searched, std::string end, std::size_t limit,
                  std::size_t& accesses)
      : lists_(lists), searched_(searched), end_(std::move(end)), limit_(limit),
        accesses_(accesses) {}

  std::vector<std::string> run(troupe::zxid newest) {
    const auto first = list({}, backward_page);
    if (first.size() < backward_page) return newest_of(first);
    const auto oldest = zxid_in_entry(first.front());
    auto high = std::min(zxid_in_entry(end_), newest.value) + 1;
    for (std::uint64_t width = backward_page; high > oldest && found_.size() < limit_;) {
      const auto low = high - std::min(width, high - oldest);
      collect(low, high);
      high = low;
      width = width > UINT64_MAX / 4 ? UINT64_MAX : 4 * width;
    }
    return std::move(found_);
  }

private:
  /// Lists the entries that sort before `end_` and `below`.
  std::vector<std::string> list(const std::string& after, std::size_t limit,
                                const std::string& below = "~") {
    auto entries = lists_.after(searched_, after, limit);
    accesses_ += 1 + entries.size();
    std::erase_if(entries, [&](const auto& entry) { return entry >= end_ || entry >= below; });
    return entries;
  }

  std::vector<std::string> newest_of(const std::vector<std::string>& entries) {
    append(entries);
    return std::move(found_);
  }

  void append(const std::vector<std::string>& entries) {
    for (auto entry = entries.rbegin(); entry != entries.rend() && found_.size() < limit_; ++entry)
      found_.push_back(*entry);
  }

  /// Appends the entries whose zxids are at least `low`, and below `high`.
  void collect(std::uint64_t low, std::uint64_t high) {
    const auto start = order_entry({low}, {}), below = order_entry({high}, {});
    if (found_.size() == limit_ || list(start, 1, below).empty()) return;
    auto entries = list(start, backward_page, below);
    if (entries.size() < backward_page) return append(entries);
    low = std::max(low, zxid_in_entry(entries.front()));
    if (high - low > 1) {
      const auto middle = low + (high - low) / 2;
      collect(middle, high);
      return collect(low, middle);
    }
    for (auto page = entries; page.size() == backward_page;) {  // One decision has begun them all.
      page = list(entries.back(), backward_page, below);
      entries.insert(entries.end(), page.begin(), page.end());
    }
    append(entries);
  }

  job_lists& lists_;
  const job_list searched_;
  const std::string end_;
  const std::size_t limit_;
  std::size_t& accesses_;
  std::vector<std::string> found_;
};

}  // namespace

std::string order_entry(troupe::zxid created, std::string_view run) {
  return troupe::hex_number(created.value, entry_zxid_digits).append(".").append(run);
}

std::string run_in_entry(std::string_view entry) {
  return std::string{entry.substr(std::min(entry.size(), entry_zxid_digits + 1))};
}

bool run_order::is_complete() {
  return size(run_list::started) >= children_count(tree_, paths_.runs(job_));
}

std::size_t run_order::size(run_list list) { return lists_.size(stored_list_of(list)); }

void run_order::insert(run_list list, const std::string& entry) {
  if (!lists_.find(stored_list_of(list), entry)) lists_.insert(stored_list_of(list), entry);
}

void run_order::erase(run_list list, const std::string& entry) {
  lists_.erase(stored_list_of(list), entry);
}

void run_order::adopt(const std::string& run) {
  constexpr std::size_t entries_bytes = 1'024;
  const auto node = tree_.node(paths_.run(job_, run));
  if (!node || !tree_.has_room(paths_.trigger(job_), entries_bytes)) return;
  const auto entry = order_entry(node->stat.czxid, run);
  insert(run_list::started, entry);
  run_record record;
  if (decode(node->data.view(), record) && record.state == run_state::failed)
    insert(run_list::failed, entry);
}

void run_order::remove_run(const std::string& run) {
  const auto path = paths_.run(job_, run);
  const auto node = tree_.node(path);
  must(tree_.remove(path, troupe::any_version), "remove", path);
  for (const auto list : {run_list::started, run_list::failed})
    erase(list, order_entry(node.value().stat.czxid, run));
}

std::vector<std::string> run_order::after(run_list list, const std::string& cursor,
                                          std::size_t limit) {
  return lists_.after(stored_list_of(list), cursor, limit);
}

std::vector<std::string> run_order::before(run_list list, const std::string& cursor,
                                           std::size_t limit, std::size_t& accesses) {
  const auto end = cursor.empty() ? order_entry({UINT64_MAX}, {}) : cursor;
  constexpr std::size_t opening_accesses = 10;  // For the trigger's children and the first chunk.
  accesses += opening_accesses;
  return backward_search{lists_, stored_list_of(list), end, limit, accesses}.run(tree_.next_zxid());
}

}  // namespace scheduler
