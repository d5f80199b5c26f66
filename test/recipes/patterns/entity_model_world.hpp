/// What the processes of entity_model.hpp share: the group recipe, the stored states, and the
/// history.
#pragma once

#include <deque>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <catch2/catch.hpp>

#include "plugins/group/client/core/inbox.hpp"
#include "plugins/group/client/core/router.hpp"
#include "plugins/group/core/key_hash.hpp"

namespace troupe::groups::routing::model {

using event_queue = std::deque<std::function<void()>>;

/// Catch2's own assertions cost too much for each step.
inline void expect(bool holds, const char* violation) {
  if (!holds) FAIL(violation);
}

inline void run_one(event_queue& events) {
  if (events.empty()) return;
  const auto event = std::move(events.front());
  events.pop_front();
  event();
}

struct call {
  std::vector<std::string> keys;  ///< The entity of the first key calls that of the next one.
  duration deadline{0};
  bool enters_stopping_member = false;
  std::function<void()> on_end = {};
  bool is_delivered = false, is_over = false;
  std::optional<failure> error = {};
  std::uint64_t token = 0;  ///< Of its last forward.
};

struct actor {
  std::string key;
  partition_grant grant;
  std::uint64_t value = 0;
  event_queue mailbox = {}, awaited = {};
  std::size_t unanswered = 0, alarm_saves = 0;
  duration stuck_until{0};
  bool is_awaiting = false, must_stop = false, is_killed = false;
  bool has_wake = false, has_failed_save = false;
  /// An answer that it does not await has followed its last probe. No core can see that.
  bool has_unseen_answer = false;
  std::uint64_t answered_alarm = 0;  ///< Of the last wake that it has answered without an error.
  std::uint64_t last_message = 0;    ///< The id of the last message that it has handled.

  /// Returns a function that takes the answer to a request of this actor, which then runs `then`.
  std::function<void(bool)> expect_answer(bool awaits, std::function<void(bool)> then) {
    is_awaiting = awaits;
    return [=, this](bool is_success) {
      (awaits ? awaited : mailbox).emplace_back([=, this] {
        is_awaiting = false;
        then(is_success);
      });
    };
  }
};

struct record {
  std::uint64_t value = 0, version = 0, alarm = 0;
  duration due{0};
  const actor* writer = nullptr;
};

enum class planted_bug : std::uint8_t {
  none,
  stores_message_of_refused_save,
  keeps_handled_message,
  delivers_newest_message,
};

/// The messages to one key, by their ids.
struct mailbox_record {
  std::deque<std::uint64_t> waiting;
  duration due{0};
  std::vector<std::uint64_t> sent, handled;  ///< The history of the committed saves.
};

struct process;

struct world {
  limits options;
  std::mt19937_64 random;
  bool has_faults = false;
  bool awaits = false;   ///< An actor handles nothing else during a call, and during some saves.
  bool is_slow = false;  ///< Handlers call slow services, and the servers stall.
  bool sets_alarms = true;
  bool has_messages = false;  ///< Saves send messages while `sets_alarms` holds.
  planted_bug bug = planted_bug::none;
  duration now{0};
  group_state truth{0, {}, std::vector<ownership>(options.partitions)};
  std::set<member_id> leaving = {};
  std::uint64_t zxid = 0;
  std::map<std::string, record> records = {};
  std::map<std::string, mailbox_record> mailboxes = {};
  std::map<member_id, process*> members = {};  ///< Also by their former incarnations.
  std::list<actor> actors = {};
  std::deque<call> calls = {};
  std::map<std::string, std::set<std::uint64_t>> acknowledged = {};
  std::set<std::uint64_t> handled_alarms = {};
  std::set<failure> failures = {};
  std::multimap<duration, std::function<void()>> service_answers = {};

  bool chance(std::uint64_t one_in) { return random() % one_in == 0; }
  bool fault(std::uint64_t one_in) { return has_faults && chance(one_in); }
  duration up_to(duration limit) {
    return duration{random() % static_cast<std::uint64_t>(limit.count())};
  }
  /// Runs `then` in `caller` after a service's answer, which comes within `limit`.
  void call_service(actor& caller, duration limit, const std::function<void()>& then) {
    if (!is_slow || !chance(4)) return then();
    const auto answer = caller.expect_answer(awaits, [then](bool) { then(); });
    service_answers.emplace(now + up_to(limit), [this, answer, &caller] {
      caller.has_unseen_answer |= !awaits;
      answer(true);
    });
  }
  void run_services() {
    while (!service_answers.empty() && service_answers.begin()->first <= now)
      service_answers.extract(service_answers.begin()).mapped()();
  }
  /// Returns the message that the key must handle next, or zero.
  std::uint64_t next_message(const std::string& key) {
    const auto& waiting = mailboxes[key].waiting;
    if (waiting.empty()) return 0;
    return bug == planted_bug::delivers_newest_message ? waiting.back() : waiting.front();
  }
  /// Returns the key's next message if that is due, and defers it.
  std::uint64_t take_message(const std::string& key) {
    if (next_message(key) == 0 || now < mailboxes[key].due) return 0;
    mailboxes[key].due = now + duration{300};
    return next_message(key);
  }
  void remove_message(const std::string& key, std::uint64_t message) {
    auto& box = mailboxes[key];
    box.handled.push_back(message);
    box.due = now;
    if (bug != planted_bug::keeps_handled_message || !chance(10)) std::erase(box.waiting, message);
  }
  void post_message(const std::string& key, bool is_saved) {
    if (key.empty() || (!is_saved && bug != planted_bug::stores_message_of_refused_save)) return;
    mailboxes[key].waiting.push_back(++zxid);
    if (is_saved) mailboxes[key].sent.push_back(zxid);
  }
  bool has_handled_each_message_once_in_order() const {
    return std::ranges::all_of(mailboxes, [](const auto& entry) {
      return entry.second.waiting.empty() && entry.second.handled == entry.second.sent;
    });
  }
  bool owns(const std::string& key, std::uint64_t token) const {
    const auto& grant = truth.partitions[key_hash(key) % options.partitions];
    return grant.owner != 0 && grant.token == token;
  }
};

}  // namespace troupe::groups::routing::model
