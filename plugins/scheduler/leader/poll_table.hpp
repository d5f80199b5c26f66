/// The calls of workers that wait for a change of their inbox.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "leader/call_decision.hpp"

namespace scheduler {

class poll_table {
public:
  explicit poll_table(const term_context& term) : term_(term) {}

  void add(const planned_call& planned);
  /// Does not answer the call. Returns false if it does not wait here.
  bool remove(std::uint64_t number);
  void on_inbox_change(const std::string& worker);
  [[nodiscard]] std::size_t size() const noexcept { return polls_.size(); }

private:
  enum class poll_state : std::uint8_t {
    waiting,   ///< The worker knows the content of its inbox.
    reading,   ///< A decision that reads the inbox is in flight.
    outdated,  ///< The inbox has changed during that decision. One more read covers all changes.
  };
  struct open_poll {
    planned_call planned = {};
    poll_state state = poll_state::waiting;
    bool is_expired = false;  ///< The call is answered even without a change.
    troupe::sdk::timer timeout = {};
  };

  void read(open_poll& poll);
  void on_read(std::uint64_t number, const call_outcome& outcome);

  const term_context& term_;
  std::map<std::uint64_t, open_poll> polls_;
  std::set<std::pair<std::string, std::uint64_t>> by_worker_;  ///< An index of `polls_`.
};

}  // namespace scheduler
