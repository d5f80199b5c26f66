#include "methods/assignment_replies.hpp"

#include <algorithm>
#include <numeric>
#include <utility>
#include <vector>

#include "codec/capnp_bytes.hpp"
#include "decisions/nodes/rights.hpp"
#include "decisions/tasks/life.hpp"

namespace scheduler {
namespace {

/// Prepares the answers of one decision, and limits their total size.
class poll_answerer {
public:
  explicit poll_answerer(book& with) : with_(with), details_(with, details_writer::source::book) {}

  [[nodiscard]] bool is_full() const { return details_.is_full(); }

  /// Returns false if the worker's inbox exceeds the remaining room.
  bool make_room_for(const std::string& worker) {
    const auto path = with_.paths().inbox(worker);
    const auto inbox = with_.tree().node(path);
    if (!inbox || std::cmp_greater(inbox->stat.num_children, entries_left_)) return false;
    const auto names = with_.tree().children(path);
    entries_left_ -= names.size();
    std::size_t bytes = 0;
    for (const auto& name : names)
      bytes += with_.tree().node(std::string{path}.append("/").append(name)).value().data.size();
    if (bytes > bytes_left_) return false;
    bytes_left_ -= bytes;
    return true;
  }

  std::optional<troupe::blob> answer(const waiting_poll& poll, const std::string& worker,
                                     const std::vector<task_name>& new_tasks) {
    const auto inbox = permitted_inbox(poll, worker);
    if (!inbox) return std::nullopt;
    assignment_writer writer{details_, poll.caller, reply_features_of(with_, worker)};
    const auto is_new = [&](const std::string& name) {
      const auto task = task_of(name);
      return task && std::ranges::count(new_tasks, *task) > 0;
    };
    return encoded<wire::Scheduler::PollResults>(
        [&](auto results) { writer.put_inbox(*inbox, is_new, results); });
  }

private:
  std::optional<std::vector<inbox_entry>> permitted_inbox(const waiting_poll& poll,
                                                          const std::string& worker) {
    try {
      demand_right(with_.tree(), with_.paths(), poll.caller, right::of_own_worker,
                   {"workers", worker});
      return inbox_of(with_, worker, poll.session);
    } catch (const troupe::decision_refused&) {
      return std::nullopt;  // The poll's own decision returns this error to its caller.
    }
  }

  book& with_;
  details_writer details_;
  std::size_t entries_left_ = 256, bytes_left_ = 256 << 10;
};

/// Returns false, and writes nothing, if the assignment is corrupt.
bool put_brief(const inbox_entry& entry, wire::Assignment::Builder to) {
  const auto assignment = read_assignment(entry.text.view());
  if (!assignment) return false;
  to.setName(text_of(entry.name));
  to.setJob(text_of(assignment->task.job));
  to.setRun(text_of(assignment->task.run));
  to.setTask(text_of(assignment->task.task));
  to.setAttempt(assignment->attempt);
  to.setFence(assignment->fence);
  to.setCancelled(assignment->cancelled);
  to.setBrief(true);
  return true;
}

}  // namespace

reply_features reply_features_of(book& with, const std::string& worker) {
  const auto node = with.tree().node(with.paths().worker(worker));
  if (!node) return {};
  const auto* const record = with.common().worker_records->parse(node->data.view());
  if (record == nullptr) return {};
  return {.takes_next_tasks = std::ranges::count(record->features, next_task_feature) > 0,
          .has_brief_polls = std::ranges::count(record->features, brief_polls_feature) > 0};
}

void assignment_writer::put_new(const assignment_text& assignment,
                                wire::Assignment::Builder to) const {
  to.setName(text_of(entry_of(assignment.task)));
  put_fields(assignment, to);
  if (!is_limited_) to.setText(data_of(write_assignment(assignment)));
}

void assignment_writer::put_stored(const inbox_entry& entry, wire::Assignment::Builder to) const {
  const auto stored = entry.text.view();
  to.setName(text_of(entry.name));
  const auto assignment = read_assignment(stored);
  if (assignment) put_fields(*assignment, to);
  // The text repeats the payload.
  if (!assignment || !is_limited_) to.setText(kj::arrayPtr(stored.data(), stored.size()).asBytes());
}

void assignment_writer::put_next_task(const task_name& name, wire::NextTask::Builder to) {
  put_new(details_.new_assignment(name).value(), to.initAssignment());
  bytes_ += to.totalSize().wordCount * sizeof(capnp::word);
  bytes_ += details_.add(name, caller_, to);
}

void assignment_writer::put_inbox(const std::vector<inbox_entry>& inbox,
                                  const std::function<bool(const std::string&)>& is_new,
                                  wire::Scheduler::PollResults::Builder to) {
  auto list = to.initAssignments(list_size(inbox));
  std::vector<unsigned> by_age(inbox.size());
  std::iota(by_age.begin(), by_age.end(), 0U);
  std::ranges::stable_sort(by_age, {}, [&](unsigned i) { return inbox[i].created; });
  for (const auto i : by_age) {
    const auto& entry = inbox[i];
    const bool delivers = is_new(entry.name) && has_room();
    if (is_limited_ && !delivers && put_brief(entry, list[i])) continue;
    const auto task = delivers ? task_of(entry.name) : std::nullopt;
    if (const auto assignment = task ? details_.new_assignment(*task) : std::nullopt)
      put_new(*assignment, list[i]);
    else
      put_stored(entry, list[i]);
    if (!delivers) continue;
    bytes_ += list[i].totalSize().wordCount * sizeof(capnp::word);
    if (task) bytes_ += details_.add(*task, caller_, list[i]);
  }
}

std::optional<assignment_text> details_writer::new_assignment(const task_name& name) {
  const auto* const task = source_ == source::book ? with_.task(name) : nullptr;
  if (task == nullptr) return std::nullopt;
  return assignment_of(with_, name, *task);
}

std::optional<task_details> details_writer::read(const task_name& name,
                                                 const troupe::identities& caller) {
  if (is_full()) return std::nullopt;
  ++tasks_;
  // After a corrupt record, a book must not commit, so this one is separate.
  const auto separate =
      source_ == source::book ? nullptr : std::make_unique<book>(with_.tree(), with_.common(), 0);
  auto& reader = separate ? *separate : with_;
  try {
    if (visible_job_ != name.job || viewer_ != caller) {
      demand_right(reader.tree(), reader.paths(), caller, right::to_look, {"jobs", name.job});
      visible_job_ = name.job;
      viewer_ = caller;
    }
    auto details = details_of(reader, name, caller);
    details.definition.payload.clear();
    details.record.item.clear();
    return details;
  } catch (const troupe::decision_refused&) {
    return std::nullopt;  // The worker calls `describe_task`, and gets the error there.
  }
}

poll_answers answer_polls(book& with, const batch_reply& batch, const poll_access& polls) {
  poll_answers answers;
  poll_answerer answerer{with};
  for (const auto& [worker, tasks] : batch.receivers) {
    if (answerer.is_full()) break;
    const auto poll = polls.directory->reserve(polls.ticket, worker);
    if (!poll || !answerer.make_room_for(worker)) continue;
    if (auto bytes = answerer.answer(*poll, worker, tasks))
      answers.emplace(poll->number, std::move(*bytes));
  }
  return answers;
}

}  // namespace scheduler
