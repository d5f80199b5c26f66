#include "leader/list_turns.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>

namespace scheduler {
namespace {

/// A decision handles no more of a longer list.
std::size_t runs_in_turn(const planned_call& list) {
  return std::min<std::size_t>(list.plan.listed_runs, work_budget::max_listed_starts);
}

}  // namespace

void list_turns::add(const std::string& user, planned_call list) {
  TROUPE_CHECK(list.plan.listed_runs <= max_runs_per_start, "the call's plan has checked the list");
  waiting_[user].push_back(std::move(list));
}

std::vector<planned_call> list_turns::take_ready() {
  std::vector<planned_call> ready;
  while (!waiting_.empty()) {
    auto next = waiting_.upper_bound(last_user_);
    if (next == waiting_.end()) next = waiting_.begin();
    auto& [user, lists] = *next;
    if (!fits(lists.front())) break;  // Small lists must not starve a large one.
    last_user_ = user;
    for (; !lists.empty() && fits(lists.front()); lists.pop_front()) {
      runs_in_progress_ += runs_in_turn(lists.front());
      ready.push_back(std::move(lists.front()));
    }
    if (lists.empty()) waiting_.erase(next);
  }
  return ready;
}

void list_turns::finish(const planned_call& list) {
  TROUPE_CHECK(runs_in_progress_ >= runs_in_turn(list), "a list ends only once");
  runs_in_progress_ -= runs_in_turn(list);
}

bool list_turns::remove(std::uint64_t number) {
  for (auto user = waiting_.begin(); user != waiting_.end(); ++user) {
    auto& lists = user->second;
    const auto found =
        std::ranges::find(lists, number, [](const planned_call& list) { return list.call.number; });
    if (found == lists.end()) continue;
    lists.erase(found);
    if (lists.empty()) waiting_.erase(user);
    return true;
  }
  return false;
}

bool list_turns::fits(const planned_call& list) const {
  return runs_in_progress_ + runs_in_turn(list) <= work_budget::max_listed_starts;
}

}  // namespace scheduler
