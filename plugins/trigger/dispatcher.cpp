#include "dispatcher.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <troupe/base/check.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/log.hpp>

#include "announcements.hpp"
#include "ownership.hpp"
#include "pacing.hpp"
#include "rule.hpp"

namespace triggers {

namespace private_znodes = troupe::private_znodes;

namespace {

using troupe::error_code;
using troupe::milliseconds;

constexpr std::size_t max_actions_at_once = 32;
/// Every job can have an announcing rule, and each call of a webhook takes a socket.
constexpr std::size_t max_announcing_calls = 100;
constexpr std::size_t max_error_bytes = 500;
constexpr std::int64_t max_retry_delay_ms = 5 * minute_ms;
constexpr milliseconds busy_pause{200}, owner_pause{10'000}, max_destination_pause{5'000};
/// Begins the last error of a rule whose destination is full or quarantined.
constexpr std::string_view waits_for_destination = "waiting for the destination: ";

void complete(sdk::txn& txn, const settings& options, rule& of, const sdk::znode& event) {
  count_action(txn, of);
  txn.remove(event);
  txn.count(options.done);
  ++of.done;
  of.attempts = 0;
  of.retry_at_ms = 0;
  of.last_error.clear();
}

void fail(sdk::txn& txn, const settings& options, rule& of, const sdk::znode& event,
          const action_outcome& failure) {
  of.last_error = failure.error.substr(0, max_error_bytes);
  txn.count(options.failed);
  const auto doublings = std::min<std::uint32_t>(of.attempts++, 20);
  const auto back_off_ms = std::min(options.retry_delay.count() << doublings, max_retry_delay_ms);
  of.retry_at_ms = txn.elapsed().ms + std::max(back_off_ms, failure.retry_after.count());
  // With too many dead letters the event stays pending, so that it is not lost.
  const bool gives_up = of.max_attempts != 0 && of.attempts >= of.max_attempts &&
                        txn.child_count(dead_letters(txn, of)) < options.max_pending;
  if (of.attempts == 1 || gives_up) {
    txn.after_commit([gives_up, name = of.name, id = event.name(), reason = of.last_error] {
      sdk::log::warning(
          gives_up ? "trigger_dead_letter" : "trigger_action_failed",
          {{"rule", name},
           {"event_id", id},
           {"reason", reason},
           {"do", "check the rule's target; `troupe trigger redrive` retries dead letters"}});
    });
  }
  if (!gives_up) return;
  txn.put(dead_letters(txn, of) / event.name(),
          std::string{txn.find(event).value().data.view()} + "\n" + of.last_error);
  txn.remove(event);
  txn.count(options.dead);
  of.attempts = 0;
  // The receiver's pause also holds for the next event.
  of.retry_at_ms =
      failure.retry_after.count() == 0 ? 0 : txn.elapsed().ms + failure.retry_after.count();
}

/// For a refusal that costs no attempt. The stored pause also holds for the next leader.
void postpone(sdk::txn& txn, const settings& options, rule& of, const action_outcome& refusal) {
  of.last_error = refusal.error.substr(0, max_error_bytes);
  of.retry_at_ms = txn.elapsed().ms + refusal.retry_after.count();
  txn.count(options.failed);
}

void end_stored_pause(sdk::txn& txn, const std::string& name) {
  auto waiting = find_rule(txn, name);
  if (!waiting || waiting->retry_at_ms == 0) return;
  waiting->retry_at_ms = 0;
  save_rule(txn, *waiting);
}

/// Takes the first of `ids`, and for a chat's summary those after it that the owner may read.
void read_outgoing(sdk::txn& txn, const settings& options, const rule& of,
                   const std::vector<std::string>& ids, dispatcher::step& found) {
  found.is_named = of.kind == action::receiver;
  found.is_retry = of.attempts > 0;
  found.webhook = of.target;
  for (const auto& id : ids) {
    const auto event = txn.find(pending_events(txn, of) / id).value().data;
    if (!found.events.empty() && !event_objection(txn, of, event.view()).empty()) return;
    found.events.push_back({of.name, id, std::string{event.view()}});
    if (!found.is_named || found.is_retry || options.format_of(of.target) == body_format::json)
      return;
  }
}

/// One error code stands for a full destination and for an event that is too large. Only the latter
/// also fails the destination's check.
void send_event(sdk::txn& txn, troupe::recipe_message message, dispatcher::step& found) {
  try {
    txn.send(message);
  } catch (const troupe::decision_refused& refusal) {
    if (refusal.error() != error_code::limit_exceeded) throw;
    message.check_only = true;
    txn.send(message);
    found.is_destination_full = true;
    throw;
  }
}

/// Fills `found` as it goes, so that a refusal can be charged to its event.
void act(sdk::txn& txn, const settings& options, const std::string& name, std::size_t batch,
         dispatcher::step& found) {
  found = {};
  auto acting = find_rule(txn, name);
  found.rule_exists = acting && !remove_if_drained(txn, options, *acting);
  if (!found.rule_exists || !acting->paused.empty()) return;
  auto objection = owner_objection(txn, options, *acting);
  // The events wait without a stored pause, so that defining the job again needs no `resume`.
  if (acting->announces && !objection.empty()) {
    found.retry_in = owner_pause;
    return;
  }
  const auto pending = pending_events(txn, *acting);
  if (txn.child_count(pending) == 0) return;
  if (acting->retry_at_ms > txn.elapsed().ms) {
    found.retry_in = milliseconds{std::min(acting->retry_at_ms - txn.elapsed().ms, minute_ms)};
    return;
  }
  const auto minute = acting->minute_start_ms;
  const auto allowed = allowance(txn, options, *acting);
  found.retry_in = pacing_delay(txn, *acting);
  if (found.retry_in.count() > 0) return;
  found.shows_wait = acting->last_error.starts_with(waits_for_destination);
  const auto ids = txn.children(pending, std::min(batch, allowed));
  for (const auto& id : ids) {
    const auto event = txn.find(pending / id).value().data;
    if (objection.empty()) objection = event_objection(txn, *acting, event.view());
    if (!objection.empty()) {
      // A dead letter raises a finding, and defining the job again needs no `resume`.
      if (acting->announces)
        fail(txn, options, *acting, pending / id, {objection});
      else
        pause_for(txn, *acting, objection);
      break;
    }
    if (found.event_id.empty()) found.event_id = id;
    if (is_posted(acting->kind)) {
      read_outgoing(txn, options, *acting, ids, found);
      if (acting->minute_start_ms == minute) return;
      break;
    }
    auto message = acting->message(options);
    message.id = id;
    message.data = event.view();
    send_event(txn, message, found);
    complete(txn, options, *acting, pending / id);
  }
  save_rule(txn, *acting);
}

/// `batches` has the rules, each with its maximum number of events.
std::vector<dispatcher::outgoing_event>
events_for(sdk::txn& txn, const settings& options, const std::string& receiver,
           const std::vector<std::pair<std::string, std::size_t>>& batches) {
  std::vector<dispatcher::outgoing_event> events;
  for (const auto& [name, batch] : batches) {
    const auto current = find_rule(txn, name);
    if (!current || current->kind != action::receiver || current->target != receiver) continue;
    dispatcher::step found;
    act(txn, options, name, batch, found);
    events.insert(events.end(), found.events.begin(), found.events.end());
  }
  return events;
}

}  // namespace

dispatcher::dispatcher(sdk::leader_context& context, shared_settings options,
                       const std::string& mount)
    : context_(context), options_(std::move(options)),
      rules_prefix_(private_znodes::data_child(mount, "rules") + "/"),
      announcements_prefix_(private_znodes::data_child(mount, "announcements") + "/"),
      events_prefix_(private_znodes::data_child(mount, "events") + "/"),
      webhooks_(context, *options_),
      on_resume_(std::make_shared<resume_signal::listener>(
          [this](const std::string& receiver) { resume_receiver(receiver); })) {
  options_->resumed->connect(on_resume_);
  find_rules({});
}

void dispatcher::find_rules(const std::string& after) {
  const auto names = std::make_shared<std::vector<std::string>>();
  context_.decide(
      "find rules",
      [names, after](sdk::txn& txn) {
        names->clear();
        if (after.empty()) *names = txn.children(rules_parent(txn), max_rule_znodes);
        for (auto& name : txn.children(announcements_parent(txn), max_rules, after))
          names->push_back(std::move(name));
      },
      [this, names, after](error_code error, const std::string&) {
        if (error != error_code::ok) {
          finding_ = context_.start_timer(busy_pause, [this, after] { find_rules(after); });
          return;
        }
        if (names->size() >= max_rules) {
          finding_ =
              context_.start_timer(busy_pause, [this, last = names->back()] { find_rules(last); });
        }
        for (const auto& name : *names)
          start(name);
      });
}

void dispatcher::changed(const sdk::recipe_change& change) {
  const auto& path = change.path;
  if (path.starts_with(rules_prefix_)) {
    start(path.substr(rules_prefix_.size()));
  } else if (path.starts_with(announcements_prefix_)) {
    start(path.substr(announcements_prefix_.size()));
  } else if (path.starts_with(events_prefix_) && change.kind == troupe::event_kind::node_created) {
    const auto rest = path.substr(events_prefix_.size());
    start(rest.substr(0, rest.find('/')));
  }
}

void dispatcher::start(const std::string& name) {
  auto& running = lanes_[name];
  running.again = std::exchange(running.busy, true);
  if (running.again) return;
  const auto found = std::make_shared<step>();
  context_.decide(
      "act",
      [options = options_, name, batch = running.batch, found](sdk::txn& txn) {
        act(txn, *options, name, batch, *found);
      },
      [this, name, found](error_code error, const std::string& why) {
        stepped(name, *found, error, why);
      });
}

void dispatcher::stepped(const std::string& name, const step& found, error_code error,
                         const std::string& why) {
  TROUPE_CHECK(lanes_.at(name).busy, "a transaction ends in an idle lane");
  const bool posts = error == error_code::ok && !found.webhook.empty();
  if (posts && !found.is_named) return call_webhook(name, found);
  start_queued();  // This lane may have left the queue for a call that it no longer needs.
  if (posts) return wait_for_receiver(name, found);
  auto& running = lanes_.at(name);
  if (error != error_code::ok) {
    // Only the refusal of a single action shows which event has caused it.
    if (std::exchange(running.batch, 1) > 1) return start_later(name, milliseconds{0});
    if (sdk::is_temporary(error) || found.event_id.empty()) return start_later(name, busy_pause);
    const auto reason = why.empty() ? std::string{to_string(error)} : why;
    // These are no fault of the event, so they use no attempt.
    if (found.is_destination_full || error == error_code::quota_exceeded ||
        error == error_code::not_read_only || error == error_code::quarantined)
      return wait_for_destination(name, found, reason);
    return record(name, {found.event_id}, {reason});
  }
  running.destination_pause = {};
  if (!found.event_id.empty()) running.batch = std::min(2 * running.batch, max_actions_at_once);
  if (running.again || !found.event_id.empty())
    restart(name);
  else if (found.retry_in.count() > 0)
    start_later(name, found.retry_in);
  else if (!found.rule_exists)
    lanes_.erase(name);
  else
    release(name);
}

void dispatcher::wait_for_destination(const std::string& name, const step& found,
                                      const std::string& reason) {
  auto& pause = lanes_.at(name).destination_pause;
  pause = std::clamp(2 * pause, busy_pause, max_destination_pause);
  if (found.shows_wait) return start_later(name, pause);
  context_.decide(
      "note wait",
      [name, reason](sdk::txn& txn) {
        auto waiting = find_rule(txn, name);
        if (!waiting) return;
        waiting->last_error =
            std::string{waits_for_destination} + reason.substr(0, max_error_bytes);
        save_rule(txn, *waiting);
      },
      [this, name, pause](error_code, const std::string&) { start_later(name, pause); });
}

void dispatcher::call_webhook(const std::string& name, const step& found) {
  const bool is_limited = name.starts_with(announcement_prefix);
  if (is_limited && announcing_calls_ >= max_announcing_calls) return queued_.push_back(name);
  if (is_limited) ++announcing_calls_;
  TROUPE_CHECK(found.events.size() == 1, "a webhook gets other than one event");
  lanes_.at(name).call =
      webhooks_.post(found.webhook, found.event_id, found.events.front().json)
          .then([this, name, is_limited, id = found.event_id](const action_outcome& result) {
            TROUPE_CHECK(!is_limited || announcing_calls_ > 0, "a call of a webhook ends twice");
            if (is_limited) --announcing_calls_;
            record(name, {id}, result);
            start_queued();
          })
          .eagerlyEvaluate(nullptr);
}

void dispatcher::start_queued() {
  if (queued_.empty() || announcing_calls_ >= max_announcing_calls) return;
  const auto name = std::move(queued_.front());
  queued_.pop_front();
  restart(name);
}

void dispatcher::wait_for_receiver(const std::string& name, const step& found) {
  const bool can_share = options_->format_of(found.webhook) != body_format::json &&
                         !found.is_retry && !lanes_.at(name).posts_alone;
  outboxes_[found.webhook].queue.add(name, can_share);
  release(name);
  serve_receiver(found.webhook);
  // The change may have given the rule another action.
  if (lanes_.at(name).again) start(name);
}

void dispatcher::serve_receiver(const std::string& receiver) {
  auto& queue = outboxes_.at(receiver).queue;
  auto& pause = outboxes_.at(receiver).pause;
  const auto now_ms = context_.elapsed_now().ms;
  const auto is_idle = [this](const std::string& name) { return !lanes_[name].busy; };
  for (auto names = queue.take(now_ms, is_idle); !names.empty();
       names = queue.take(now_ms, is_idle))
    collect(receiver, names);
  if (const milliseconds delay{queue.pause_ms(now_ms)}; delay.count() > 0)
    pause = context_.start_timer(delay, [this, receiver] { serve_receiver(receiver); });
}

void dispatcher::resume_receiver(const std::string& receiver) {
  const auto found = outboxes_.find(receiver);
  const auto now_ms = context_.elapsed_now().ms;
  if (found == outboxes_.end() || !found->second.queue.is_paused(now_ms)) return;
  found->second.queue.end_pause(now_ms);
  for (const auto& name : std::exchange(found->second.refused_rules, {})) {
    // The change of the record starts the lane. After an error, the rule keeps its own pause.
    context_.decide(
        "end pause", [name](sdk::txn& txn) { end_stored_pause(txn, name); },
        [](error_code, const std::string&) {});
  }
  serve_receiver(receiver);
}

void dispatcher::collect(const std::string& receiver, const std::vector<std::string>& names) {
  const auto share = std::max<std::size_t>(max_actions_at_once / names.size(), 1);
  std::vector<std::pair<std::string, std::size_t>> batches;
  for (const auto& name : names) {
    auto& taken = lanes_.at(name);
    TROUPE_CHECK(!taken.busy, "a rule would have two actions in flight");
    taken.busy = true;
    batches.emplace_back(name, taken.posts_alone ? 1 : share);
  }
  const auto events = std::make_shared<std::vector<outgoing_event>>();
  context_.decide(
      "collect events",
      [options = options_, receiver, batches, events](sdk::txn& txn) {
        *events = events_for(txn, *options, receiver, batches);
      },
      [this, receiver, names, events](error_code error, const std::string&) {
        if (error == error_code::ok && !events->empty())
          return call_receiver(receiver, names, *events);
        outboxes_.at(receiver).queue.finish(false);
        for (const auto& name : names)
          start_later(name, busy_pause);
        serve_receiver(receiver);
      });
}

void dispatcher::call_receiver(const std::string& receiver, const std::vector<std::string>& names,
                               const std::vector<outgoing_event>& events) {
  std::vector<std::string> texts;
  texts.reserve(events.size());
  for (const auto& event : events)
    texts.push_back(event.json);
  const auto summary = summarize(options_->format_of(receiver), texts);
  ids_by_rule sent;
  std::string id;
  for (std::size_t i = 0; i < summary.events; ++i) {
    sent[events[i].rule].push_back(events[i].id);
    id = i == 0 ? events[i].id : sdk::hashed_name(id + events[i].id);
  }
  lanes_.at(events.front().rule).call =
      webhooks_.post_to_receiver(receiver, id, summary.body)
          .then([this, receiver, sent](const action_outcome& result) {
            receiver_answered(receiver, sent, result);
          })
          .eagerlyEvaluate(nullptr);
  for (const auto& name : names)
    if (!sent.contains(name)) restart(name);
}

void dispatcher::receiver_answered(const std::string& receiver, const ids_by_rule& sent,
                                   const action_outcome& result) {
  auto& queue = outboxes_.at(receiver).queue;
  auto& refused_rules = outboxes_.at(receiver).refused_rules;
  if (!queue.is_paused(context_.elapsed_now().ms)) refused_rules.clear();
  const bool is_summary = sent.size() > 1 || sent.begin()->second.size() > 1;
  // Only the failure of a single event shows which one has caused it.
  bool costs_attempt = !is_summary;
  if (result.is_rate_limited)
    costs_attempt = queue.finish_limited(context_.elapsed_now().ms, result.retry_after.count());
  else
    queue.finish(result.error.empty());
  for (const auto& [name, ids] : sent) {
    if (result.is_rate_limited)
      refused_rules.insert(name);
    else
      lanes_.at(name).posts_alone = is_summary && !result.error.empty();
    record(name, ids, result, costs_attempt);
  }
  serve_receiver(receiver);
}

void dispatcher::record(const std::string& name, const std::vector<std::string>& ids,
                        const action_outcome& result, bool costs_attempt) {
  TROUPE_CHECK(lanes_.at(name).busy, "an action ends in an idle lane");
  TROUPE_CHECK(!ids.empty() && std::ranges::is_sorted(ids), "a rule's events are out of order");
  context_.decide(
      "record action",
      [options = options_, name, ids, result, costs_attempt](sdk::txn& txn) {
        auto acted = find_rule(txn, name);
        if (!acted) return;
        const auto pending = pending_events(txn, *acted);
        if (!txn.find(pending / ids.front())) return;
        if (result.error.empty()) {
          for (const auto& id : ids)
            complete(txn, *options, *acted, pending / id);
        } else if (costs_attempt) {
          fail(txn, *options, *acted, pending / ids.front(), result);
        } else {
          postpone(txn, *options, *acted, result);
        }
        save_rule(txn, *acted);
      },
      [this, name](error_code outcome, const std::string&) {
        // While nothing can be written, the webhook is called again at the pace of a failure.
        if (outcome != error_code::ok) return start_later(name, options_->retry_delay);
        restart(name);
      });
}

void dispatcher::release(const std::string& name) {
  auto& ended = lanes_.at(name);
  TROUPE_CHECK(ended.busy, "a lane's action ends twice");
  ended.busy = false;
}

void dispatcher::restart(const std::string& name) {
  release(name);
  start(name);
}

void dispatcher::start_later(const std::string& name, milliseconds delay) {
  release(name);
  lanes_.at(name).retry = context_.start_timer(delay, [this, name] { start(name); });
}

}  // namespace triggers
