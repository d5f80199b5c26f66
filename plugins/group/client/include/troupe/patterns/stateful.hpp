/// Durable entities that consist only of a state and its rules (docs/use/embedding.md#entities).
/// Link `Troupe::entities`.
///
/// A handler changes its state and returns. The answer leaves when that change is saved; an error
/// or an exception discards the change.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>

#include <troupe/patterns/detail/stateful_handlers.hpp>
#include <troupe/patterns/entities.hpp>

namespace troupe::groups {

/// Converts a state to the stored bytes and back. Both functions may throw. Equal states must have
/// equal encodings. A key without stored bytes has the state `State{}`, so `decode` never gets an
/// empty string.
template <class State>
struct codec {
  std::function<std::string(const State&)> encode;
  std::function<State(const std::string&)> decode;
};

/// A handler's first parameter. Nothing that the handler does to it takes effect unless the handler
/// succeeds and its change is saved.
template <class State>
class context {
public:
  context(const std::string& entity_key, const State& saved, detail::handler_effects& effects)
      : key(entity_key), state(saved), effects_(effects) {}
  context(const context&) = delete;
  context& operator=(const context&) = delete;
  ~context() = default;

  const std::string& key;
  State state;  ///< A copy of the saved state. It is saved if its encoding has changed.

  /// Replaces the key's one alarm, which calls the handler for `groups::wake`. A successful call of
  /// that handler ends the alarm, unless it sets the next one. At most 100 years.
  void wake_after(milliseconds delay) { effects_.set_alarm(delay); }
  /// The same for any other unit. It rounds up, so the alarm is never early.
  template <class Rep, class Period>
  void wake_after(std::chrono::duration<Rep, Period> delay) {
    // The conversion of a value such as `hours::max()` would overflow.
    constexpr std::chrono::duration<double> overflow_bound = std::chrono::years{200};
    if (delay <= delay.zero()) return wake_after(milliseconds{0});
    wake_after(delay < overflow_bound ? std::chrono::ceil<milliseconds>(delay)
                                      : milliseconds::max());
  }
  void cancel_wake() { effects_.set_alarm(std::nullopt); }

  /// Resets `state` and cancels the alarm. That deletes the key, unless the handler changes one of
  /// them again.
  void erase() {
    cancel_wake();
    effects_.erases = true;
    state = State{};
  }

  /// The host's calendar time, or the clock of an `entity_tester`. It stands still in a handler.
  [[nodiscard]] std::chrono::system_clock::time_point now() const {
    if (!effects_.now) effects_.now = std::chrono::system_clock::now();
    return *effects_.now;
  }

  /// Makes a `queues::put`, a `topics::publish` or a `tasks::start_run` part of the save, with the
  /// rights of this process. If the recipe refuses it, the save fails. Without a `mount`, it goes
  /// to the recipe's default mount. The save also fails if no such recipe is at the mount.
  /// @throws std::invalid_argument if a field is set other than the mount, the target, the data or
  /// a run's key.
  template <class Request>
  void commit(const Request& request) {
    effects_.require_running();
    effects_.writes.push_back(detail::write_of(request));
  }

  /// Stores a request to another entity with the save. It takes effect once, and after this
  /// entity's earlier ones to that receiver. The answer is dropped. The save fails unless CAF can
  /// serialise the values, and this process may write to the receiver's group.
  template <class Value, class... Values>
  void send(entity_address receiver, Value value, Values... values) {
    effects_.require_running();
    effects_.messages.push_back(
        {std::move(receiver), caf::make_message(std::move(value), std::move(values)...)});
  }
  /// The same for an entity of this group.
  template <class Value, class... Values>
  void send(std::string receiver_key, Value value, Values... values) {
    send(entity_address{.key = std::move(receiver_key)}, std::move(value), std::move(values)...);
  }

  /// For effects outside Troupe. Calls `function` after the save, at most once: a crash can come
  /// between the two. The function must not block, and cannot change the entity. This context and
  /// the request are still valid then, but the handler's local variables are not.
  void after_save(std::function<void()> function) {
    effects_.after_save.push_back(std::move(function));
  }

private:
  detail::handler_effects& effects_;
};

/// The result of `stateful`, for `spawn_entities` or an `entity_tester`. Cheap to copy.
struct entity_rules {
  caf::actor_system* system = nullptr;
  std::shared_ptr<const detail::erased_rules> erased;
};

/// Defines a kind of entity. Each handler takes a `context<State>&` and the values of one kind of
/// request. It returns its answer, nothing, a `caf::expected` or a `caf::error`.
///
/// All keys share the handlers, so a handler may run on several threads at once. One key handles
/// one request at a time. If a key's stored state cannot be decoded, its requests fail with
/// `spawn_failed`, and the state stays as it is.
/// @throws std::invalid_argument if `encoding` lacks a function.
template <class State, class... Handlers>
entity_rules stateful(caf::actor_system& system, codec<State> encoding, Handlers... handlers) {
  if constexpr (detail::check_rules<State, Handlers...>())
    return {&system, std::make_shared<detail::typed_rules<State, Handlers...>>(
                         std::move(encoding), std::move(handlers)...)};
  else
    return {};  // A static_assert has named the mistake, and no further errors follow it.
}

/// As in troupe/patterns/entities.hpp, for entities with these rules. It sets `options.durable`.
caf::actor spawn_entities(caf::actor_system& system, endpoint servers, entities_options options,
                          const entity_rules& rules);

}  // namespace troupe::groups
