// Answers and events travel separately. They are shown in ZooKeeper's order: an event before the
// answers that show its change, and behind that of the read that set its watch.
#include <algorithm>
#include <utility>
#include <variant>

#include "runtime/client/cpp/state_machine.hpp"

namespace troupe::client {
namespace {

/// Of a read that sets a watch which fires once; else null.
const std::string* watched_path(const operation& what) {
  const auto* read = std::get_if<read_op>(&what);
  if (read == nullptr) return nullptr;
  if (const auto* get = std::get_if<get_data_op>(read)) return get->watch ? &get->path : nullptr;
  if (const auto* is = std::get_if<exists_op>(read)) return is->watch ? &is->path : nullptr;
  const auto* list = std::get_if<get_children_op>(read);
  return list != nullptr && list->watch ? &list->path : nullptr;
}

}  // namespace

void session_state_machine::note_watching_reads(const flight& batch) {
  for (std::size_t i = 0; i < batch.batch.size(); ++i)
    if (const auto* path = watched_path(batch.batch[i].what))
      watching_reads_.emplace(*path, place{&batch, i});
}

void session_state_machine::forget_watching_read(const codec::asked& asked) {
  const auto* path = watched_path(asked.what);
  if (path == nullptr) return;
  const auto [first, end] = watching_reads_.equal_range(*path);
  const auto found = std::find_if(first, end, [&](const auto& one) {
    return &one.second.in->batch[one.second.index] == &asked;
  });
  if (found != end) watching_reads_.erase(found);
}

void session_state_machine::answered(const shared_flight& batch, codec::answers&& answers) {
  if (batch->over || !check_deadline()) return;
  liveness_.answered(batch->sent, now(), flights_.size() > 1);
  adapt_read_limit(*batch, answers);
  if (answers.events > events_seen_ || !held_.empty() || !untold_.empty()) {
    held_.push_back({batch, std::move(answers)});
    return show();
  }
  settle(batch, std::move(answers));
  all_events_told();
}

void session_state_machine::happened(std::vector<event> events) {
  // Of a connection that was given up: it must not pass those that were dropped with it.
  if (connection_.get() == nullptr) return;
  for (auto& one : events)
    untold_.push_back(std::move(one));
  show();
}

void session_state_machine::show() {
  while (!untold_.empty() && !lets_answers_run_ && !is_early(untold_.front())) {
    const auto one = std::move(untold_.front());
    untold_.pop_front();
    ++events_seen_;
    watches_.fired(one.kind, one.path);
    wanted_.seen = std::max(wanted_.seen, one.zxid);
    if (told_.on_event) told_.on_event(one);
  }
  settle_held(nullptr);
  while (!waits_for_events_.empty() && waits_for_events_.begin()->first <= events_seen_)
    waits_for_events_.extract(waits_for_events_.begin()).mapped()->fulfill();
  all_events_told();
}

/// Those whose events were told, in the order in which they came, up to that of `end`.
void session_state_machine::settle_held(const flight* end) {
  while (!held_.empty() && held_.front().of.get() != end &&
         held_.front().answers.events <= events_seen_) {
    auto next = std::move(held_.front());
    held_.pop_front();
    settle(next.of, std::move(next.answers));
  }
}

/// Whether the read that set its watch may be among those that the application has no answer to.
/// Who forgot a node on the event, and then kept that answer, would keep it for ever. If the answer
/// has come, it is given now, with those before it, although the rest of its batch has to wait.
bool session_state_machine::is_early(const event& one) {
  const auto oldest = watching_reads_.lower_bound(one.path);
  if (oldest == watching_reads_.end() || oldest->first != one.path) return false;
  const auto read = oldest->second;
  const auto come = std::find_if(held_.begin(), held_.end(), [&](const held_answers& held) {
    return held.of.get() == read.in;
  });
  if (come == held_.end()) return true;
  const auto& its = come->answers.each[read.index];
  if (its.zxid >= one.zxid || its.why.what == fault::session_moved) return false;
  settle_held(read.in);
  settle_what_was_done(*come->of, come->answers, read.index + 1);
  lets_answers_run_ = true;
  tasks_.add(kj::evalLater([this] {
    lets_answers_run_ = false;
    if (state_ == session_state::connected) show();
  }));
  return true;
}

/// So far as is known, unless watches are being set again, which fire for what was missed.
void session_state_machine::all_events_told() {
  if (restorations_ == 0 && held_.empty() && untold_.empty()) watches_seen_ = wanted_.seen;
}

/// An answer may be looked at when its connection has just been lost: its events do not come, and
/// those of the next connection are counted anew.
bool session_state_machine::has_told(std::uint64_t events) const {
  return state_ != session_state::connected || events <= events_seen_;
}

kj::Promise<void> session_state_machine::told(std::uint64_t events) {
  if (has_told(events)) return kj::READY_NOW;
  auto promise = kj::newPromiseAndFulfiller<void>();
  waits_for_events_.emplace(events, kj::mv(promise.fulfiller));
  return kj::mv(promise.promise);
}

}  // namespace troupe::client
