/// Carries out the actions of pending events.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <troupe/sdk/leader_task.hpp>

#include "core/receiver_queue.hpp"
#include "settings.hpp"
#include "webhook.hpp"

namespace triggers {

/// Each rule has a lane, which handles the rule's events in order, so a slow webhook delays no
/// other rule. An action inside Troupe is one transaction with the removal of its event. A webhook
/// is called before that removal, and so may be called again by the next leader. A rule with
/// a named receiver waits for its turn there, and its events and access are then read again.
class dispatcher final : public sdk::leader_task {
public:
  dispatcher(sdk::leader_context& context, shared_settings options, const std::string& mount);
  /// Only KJ's types could throw.
  ~dispatcher() noexcept override {}  // NOLINT(modernize-use-equals-default)

  void changed(const sdk::recipe_change& change) override;

  struct outgoing_event {
    std::string rule, id, json;
  };
  /// What a lane's transaction has found.
  struct step {
    bool rule_exists = false;
    std::string event_id;  ///< Of the first event whose action was begun; empty if none was.
    std::string webhook;   ///< Set if a webhook is to be called.
    std::vector<outgoing_event> events;  ///< For the webhook.
    bool is_retry = false;               ///< The first event has failed before.
    bool is_named = false;               ///< `webhook` is a receiver's name, and not a URL.
    bool is_destination_full = false;    ///< It has refused an event that it could take later.
    bool shows_wait = false;             ///< The rule's last error says so already.
    troupe::milliseconds retry_in{0};
  };

private:
  struct lane {
    bool busy = false;         ///< A transaction or a webhook is in flight.
    bool again = false;        ///< The rule or its events have changed meanwhile.
    bool posts_alone = false;  ///< A summary has failed, perhaps because of its first event.
    std::size_t batch = 1;
    troupe::milliseconds destination_pause{0};  ///< Grows while the destination is full.
    sdk::timer retry;
    kj::Promise<void> call = nullptr;
  };

  struct outbox {
    receiver_queue queue;
    sdk::timer pause;
    std::set<std::string> refused_rules;  ///< Their records hold the current pause too.
  };
  using ids_by_rule = std::map<std::string, std::vector<std::string>>;

  /// Starts the lanes of the rules, and of the announcing rules whose names follow `after`.
  void find_rules(const std::string& after);
  void start(const std::string& name);
  void stepped(const std::string& name, const step& found, troupe::error_code error,
               const std::string& why);
  /// Tries again later, and stores the reason once for each wait.
  void wait_for_destination(const std::string& name, const step& found, const std::string& reason);
  /// Queues an announcing rule instead, if too many of those are calling their webhooks.
  void call_webhook(const std::string& name, const step& found);
  void start_queued();
  void wait_for_receiver(const std::string& name, const step& found);
  /// Begins all requests that the receiver's queue allows now.
  void serve_receiver(const std::string& receiver);
  /// Ends the pause after a 429, for all rules of the receiver.
  void resume_receiver(const std::string& receiver);
  void collect(const std::string& receiver, const std::vector<std::string>& names);
  /// Posts the events that fit one request, and restarts the lanes that have no part in it.
  void call_receiver(const std::string& receiver, const std::vector<std::string>& names,
                     const std::vector<outgoing_event>& events);
  void receiver_answered(const std::string& receiver, const ids_by_rule& sent,
                         const action_outcome& result);
  /// A failure is charged to the first event.
  void record(const std::string& name, const std::vector<std::string>& ids,
              const action_outcome& result, bool costs_attempt = true);
  /// Ends the transaction or the call of a busy lane.
  void release(const std::string& name);
  void restart(const std::string& name);
  void start_later(const std::string& name, troupe::milliseconds delay);

  sdk::leader_context& context_;
  const shared_settings options_;
  const std::string rules_prefix_, announcements_prefix_, events_prefix_;
  webhook_client webhooks_;
  std::map<std::string, lane> lanes_;
  std::map<std::string, outbox> outboxes_;  ///< By the receiver's name.
  std::size_t announcing_calls_ = 0;  ///< The webhooks of announcing rules that are in flight.
  std::deque<std::string> queued_;    ///< Busy lanes that wait for one of those to end.
  sdk::timer finding_;
  const std::shared_ptr<resume_signal::listener> on_resume_;
};

}  // namespace triggers
