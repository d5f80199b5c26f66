/// Members' pure cores, with a model of the group recipe, the network and the actors. The model
/// checks each output of a core, and injects faults.
#pragma once

#include "test/recipes/patterns/entity_model_world.hpp"

namespace troupe::groups::routing::model {

struct process final : effects {
  struct pending {
    call* source = nullptr;  ///< Null for a wake or a message.
    process* origin = nullptr;
    request_id origin_id = 0;
    std::uint64_t alarm = 0, message = 0;
    std::string key = {};  ///< Of a message.
  };
  struct pending_save {
    actor* owner = nullptr;
    std::uint64_t value = 0;
    std::optional<duration> wake_after;
    std::function<void(bool)> on_end;
    std::uint64_t handled = 0;
    std::string receiver = {};  ///< Of the message that it sends.
  };

  process(world& shared, std::size_t number)
      : all(shared), index(number), clock_offset(all.up_to(duration{1'000'000})) {}

  [[nodiscard]] duration clock() const { return all.now + clock_offset; }
  /// Messages between two processes keep their order.
  void send(process& target, std::function<void()> message) {
    auto& wire = target.wires[index];
    wire.first = this;
    wire.second.push_back(std::move(message));
  }
  /// Runs `effect` at the servers, and `answer` here if the session still exists.
  template <class Effect, class Answer>
  void ask_servers(Effect effect, Answer answer) {
    to_servers.emplace_back([=, this, session = sessions] {
      from_servers.emplace_back([=, this, result = effect()] {
        if (session == sessions) answer(result);
      });
    });
  }

  // ---------------------------------------------------------------- requests

  void submit(std::vector<std::string> keys, actor* sender, std::function<void()> on_end = {}) {
    auto& added = all.calls.emplace_back(
        call{std::move(keys), all.now + all.options.request_timeout,
             sender == nullptr && stopping_since.has_value(), std::move(on_end)});
    requests[++last_id] = {&added};
    core.on_request(last_id, added.keys.front(), sender);
  }

  /// Ends a request here, and passes its outcome on.
  void finish(request_id id, std::optional<failure> error) {
    expect(requests.contains(id), "a request ends twice");
    const auto ended = requests.extract(id).mapped();
    if (ended.message != 0) messages.end(ended.key, ended.message);
    if (ended.source == nullptr) return;
    if (ended.origin != nullptr)
      return send(*ended.origin, [=] { ended.origin->take_answer(ended.origin_id, error); });
    expect(error != failure::returned, "a caller sees a returned request");
    ended.source->is_over = true;
    ended.source->error = error;
    if (ended.source->on_end) ended.source->on_end();
  }

  /// Returns true if the answer is passed on.
  bool take_answer(request_id id, std::optional<failure> error) {
    if (!requests.contains(id)) {
      core.on_late_answer(id, !error);
    } else if (error == failure::returned) {
      core.on_returned(id);
    } else if (core.on_answer(id, !error)) {
      finish(id, error);
      return true;
    }
    return false;
  }

  void reject(request_id id, failure reason, const std::string&) override {
    all.failures.insert(reason);
    finish(id, reason);
  }

  void forward(request_id id, member_id owner, std::uint64_t token, forward_terms terms) override {
    auto* const source = requests.at(id).source;
    expect(requests.at(id).origin == nullptr, "a request is forwarded twice");
    expect(std::exchange(source->token, token) < token, "a request circles");
    auto& target = *all.members.at(owner);
    send(target, [=, this, &target] {
      target.requests[++target.last_id] = {source, this, id};
      target.core.on_forwarded(target.last_id, source->keys.front(), token, terms);
    });
  }

  void connect(member_id peer, const std::string&) override {
    local.emplace_back([this, peer] {
      auto& target = *all.members.at(peer);
      if (target.is_dead || all.fault(5)) return core.on_connect_failed(peer, "refused");
      target.callers[index] = this;
      if (core.on_connected(peer)) connected.insert(peer);
    });
  }

