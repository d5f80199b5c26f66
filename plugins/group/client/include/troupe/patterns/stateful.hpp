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

  /// Calls `function` after the save, at most once: a crash can come between the two. Use the alarm
  /// for work that must happen. The function must not block, and cannot change the entity. This
  /// context and the request are still valid then, but the handler's local variables are not.
  void after_save(std::function<void()> function) {
    effects_.after_save.push_back(std::move(function));
  }

  /// Sends a request to an entity of this group after the save, at most once. The answer is
  /// dropped, and an error is logged.
  template <class Value, class... Values>
  void send(std::string receiver_key, Value value, Values... values) {
    effects_.messages.push_back(
        caf::make_message(std::move(receiver_key), std::move(value), std::move(values)...));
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
