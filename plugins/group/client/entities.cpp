#include <troupe/patterns/entities.hpp>

#include <algorithm>
#include <chrono>
#include <exception>
#include <memory>
#include <stdexcept>
#include <unordered_map>
#include <utility>
#include <vector>

#include <caf/actor_system.hpp>
#include <caf/send.hpp>

#include <troupe/adapter/exception_text.hpp>
#include <troupe/base/text.hpp>

#include "../core/key_hash.hpp"
#include "failures.hpp"
#include "mailbox_probe.hpp"
#include "receiving_member.hpp"

namespace troupe::groups {
namespace {

using routing::failure;
using routing::request_id;
using entity_factory = std::function<caf::actor(const entity&)>;

constexpr std::uint32_t max_partitions = 4096;
/// The pause after a failed `take_alarms`.
constexpr milliseconds alarm_pause{1'000};
/// Many keys can fail alike, so the log names one of them in this time.
constexpr milliseconds wake_warning_period{60'000};
/// No deadline within this time overflows.
constexpr milliseconds max_period = std::chrono::years{100};

routing::actor_ref ref_of(const caf::actor_addr& address) {
  return caf::actor_cast<caf::actor_control_block*>(address);
}

caf::actor handle_of(routing::actor_ref actor) {
  return caf::actor_cast<caf::actor>(
      caf::strong_actor_ptr{static_cast<caf::actor_control_block*>(actor)});
}

/// A member's actor. This part holds the requests and the saves, and spawns the entities.
class entity_supervisor final : public receiving_member {
public:
  /// Without `spawn_entity`, the member hosts no entities.
  entity_supervisor(caf::actor_config& config, endpoint servers, entities_options options,
                    entity_factory spawn_entity, bool is_stateful)
      : receiving_member(config, std::move(servers), std::move(options), spawn_entity != nullptr,
                         is_stateful),
        spawn_entity_(std::move(spawn_entity)) {}

  void on_exit() override {
    for (auto& [id, pending] : std::exchange(pending_, {})) {
      if (!pending.promise) continue;
      const bool was_sent = pending.where != place::here;
      const auto reason = was_sent ? failure::member_lost : failure::member_stopped;
      const auto error = failure_error(setup(), subject_of(pending), reason, {});
      pending.promise->deliver(to_caf_error(was_sent ? error : fatal_error().value_or(error)));
    }
    while (!saves_.empty())
      finish_save(saves_.begin()->first, "this member has stopped");
    spawn_entity_ = nullptr;  // It may hold a handle that refers to this actor.
    linked_member::on_exit();
  }

private:
  enum class place : std::uint8_t { here, entity, peer };
  /// A plain message has no promise, because CAF 1.1 answers a dropped one with an error.
  using optional_promise = std::optional<caf::response_promise>;
  struct pending_request {
    optional_promise promise;
    caf::actor sender;     ///< Of a plain message.
    caf::message content;  ///< Begins with the key.
    place where = place::here;
    routing::actor_ref receiver = nullptr;  ///< The entity that has got the request.
  };
  struct pending_save {
    optional_promise promise;
    caf::actor_addr sender;  ///< Keeps a later actor from getting the same `actor_ref`.
    save changes;
    std::unique_ptr<save_extras> extras = {};
    std::optional<call_error> error = {};  ///< From the servers.
  };

  optional_promise promise_if_request() {
    if (!current_message_id().is_request()) return std::nullopt;
    return make_response_promise();
  }

  void on_unmatched(caf::message content) override {
    // A promise takes the sender out of the current message, so this comes first.
    const routing::actor_ref sender = current_sender().get();
    if (content.match_elements<adapter::relayed_answer>()) {
      auto& answer = content.get_mutable_as<adapter::relayed_answer>(0);
      on_reply(answer.id, std::move(answer.content));
    } else if (has_key(content)) {
      const auto id = add_request(content);
      core().on_request(id, content.get_as<std::string>(0), sender);
    } else if (const auto forwarded = as_forwarded(content)) {
      on_forwarded(*forwarded);
    } else if (content.match_elements<save>()) {
      on_save(sender, std::move(content.get_mutable_as<save>(0)));
    } else if (content.match_elements<extended_save>()) {
      auto& sent = content.get_mutable_as<extended_save>(0);
      on_save(sender, std::move(sent.changes),
              std::make_unique<save_extras>(std::move(sent.extras)));
    } else if (content.match_elements<passivate>()) {
      on_passivate(sender);
    } else if (content.match_elements<mailbox_probed>()) {
      const auto& probed = content.get_as<mailbox_probed>(0);
      core().on_mailbox_probed(probed.operation, probed.key);
    } else if (!on_link_message(content) && !on_listen_event(content)) {
      refuse_malformed(content);
    }
    after_event();
  }

  // ---------------------------------------------------------------- requests

  static bool has_key(const caf::message& content) {
    return content.size() >= 2 && content.match_element<std::string>(0);
  }

  request_id add_request(const caf::message& content) {
    const auto id = next_id();
    auto promise = promise_if_request();
    auto sender = promise ? caf::actor{} : caf::actor_cast<caf::actor>(current_sender());
    pending_.emplace(id, pending_request{std::move(promise), std::move(sender), content});
    return id;
  }

  void hold_message(request_id id, caf::message content) override {
    pending_.emplace(id, pending_request{{}, {}, std::move(content)});
  }

  void on_forwarded(const forwarded_request& received) {
    if (!has_key(received.content)) return refuse_malformed(received.content);
    const auto id = add_request(received.content);
    core().on_forwarded(id, received.content.get_as<std::string>(0), received.token,
                        received.terms);
  }

  void refuse_malformed(const caf::message& content) {
    // CAF drops all values of a message if it cannot deserialise one of them.
    if (content.empty()) return refuse(promise_if_request(), unreadable_request_error(setup()));
    refuse(promise_if_request(),
           bad_request(formatted(
               "a request to the entities {} must be a key, as a std::string, and further values",
               setup().group)));
  }

  void deliver(request_id id, routing::actor_ref actor) override {
    auto& pending = pending_.at(id);
    pending.where = place::entity;
    pending.receiver = actor;
    relay(handle_of(actor), id, adapter::without_first(pending.content));
  }

  void probe_mailbox(routing::operation_id operation, const std::string& key,
                     routing::actor_ref actor) override {
    send_probe(*this, handle_of(actor), {operation, key});
  }

  void forward(request_id id, routing::member_id owner, std::uint64_t token,
               routing::forward_terms terms) override {
    auto& pending = pending_.at(id);
    pending.where = place::peer;
    send_to_peer(owner, id, token, pending.content, terms);
  }

  void on_reply(request_id id, caf::message answer) {
    const auto error =
        answer.match_elements<caf::error>() ? answer.get_as<caf::error>(0) : caf::error{};
    const auto found = pending_.find(id);
    if (found == pending_.end()) {
      if (!on_link_answer(id, answer)) core().on_late_answer(id, !error);
      return;
    }
    auto& pending = found->second;
    // After a dropped promise, a caller's request ends with its receiver or at its deadline.
    if (pending.where == place::here || (is_dropped_promise(error) && !is_wake(pending))) return;
    const bool is_from_peer = std::exchange(pending.where, place::here) == place::peer;
    if (is_from_peer && is_returned(error)) return core().on_returned(id);
    if (!core().on_answer(id, !error)) return;
    if (is_receiver_failure(error))
      return reject(id, is_from_peer ? failure::member_lost : failure::entity_failed,
                    exception_of(error));
    if (pending.promise)
      pending.promise->deliver(std::move(answer));
    else if (is_message(id) && failed_save_of(pending.receiver) != nullptr)
      on_message_failed(id, "a save has failed: " + to_string(*failed_save_of(pending.receiver)));
    else if (is_message(id))
      on_message_answered(id, error);
    else if (error && is_wake(pending))
      warn_of_wake(pending, to_call_error(error).message, error == caf::sec::unexpected_message);
    else if (error)
      warn(plain_message_error(setup(), to_call_error(error)));
    else if (pending.sender && !answer.empty())
      send(pending.sender, std::move(answer));
    pending_.erase(id);
  }

  void reject(request_id id, failure reason, const std::string& detail) override {
    auto entry = pending_.extract(id);
    auto& pending = entry.mapped();
    if (is_message(id))
      return on_message_failed(id, reason == failure::returned
                                       ? std::string{}
                                       : failure_error(setup(), "it", reason, detail).message);
    if (reason == failure::returned && is_wake(pending)) return;
    if (reason == failure::entity_failed) {
      const auto* const cause = failed_save_of(pending.receiver);
      if (is_wake(pending) && cause != nullptr)
        return warn_of_wake(pending, "a save has failed: " + to_string(*cause));
      if (is_wake(pending))
        return warn_of_wake(pending, detail.empty() ? "the entity has ended" : detail);
      if (cause != nullptr)
        return refuse(std::move(pending.promise),
                      failed_save_error(setup(), subject_of(pending), *cause));
    }
    refuse(std::move(pending.promise),
           failure_error(setup(), subject_of(pending), reason,
                         reason == failure::no_owner ? explain_no_owner(detail) : detail));
  }

  [[nodiscard]] std::string explain_no_owner(const std::string& detail) const {
    if (incarnation() == 0) return join_obstacle();
    return has_host() ? detail : "the group has no host; check its name, or start a host";
  }

  void warn_of_wake(const pending_request& pending, const std::string& cause,
                    bool lacks_handler = false) {
    if (std::exchange(has_warned_of_wake_, true)) return;
    after(wake_warning_period, [this] { has_warned_of_wake_ = false; });
    warn(wake_error(setup(), pending.content.get_as<std::string>(0), cause, lacks_handler));
  }

  /// An error would end the sender of a plain message, so that case is logged instead.
  void refuse(optional_promise&& promise, const call_error& error) {
    if (!promise) return warn(error);
    promise->deliver(to_caf_error(error));
  }

  /// A text for the log omits the key, so that the log does not repeat it for each key.
  static std::string subject_of(const pending_request& pending) {
    if (!pending.promise) return is_wake(pending) ? "a wake" : "a message";
    return "the request for the key " + pending.content.get_as<std::string>(0);
  }

  // ---------------------------------------------------------------- entities

  /// Callers choose the keys, so a failure here must not end the supervisor.
  routing::spawn_outcome spawn_actor(const std::string& key, routing::partition_grant owned,
                                     std::string bytes) override {
    if (is_finishing()) return {.error = "the member is stopping"};
    caf::actor child;
    try {
      child = spawn_entity_({key, owned.partition, owned.token,
                             guard_prefix() + std::to_string(owned.partition), std::move(bytes),
                             caf::actor_cast<caf::actor>(this)});
    } catch (const std::exception& error) {
      return {.error = error.what()};
    }
    if (!child) return {.error = "the function has returned a null handle"};
    const auto actor = caf::actor_cast<caf::actor_control_block*>(child);
    if (!is_entity(actor)) {
      adopt(child);
      adapter::keep_exception_text(child, /*may_print=*/true);
    }
    return {.actor = actor, .answers_probes = answers_probes(child)};
  }

  void stop_actor(routing::actor_ref actor, bool kills) override {
    caf::anon_send_exit(handle_of(actor),
                        kills ? caf::exit_reason::kill : caf::exit_reason::user_shutdown);
  }

  void on_child_end(const caf::actor_addr& child, const caf::error& reason) override {
    linked_member::on_child_end(child, reason);
    failed_saves_.erase(ref_of(child));
  }

  [[nodiscard]] call_error not_an_entity(const std::string& message) const {
    return bad_request(formatted("the sender of a `{}` is no running entity of the group {}; send "
                                 "it from the entity's own actor",
                                 message, setup().group));
  }

  void on_passivate(routing::actor_ref sender) {
    auto promise = promise_if_request();
    if (!is_entity(sender)) return refuse(std::move(promise), not_an_entity("passivate"));
    if (promise) promise->deliver(caf::message{});
    core().on_passivate(sender);
  }

  // ---------------------------------------------------------------- states and alarms

  void on_save(routing::actor_ref sender, save changes,
               std::unique_ptr<save_extras> extras = nullptr) {
    auto promise = promise_if_request();
    if (!is_entity(sender)) return refuse(std::move(promise), not_an_entity("save"));
    if (!setup().durable)
      return refuse(std::move(promise),
                    bad_request(formatted("the group {} keeps no states; set the option `durable`",
                                          setup().group)));
    if (changes.wake_after) changes.wake_after = std::max(*changes.wake_after, milliseconds{0});
    const bool changes_alarm = changes.wake_after || changes.cancel_wake;
    const auto id = next_id();
    saves_.emplace(id, pending_save{std::move(promise), handle_of(sender).address(),
                                    std::move(changes), std::move(extras)});
    core().on_save(id, sender, changes_alarm);
  }

  /// A refusal arrives like an answer of the servers, because the core is not reentrant.
  template <class Request, class Handler>
  void call_unless(std::optional<call_error> refusal, Request request, Handler handler) {
    if (!refusal) return call(std::move(request), std::move(handler));
    after(milliseconds{0}, [handler, error = std::move(*refusal)] {
      handler(call_result<result_for<Request>>{error});
    });
  }

  void load(routing::operation_id operation, const std::string& key, std::uint64_t token) override {
    call_unless(check_size(key_limit, key.size()),
                groups::load_state{setup().group, key, token, setup().mount},
                [this, operation, key](const call_result<load_state_result>& outcome) {
                  core().on_loaded(
                      operation, key,
                      outcome
                          ? routing::stored_state{outcome->version, outcome->alarm, outcome->state}
                          : routing::stored_state{.error = to_string(outcome.error())});
                  after_event();
                });
  }

  void write(routing::operation_id operation, const std::string& key, std::uint64_t token,
             std::uint64_t version, std::optional<request_id> id) override {
    auto* const pending = id ? &saves_.at(*id) : nullptr;
    auto changes = pending != nullptr ? std::move(pending->changes) : save{.cancel_wake = true};
    auto refusal = check_save(changes);
    const auto wake_after = refusal ? std::nullopt : changes.wake_after;
    auto on_end = [this, operation, key, id, wake_after](const auto& outcome) {
      if (!outcome && id) note_failed_save(*id, outcome.error());
      core().on_written(operation, key,
                        outcome ? routing::stored_state{outcome->version, outcome->alarm}
                                : routing::stored_state{.error = to_string(outcome.error())},
                        wake_after);
      if constexpr (requires { outcome->deliveries; }) {
        if (outcome) deliver_messages(outcome->deliveries);
      }
      after_event();
    };
    if (pending == nullptr || !pending->extras)
      return call_unless(std::move(refusal),
                         save_call<groups::save_state>(key, token, version, std::move(changes)),
                         std::move(on_end));
    auto sending = save_call<groups::save_and_send>(key, token, version, std::move(changes));
    sending.handled = pending->extras->handled;
    sending.messages = std::move(pending->extras->messages);
    sending.writes = std::move(pending->extras->writes);
    call_unless(std::move(refusal), std::move(sending), std::move(on_end));
  }

  template <class Request>
  [[nodiscard]] Request save_call(const std::string& key, std::uint64_t token,
                                  std::uint64_t version, save&& changes) const {
    return {.group = setup().group,
            .key = key,
            .token = token,
            .version = version,
            .sets_state = changes.state.has_value(),
            .state = std::move(changes.state).value_or(std::string{}),
            .wake_after = changes.wake_after,
            .ends_alarm = changes.cancel_wake,
            .mount = setup().mount};
  }

  void note_failed_save(request_id id, const call_error& error) {
    const auto found = saves_.find(id);
    if (found == saves_.end()) return;
    found->second.error = error;
    if (const auto sender = ref_of(found->second.sender); is_entity(sender))
      failed_saves_.emplace(sender, error);
  }

  [[nodiscard]] const call_error* failed_save_of(routing::actor_ref actor) const {
    const auto found = failed_saves_.find(actor);
    return found == failed_saves_.end() ? nullptr : &found->second;
  }

  void finish_save(request_id id, const std::string& error) override {
    auto entry = saves_.extract(id);
    auto& pending = entry.mapped();
    if (error.empty()) {
      if (pending.promise) pending.promise->deliver(caf::message{});
    } else if (pending.error) {
      refuse(std::move(pending.promise), *pending.error);
    } else if (const auto* const earlier = failed_save_of(ref_of(pending.sender))) {
      refuse(std::move(pending.promise), failed_save_error(setup(), "a save", *earlier));
    } else {
      refuse(std::move(pending.promise),
             failure_error(setup(), "a save", failure::entity_failed, error));
    }
  }

  void take_alarms(const std::vector<routing::partition_grant>& grants) override {
    groups::take_alarms due{.group = setup().group, .mount = setup().mount};
    for (const auto& owned : grants)
      due.grants.push_back({owned.partition, owned.token});
    call(std::move(due), [this](const call_result<take_alarms_result>& outcome) {
      if (!outcome) {
        warn(outcome.error());
        return core().on_alarms_taken(alarm_pause);
      }
      for (const auto& taken : outcome->alarms) {
        const auto id = next_id();
        pending_.emplace(id, pending_request{{}, {}, caf::make_message(taken.key, wake{})});
        core().on_alarm(id, taken.key, taken.alarm);
      }
      // Without an alarm, the next call waits for a tick.
      const milliseconds min_pause{outcome->alarms.empty() ? 1 : 0};
      core().on_alarms_taken(outcome->next ? std::optional{std::max(*outcome->next, min_pause)}
                                           : std::nullopt);
      after_event();
    });
  }

  static bool is_wake(const pending_request& pending) {
    return pending.content.match_elements<std::string, wake>();
  }

  entity_factory spawn_entity_;
  std::unordered_map<request_id, pending_request> pending_;
  std::unordered_map<request_id, pending_save> saves_;
  /// The error that has stopped an entity, until its actor ends.
  std::unordered_map<routing::actor_ref, call_error> failed_saves_;
  bool has_warned_of_wake_ = false;
};

caf::actor spawn_member(const std::string& function, caf::actor_system& system, endpoint servers,
                        entities_options options, entity_factory spawn_entity,
                        bool is_stateful = false) {
  const auto require = [&](bool holds, const std::string& rule) {
    if (!holds) throw std::invalid_argument{formatted("{}: {}", function, rule)};
  };
  const bool has_address = !options.address.empty() || !spawn_entity;
  require(!options.group.empty() && (options.network || (has_address && options.connect)),
          spawn_entity
              ? "set the options `group`, `address` and `connect`, or `group` and `network`"
              : "set the option `group`, and `network` or `connect`");
  require(options.partitions > 0 && options.partitions <= max_partitions,
          formatted("`partitions` must be between 1 and {}", max_partitions));
  require(options.max_unanswered > 0, "`max_unanswered` must be positive");
  for (auto* timeout : {&options.idle_timeout, &options.request_timeout, &options.stop_timeout}) {
    require(timeout->count() > 0, "each timeout must be positive");
    *timeout = std::min(*timeout, max_period);
  }
  return system.spawn<entity_supervisor>(std::move(servers), std::move(options),
                                         std::move(spawn_entity), is_stateful);
}

}  // namespace

std::uint32_t partition_of(std::string_view key, std::uint32_t partitions) {
  if (partitions == 0) throw std::invalid_argument{"partition_of: `partitions` must be positive"};
  return static_cast<std::uint32_t>(key_hash(key) % partitions);
}

caf::actor spawn_entities(caf::actor_system& system, endpoint servers, entities_options options,
                          std::function<caf::actor(const entity&)> spawn_entity) {
  if (!spawn_entity)
    throw std::invalid_argument{"spawn_entities: pass a function that spawns an entity"};
  return spawn_member("spawn_entities", system, std::move(servers), std::move(options),
                      std::move(spawn_entity));
}

caf::actor spawn_stateful_member(caf::actor_system& system, endpoint servers,
                                 entities_options options, entity_factory spawn_entity) {
  return spawn_member("spawn_entities", system, std::move(servers), std::move(options),
                      std::move(spawn_entity), true);
}

caf::actor spawn_entity_client(caf::actor_system& system, endpoint servers,
                               entities_options options) {
  return spawn_member("spawn_entity_client", system, std::move(servers), std::move(options), {});
}

}  // namespace troupe::groups