  void probe(member_id peer) override {
    auto& target = *all.members.at(peer);
    send(target, [=, this, &target, number = ++probes[peer]] {
      target.send(*this, [=, this, reading = target.clock()] {
        if (probes[peer] == number) core.on_probe_answer(peer, reading);
      });
    });
  }

  void disconnect(member_id peer) {
    ++probes[peer];
    if (connected.erase(peer) > 0) core.on_disconnected(peer);
  }

  // ---------------------------------------------------------------- actors

  spawn_outcome spawn_actor(const std::string& key, partition_grant grant,
                            std::string state) override {
    if (all.fault(50)) return {};
    for (const auto& [id, member] : all.members)
      for (const auto* other : member->actors)
        expect(other->key != key || other->grant.token != grant.token,
               "a key has two live actors under one token");
    auto& added =
        all.actors.emplace_back(actor{key, grant, state.empty() ? 0 : std::stoull(state)});
    if (const auto& saved = all.acknowledged[key]; !saved.empty() && all.owns(key, grant.token))
      expect(added.value >= *saved.rbegin(), "an actor starts without an acknowledged save");
    return {actors.emplace_back(&added)};
  }

  void stop_actor(actor_ref target, bool kills) override {
    auto& stopped = *static_cast<actor*>(target);
    stopped.must_stop = true;
    if (kills) stopped.is_killed = true;
    if (!all.fault(8)) stopped.mailbox.emplace_back([&stopped] { stopped.is_killed = true; });
  }

  void deliver(request_id id, actor_ref target) override {
    auto& receiver = *static_cast<actor*>(target);
    const auto handed = requests.at(id);
    const auto& options = all.options;
    expect(!receiver.must_stop, "a request follows the exit message");
    expect(++receiver.unanswered <= options.max_unanswered + options.max_per_key(),
           "a mailbox exceeds its bound");
    const auto answer = [this, id, &receiver, alarm = handed.alarm](bool is_success) {
      if (all.fault(60)) return;
      --receiver.unanswered;
      if (alarm != 0) receiver.has_wake = false;
      if (alarm != 0 && is_success) receiver.answered_alarm = alarm;
      const bool is_unsaved = is_success && receiver.has_failed_save;
      const auto error = is_success ? std::nullopt : std::optional{failure::entity_failed};
      expect(!take_answer(id, error) || !is_unsaved, "an answer shows a state that is not saved");
    };
    if (handed.message != 0) {
      receiver.mailbox.emplace_back([this, answer, &receiver, message = handed.message] {
        if (message <= receiver.last_message) return answer(true);
        save(receiver, answer, receiver.last_message = message);
      });
      return;
    }
    if (handed.source == nullptr) return deliver_wake(receiver, handed.alarm, answer);
    auto& source = *handed.source;
    expect(receiver.key == source.keys.front(), "a request reaches another key");
    expect(!std::exchange(source.is_delivered, true), "a request is delivered twice");
    expect(all.now < source.deadline, "an expired request is handed over");
    receiver.mailbox.emplace_back([=, this, &receiver, &source] {
      const auto commit = [=, this, &receiver] {
        const auto limit = all.has_faults ? options.request_timeout / 2 : duration{100};
        all.call_service(receiver, limit, [=, this, &receiver] { save(receiver, answer); });
      };
      if (all.chance(15)) passivate(receiver);
      if (source.keys.size() == 1) return all.chance(4) ? answer(true) : commit();
      const auto on_end = receiver.expect_answer(all.awaits, [commit](bool) { commit(); });
      submit({source.keys.begin() + 1, source.keys.end()}, &receiver, [this, on_end, &receiver] {
        receiver.has_unseen_answer |= !all.awaits;
        on_end(true);
      });
    });
  }

  void probe_mailbox(operation_id operation, const std::string& key, actor_ref target) override {
    auto& receiver = *static_cast<actor*>(target);
    receiver.has_unseen_answer = false;
    receiver.mailbox.emplace_back([=, this] { core.on_mailbox_probed(operation, key); });
  }

