#include "actors/tree/watch_survey.hpp"

#include <algorithm>
#include <chrono>
#include <numeric>
#include <utility>

namespace troupe::tree {
namespace {

/// The bounds of a round. The last object of a round can add 1,500 znodes.
constexpr std::size_t max_surveyed_objects = 256;
constexpr std::int64_t max_surveyed_znodes = 2000, max_searched_znodes = 8000;

constexpr milliseconds survey_timeout = std::chrono::seconds{5};
constexpr milliseconds max_session_wait = std::chrono::minutes{1};
/// The other members' warnings need the leader's sums of reclaimable data.
constexpr milliseconds sums_interval = std::chrono::seconds{5};
constexpr milliseconds sums_lifetime = std::chrono::seconds{30};

std::vector<std::string> subtrees_of(const std::vector<room_ledger::watch_question>& questions) {
  std::vector<std::string> subtrees;
  subtrees.reserve(questions.size());
  for (const auto& question : questions)
    subtrees.push_back(question.top);
  return subtrees;
}

}  // namespace

void watch_survey::attach(role::watches::relay relay, role::watches::tree self) {
  relay_ = std::move(relay);
  relay_.send(role::watches::attach{std::move(self)});
}

void watch_survey::begin_leading(bool is_ensemble) {
  is_ensemble_ = is_ensemble;
  rounds_ = 0;
  await_sessions();
}

/// A session may return at the end of its timeout, and the leader notices a loss with a delay.
void watch_survey::await_sessions() {
  round_.reset();
  if (!tree_.preparing().leading()) return;
  milliseconds wait{0};
  for (const auto& [id, session] : tree_.committed().sessions().all()) {
    if (!session.ending()) wait = std::max(wait, 2 * session.timeout);
    if (wait >= max_session_wait) break;
  }
  tree_.preparing().room().hold_objects_until(elapsed() + std::min(wait, max_session_wait));
}

bool watch_survey::can_ask_members() const { return is_ensemble_ && relay_; }

void watch_survey::poll() {
  if (round_ || !tree_.preparing().leading()) return;
  auto questions =
      tree_.preparing().room().watch_questions(max_surveyed_objects, max_surveyed_znodes);
  if (questions.empty()) return;
  if (can_ask_members()) return ask_members(std::move(questions));
  // A member that cannot be asked may have a watch on every object.
  std::vector<std::uint32_t> watched(is_ensemble_ ? questions.size() : 0);
  std::iota(watched.begin(), watched.end(), 0U);
  record(questions, watched);
}

void watch_survey::tick() {
  auto& preparing = tree_.preparing();
  if (!preparing.leading()) {
    if (elapsed() - last_query_ >= sums_lifetime) preparing.budget().clear_idle_bytes();
    return;
  }
  if (round_ && elapsed() - round_->started >= survey_timeout) {
    // The silent member's watches are unknown, and the ledger still has the questions.
    round_.reset();
  }
  poll();
  if (!round_ && preparing.budget().reclaimable(nullptr) > 0 && can_ask_members() &&
      elapsed() - last_query_ >= sums_interval)
    ask_members({});
}

void watch_survey::ask_members(std::vector<room_ledger::watch_question> questions) {
  const auto& preparing = tree_.preparing();
  role::watches::query query{zxid::of(preparing.epoch(), ++rounds_).value, subtrees_of(questions)};
  for (const auto& mount : tree_.committed().mounts().all())
    if (const auto bytes = preparing.budget().reclaimable(&mount); bytes > 0)
      query.reclaimable.emplace_back(mount.path, bytes);
  last_query_ = elapsed();
  round_ = round{query.round, last_query_, std::move(questions)};
  relay_.send(std::move(query));
}

void watch_survey::answer(const role::watches::query& query) {
  if (tree_.preparing().leading()) return;
  auto& budget = tree_.preparing().budget();
  budget.clear_idle_bytes();
  for (const auto& [path, bytes] : query.reclaimable) {
    const auto* const mount = tree_.committed().mounts().find(path);
    if (mount == nullptr || budget.reclaimable(mount) != 0) continue;
    budget.set_idle_bytes(mount, {bytes});
    budget.set_idle_bytes(nullptr, {budget.reclaimable(nullptr) + bytes});
  }
  last_query_ = elapsed();
  relay_.send(role::watches::answer{query.round, find_watched(query.subtrees)});
}

void watch_survey::complete(const role::watches::answer& answer) {
  if (!round_ || round_->number != answer.round) return;
  const auto questions = std::move(round_->questions);
  round_.reset();
  record(questions, answer.watched);
  poll();
}

void watch_survey::record(const std::vector<room_ledger::watch_question>& questions,
                          const std::vector<std::uint32_t>& watched) {
  std::vector<bool> has_watch(questions.size());
  for (const auto& positions : {watched, find_watched(subtrees_of(questions))})
    for (const auto position : positions)
      if (position < has_watch.size()) has_watch[position] = true;
  for (std::size_t i = 0; i < questions.size(); ++i)
    tree_.preparing().room().note_watches(questions[i].path, has_watch[i], elapsed());
}

/// A subtree beyond the bound has grown since its offer, and counts as watched.
std::vector<std::uint32_t>
watch_survey::find_watched(const std::vector<std::string>& subtrees) const {
  std::vector<std::uint32_t> watched;
  if (tree_.watches().path_count() == 0) return watched;
  const auto& nodes = tree_.committed().nodes();
  auto budget = max_searched_znodes;
  for (std::uint32_t position = 0; position < subtrees.size(); ++position) {
    const auto* const top = nodes.find(subtrees[position]);
    if (top == nullptr) continue;
    bool has_watch = std::cmp_greater_equal(nodes.num_descendants(*top), budget);
    for (const auto* at = top; at != nullptr && !has_watch; at = nodes.next_in_preorder(*at, top)) {
      --budget;
      has_watch = tree_.watches().has_one_time_watch(nodes.path_of(*at));
    }
    if (has_watch) watched.push_back(position);
  }
  return watched;
}

}  // namespace troupe::tree
