/// The calls of workers that wait for a change of their inbox.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "leader/call_decision.hpp"
#include "leader/inbox_logs.hpp"

namespace scheduler {

class poll_table {
public:
  explicit poll_table(const term_context& term) : term_(term) {}

  void add(const planned_call& planned);
  /// Does not answer the call. Returns false if it does not wait here.
  bool remove(std::uint64_t number);
  void on_inbox_change(const mount_change& change);
  /// A decision's changes arrive before its outcome, so the worker's polls now wait for that.
  void begin_report(const std::string& worker) { reporting_.insert(worker); }
  /// A poll does not end for a change that the report's reply carries.
  void end_report(const std::string& worker, const inbox_news& news);
  /// For a decision that may assign tasks. `end_assigning` must follow its outcome.
  [[nodiscard]] poll_access begin_assigning() { return {directory_, directory_->open_ticket()}; }
  /// `answers` is empty unless the decision has committed.
  void end_assigning(const poll_access& access, const poll_answers& answers);
  [[nodiscard]] std::size_t size() const noexcept { return polls_.size(); }

private:
  enum class poll_state : std::uint8_t {
    waiting,   ///< The worker knows the content of its inbox.
    reading,   ///< A decision that reads the inbox is in flight.
    outdated,  ///< The inbox has changed during that decision. One more read covers all changes.
  };
  struct open_poll {
    planned_call planned = {};  ///< Later replies to reports update its `plan.known`.
    poll_state state = poll_state::waiting;
    bool is_expired = false;  ///< The call is answered even without a change.
    troupe::sdk::timer timeout = {};
    bool relies_on_reply = false;  ///< A reply has changed `known`.
    /// The assignments that came (true) or went during a report.
    std::map<std::string, bool> deferred = {};
  };

  std::vector<open_poll*> polls_of(const std::string& worker);
  void read(open_poll& poll);
  /// Returns the call with the changes that it lists, and with the cursor of its reply.
  planned_call with_cursor(planned_call planned);
  void on_read(std::uint64_t number, const call_outcome& outcome);

  const term_context& term_;
  std::map<std::uint64_t, open_poll> polls_;
  std::set<std::pair<std::string, std::uint64_t>> by_worker_;  ///< An index of `polls_`.
  const std::shared_ptr<poll_directory> directory_ = std::make_shared<poll_directory>();
  std::multiset<std::string> reporting_;  ///< The worker of each report in flight.
  /// The workers that have received a cancellation since the last change of their inboxes. A
  /// cancellation changes no name, so the `known` of a poll cannot show that.
  std::set<std::string> notified_;
  inbox_logs logs_;
};

}  // namespace scheduler