  void passivate(actor& sender) {
    if (core.is_entity(&sender)) core.on_passivate(&sender);
  }

  void deliver_wake(actor& receiver, std::uint64_t alarm, const std::function<void(bool)>& answer) {
    const auto check_alarm = [this, alarm, &receiver] {
      const auto& stored = all.records[receiver.key];
      expect(receiver.alarm_saves == 0 && (stored.alarm == alarm || stored.writer != &receiver),
             "an entity is woken early, by an alarm that it has replaced");
    };
    check_alarm();
    expect(!std::exchange(receiver.has_wake, true), "an actor has two wakes at a time");
    expect(receiver.answered_alarm != alarm, "an answered wake repeats");
    receiver.mailbox.emplace_back([=, this, &receiver, is_racing = receiver.has_unseen_answer] {
      if (!is_racing) check_alarm();
      all.handled_alarms.insert(alarm);
      const auto limit = all.has_faults ? all.options.request_timeout * 3 : duration{100};
      all.call_service(receiver, limit, [=, this, &receiver] {
        if (all.chance(2)) return answer(true);
        save(receiver, answer);
      });
    });
  }

  void run_actors() {
    for (auto* const running : std::vector{actors}) {
      if (all.fault(900)) running->stuck_until = all.now + all.up_to(all.options.stop_timeout * 5);
      if (all.now < running->stuck_until || all.chance(3)) continue;
      if (all.fault(400) || (running->is_killed && !running->is_awaiting)) {
        std::erase(actors, running);
        core.on_actor_end(running, {});
      } else {
        run_one(running->is_awaiting ? running->awaited : running->mailbox);
      }
    }
  }

  // ---------------------------------------------------------------- states and alarms

  /// Saves the actor's next value, and sometimes an alarm or a message.
  void save(actor& owner, const std::function<void(bool)>& then, std::uint64_t handled = 0) {
    if (!all.options.is_durable || !core.is_entity(&owner)) return then(true);
    std::optional<duration> wake_after;
    if (all.sets_alarms && all.chance(4)) wake_after = all.up_to(duration{2'500});
    if (wake_after) ++owner.alarm_saves;
    const auto on_end =
        owner.expect_answer(all.awaits && all.chance(2), [=, this, &owner](bool ok) {
          if (ok && all.chance(8)) return save(owner, then);
          then(ok);
        });
    saves[++last_id] = {&owner, ++owner.value, wake_after, on_end, handled};
    if (all.has_messages && all.sets_alarms && all.chance(3))
      saves[last_id].receiver = "key" + std::to_string(all.random() % 10);
    core.on_save(last_id, &owner, wake_after.has_value());
  }

  void finish_save(request_id id, const std::string& error) override {
    expect(saves.contains(id), "a save ends twice");
    const auto ended = saves.extract(id).mapped();
    expect(error.empty() || all.has_faults || !all.sets_alarms, "a save fails without a fault");
    if (error.empty())
      expect(all.acknowledged[ended.owner->key].insert(ended.value).second,
             "an acknowledged save is lost");
    if (ended.wake_after) --ended.owner->alarm_saves;
    if (!error.empty()) ended.owner->has_failed_save = true;
    ended.on_end(error.empty());
  }

  void load(operation_id operation, const std::string& key, std::uint64_t token) override {
    if (all.fault(60)) return;
    ask_servers(
        [=, this] {
          if (!all.owns(key, token) || all.fault(30)) return stored_state{.error = "refused"};
          const auto& stored = all.records[key];
          return stored_state{stored.version, stored.alarm, std::to_string(stored.value)};
        },
        [=, this](const stored_state& loaded) { core.on_loaded(operation, key, loaded); });
  }

  void write(operation_id operation, const std::string& key, std::uint64_t token,
             std::uint64_t version, std::optional<request_id> id) override {
    const auto changes = id ? saves.at(*id) : pending_save{};
    const auto apply = [=, &shared = all] {
      auto& stored = shared.records[key];
      const bool is_valid = shared.owns(key, token) && stored.version == version &&
                            (changes.handled == 0 || changes.handled == shared.next_message(key));
      if (is_valid && changes.handled != 0) shared.remove_message(key, changes.handled);
      shared.post_message(changes.receiver, is_valid);
      if (!is_valid) return stored_state{.error = "refused"};
      stored.version = ++shared.zxid;
      stored.writer = changes.owner;
      if (id)
        stored.value = changes.value;
      else
        expect(shared.handled_alarms.contains(std::exchange(stored.alarm, 0)), "an alarm is lost");
      if (changes.wake_after) {
        stored.alarm = stored.version;
        stored.due = shared.now + *changes.wake_after;
      }
      return stored_state{stored.version, stored.alarm};
    };
    ask_servers(
        [=, this] {
          if (!all.fault(30)) return apply();
          late_writes.emplace_back(apply);
          return stored_state{.error = "the outcome is unknown"};
        },
        [=, this](const stored_state& written) {
          core.on_written(operation, key, written, changes.wake_after);
        });
  }

  void take_alarms(const std::vector<partition_grant>& grants) override {
    struct page {
      std::vector<std::pair<std::string, std::uint64_t>> alarms;
      std::optional<duration> pause;
    };
    ask_servers(
        [=, this] {
          page taken;
          for (auto& [key, stored] : all.records) {
            const auto& asked = grants;
            const auto number = key_hash(key) % all.options.partitions;
            const auto grant = std::ranges::find(asked, number, &partition_grant::partition);
            if (stored.alarm == 0 || grant == asked.end() || !all.owns(key, grant->token)) continue;
            if (stored.due <= all.now) {
              taken.alarms.emplace_back(key, stored.alarm);
              stored.due = all.now + duration{300};
            }
            taken.pause = std::min(taken.pause.value_or(duration::max()), stored.due - all.now);
          }
          return taken;
        },
        [this](const page& taken) {
          for (const auto& [key, alarm] : taken.alarms) {
            requests[++last_id] = {.alarm = alarm};
            core.on_alarm(last_id, key, alarm);
          }
          core.on_alarms_taken(taken.pause);
        });
  }

  void take_messages() {
    using page = std::vector<std::pair<std::string, std::uint64_t>>;
    ask_servers(
        [this, grants = core.served_grants()] {
          page taken;
          for (const auto& [key, box] : all.mailboxes)
            for (const auto& grant : grants)
              if (all.owns(key, grant.token)) taken.emplace_back(key, all.take_message(key));
          return taken;
        },
        [this](const page& taken) {
          for (const auto& [key, message] : taken) {
            if (message == 0 || !messages.begin(key, message)) continue;
            requests[++last_id] = {.message = message, .key = key};
            core.on_message(last_id, key);
          }
        });
  }

  // ---------------------------------------------------------------- the group

  void release_partition(partition_grant released) override {
    for (const auto* running : actors)
      expect(running->grant.partition != released.partition || running->is_killed,
             "a partition is released before its actors have ended");
    seen_revoked.erase(released.partition);
    released_tokens.insert(released.token);
    to_servers.emplace_back([&grant = all.truth.partitions[released.partition], released] {
      if (grant.token == released.token) grant = {};
    });
  }

  void apply(const group_state& seen) {
    for (std::uint32_t number = 0; number < seen.partitions.size(); ++number) {
      const auto& grant = seen.partitions[number];
      if (grant.owner != self || !grant.is_revoked || released_tokens.contains(grant.token))
        seen_revoked.erase(number);
      else
        seen_revoked.try_emplace(number, all.now);
    }
    core.on_group(seen);
  }

  /// Takes the answer to the last call to the group, which may be stale, and makes the next call.
  void follow_group() {
    if (next_view) apply(*std::exchange(next_view, {}));
    if (all.truth.addresses.contains(self)) {
      next_view.emplace(all.truth).self = self;
      for (const auto& [member, address] : all.truth.addresses)
        if (member != self && !all.leaving.contains(member)) next_view->has_successor = true;
      return;
    }
    if (std::exchange(self, 0) != 0) ++sessions;
    seen_revoked.clear();
    core.on_membership_lost();
    if (stopping_since || !all.chance(3)) return;
    self = ++all.zxid;
    all.truth.addresses[self] = "address";
    all.members[self] = this;
  }

  void begin_stop() {
    if (stopping_since) return;
    stopping_since = all.now;
    core.stop();
    if (all.fault(4)) return core.stop_alone();
    if (!all.fault(4)) to_servers.emplace_back([this, id = self] { all.leaving.insert(id); });
  }

  void say_farewell(process& caller, int rounds) {
    send(caller, [=, this, &caller, id = self] {
      caller.core.on_farewell(id);
      caller.send(*this, [=, this, &caller] {
        if (rounds > 1) return say_farewell(caller, rounds - 1);
        callers.erase(caller.index);
      });
    });
  }

  void leave_if_drained() {
    if (!stopping_since || (!farewell_end && !core.is_drained())) return;
    if (!farewell_end) {
      farewell_end = all.now + duration{1'000};
      core.stop_alone();
      for (const auto& [number, caller] : callers)
        say_farewell(*caller, 2);
    }
    if (!callers.empty() && all.now < *farewell_end) return;
    all.truth.addresses.erase(self);
    is_dead = true;
  }

  void tick() {
    if (core.needs_ticks()) core.on_tick();
    if (all.has_messages) take_messages();
    const auto is_overdue = [&](duration since) {
      return all.now - since >= all.options.stop_timeout;
    };
    const char* const violation = "a partition stays beyond stop_timeout";
    if (stopping_since) return expect(!is_overdue(*stopping_since) || core.is_drained(), violation);
    for (const auto& [number, since] : seen_revoked)
      expect(!is_overdue(since), violation);
  }

  void inject_faults() {
    const auto outage = all.options.request_timeout * 2;
    if (all.fault(900)) all.truth.addresses.erase(self);
    if (all.fault(1500)) paused_until = all.now + all.up_to(outage);
    if (all.fault(900)) cut_until = all.now + all.up_to(outage);
    if (all.is_slow && all.fault(400)) stalled_until = all.now + all.up_to(outage / 2);
    if (all.fault(300) && !connected.empty()) disconnect(*connected.begin());
    // The host vanishes. No peer learns of it before its session expires.
    if (all.fault(2500)) is_dead = true;
  }

  void step() {
    core.set_time(clock());
    inject_faults();
    if (is_dead || all.now < paused_until) return;
    run_actors();
    for (auto& [number, wire] : wires)
      while (all.now >= std::max(cut_until, wire.first->cut_until) && !wire.second.empty() &&
             !wire.first->is_dead && !all.chance(3))
        run_one(wire.second);
    for (auto* const events : {&local, &to_servers, &from_servers})
      while (!events->empty() && (events == &local || all.now >= stalled_until) && !all.chance(3))
        run_one(*events);
    if (all.chance(20)) run_one(late_writes);
    if (all.chance(6)) tick();
    if (all.chance(6)) follow_group();
    leave_if_drained();
  }

  world& all;
  const std::size_t index;
  const duration clock_offset;
  router core{all.options, *this};
  inbox messages;
  member_id self = 0;
  std::uint64_t sessions = 0;
  request_id last_id = 0;
  std::map<request_id, pending> requests;
  std::map<request_id, pending_save> saves;
  std::vector<actor*> actors;
  std::map<std::size_t, std::pair<process*, event_queue>> wires;  ///< By the sender's index.
  event_queue local, to_servers, from_servers, late_writes;
  std::map<std::size_t, process*> callers;
  std::set<member_id> connected;
  std::map<member_id, std::uint64_t> probes;
  std::optional<group_state> next_view;
  std::map<std::uint32_t, duration> seen_revoked;
  std::set<std::uint64_t> released_tokens;
  std::optional<duration> stopping_since, farewell_end;
  duration paused_until{0}, cut_until{0}, stalled_until{0};
  bool is_dead = false;
};

}  // namespace troupe::groups::routing::model
