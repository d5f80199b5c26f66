/// Checks the handlers of `groups::stateful`, and hides their types from the library.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <chrono>
#include <concepts>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

// CAF 0.17's result.hpp needs this header, but does not include it. CAF 1.1 lacks the header.
#if __has_include(<caf/make_message.hpp>)
#include <caf/make_message.hpp>
#endif

#include <caf/delegated.hpp>
#include <caf/error.hpp>
#include <caf/expected.hpp>
#include <caf/message.hpp>
#include <caf/result.hpp>

#include <troupe/patterns/entities.hpp>
#include <troupe/recipes/group.hpp>

namespace troupe::groups {

template <class State>
struct codec;
template <class State>
class context;

/// The receiver of `context::send`.
struct entity_address {
  std::string group = {};  ///< A durable group at the same mount. Default: the sender's group.
  std::string key = {};
};

struct sent_message {
  entity_address receiver;
  caf::message content;
};

namespace detail {

/// Keeps what `txn::send` takes of a request. The members are found by name, so that only a program
/// that commits to a recipe needs that recipe's header.
template <class Request>
recipe_write write_of(const Request& request) {
  constexpr auto method = request_traits<Request>::method;
  Request taken;
  taken.mount = request.mount;
  recipe_write write;
  write.recipe = request.mount.empty() ? std::string{method.default_mount} : request.mount;
  write.type = method.component_type;
  if constexpr (method.name == "queues::put") {
    write.target = taken.queue = request.queue;
    write.data = taken.data = request.data;
  } else if constexpr (method.name == "topics::publish") {
    write.target = taken.topic = request.topic;
    write.data = taken.data = request.data;
  } else if constexpr (method.name == "tasks::start_run") {
    write.target = taken.job = request.job;
    write.key = taken.key = request.key;
    write.data = taken.parameters = request.parameters;
  } else {
    static_assert(std::is_void_v<Request>,
                  "commit takes a queues::put, a topics::publish or a tasks::start_run");
  }
  if (taken != request)
    throw std::invalid_argument{"commit takes only the mount, the target, the data and a run's "
                                "key; set no other field of " +
                                std::string{method.name}};
  return write;
}

/// The effects that a handler has requested through its context, apart from the new state.
struct handler_effects {
  void require_running() const {
    if (has_returned)
      throw std::logic_error{"after_save cannot change the entity, send or commit; do that in the "
                             "handler"};
  }
  void set_alarm(std::optional<milliseconds> delay) {
    require_running();
    changes.wake_after = delay;
    changes.cancel_wake = !delay;
  }

  save changes;  ///< Has no state yet.
  bool erases = false;
  bool has_returned = false;
  std::vector<std::function<void()>> after_save;
  std::vector<sent_message> messages;
  std::vector<recipe_write> writes;
  std::optional<std::chrono::system_clock::time_point> now;  ///< Unset until a handler asks.
};

/// One call of a handler. Its context refers to `effects`, so it never moves.
struct handler_call {
  caf::message request;
  handler_effects effects;
  std::shared_ptr<const void> new_state;  ///< Owns the context. Null if no handler has matched.
  caf::message answer;
  std::optional<caf::error> error;  ///< Replaces `answer`.
};

/// Each `void` pointer points to a `State`.
class erased_rules {
public:
  virtual ~erased_rules() = default;
  [[nodiscard]] virtual std::shared_ptr<const void> decode(const std::string& bytes) const = 0;
  [[nodiscard]] virtual std::string encode(const void* state) const = 0;
  [[nodiscard]] virtual bool handles_wake() const noexcept = 0;
  /// Runs the handler that takes `call.request`, if there is one, on a copy of `state`.
  virtual void handle(const std::string& key, const void* state, handler_call& call) const = 0;
};

template <class T, template <class...> class Template>
inline constexpr bool is_instance = false;
template <template <class...> class Template, class... Arguments>
inline constexpr bool is_instance<Template<Arguments...>, Template> = true;

template <class Function>
struct handler_signature {
  using first = void;
};
template <class Result, class First, class... Values>
struct handler_signature<Result(First, Values...)> {
  using result = Result;
  using first = First;
  using request = std::tuple<std::remove_cvref_t<Values>...>;

  template <class Handler>
  static constexpr bool is_const_callable = std::is_invocable_v<const Handler&, First, Values...>;
  static constexpr bool only_reads_request =
      (std::is_convertible_v<const std::remove_cvref_t<Values>&, Values> && ...);
  static constexpr bool takes_view =
      ((std::is_pointer_v<Values> ||
        is_instance<std::remove_cvref_t<Values>, std::basic_string_view>) ||
       ...);
};

template <class Result, class... Parameters>
handler_signature<Result(Parameters...)> deduce_signature(Result (*)(Parameters...));
template <class Result, class Class, class... Parameters>
handler_signature<Result(Parameters...)> deduce_signature(Result (Class::*)(Parameters...));
template <class Result, class Class, class... Parameters>
handler_signature<Result(Parameters...)> deduce_signature(Result (Class::*)(Parameters...) const);

/// Only the return type is used.
template <class Handler>
auto find_signature() {
  if constexpr (requires { deduce_signature(&Handler::operator()); })
    return decltype(deduce_signature(&Handler::operator())){};
  else if constexpr (requires(Handler function) { deduce_signature(function); })
    return decltype(deduce_signature(std::declval<Handler>())){};
  else
    return handler_signature<void>{};
}
template <class Handler>
using signature_of = decltype(find_signature<Handler>());
template <class Handler>
using request_of = typename signature_of<Handler>::request;

template <class Result>
inline constexpr bool answers_later =
    std::is_same_v<Result, caf::response_promise> || is_instance<Result, caf::result> ||
    is_instance<Result, caf::typed_response_promise> || is_instance<Result, caf::delegated>;

/// Each branch reports one mistake, so that the compiler prints a single error for it.
template <class State, class Handler>
constexpr bool check_handler() {
  constexpr bool is_correct = std::is_void_v<Handler>;  // False, but only when instantiated.
  using signature = signature_of<Handler>;
  if constexpr (std::is_same_v<signature, handler_signature<void>>) {
    static_assert(is_correct, "a handler must be a function that names the type of each parameter; "
                              "replace `auto`");
  } else if constexpr (!std::is_same_v<typename signature::first, context<State>&> &&
                       !std::is_same_v<typename signature::first, const context<State>&>) {
    static_assert(is_correct, "a handler's first parameter must be groups::context<State>&");
  } else if constexpr (std::tuple_size_v<typename signature::request> == 0) {
    static_assert(is_correct, "a handler needs a parameter for the request, after its context");
  } else if constexpr (!signature::only_reads_request) {
    static_assert(is_correct, "a handler must take the request by value or by const reference");
  } else if constexpr (signature::takes_view) {
    static_assert(is_correct, "no request has a pointer or a string_view; take a std::string");
  } else if constexpr (!signature::template is_const_callable<Handler>) {
    static_assert(is_correct, "a handler cannot be `mutable`, because all keys share it; "
                              "keep its data in the state");
  } else if constexpr (answers_later<std::remove_cvref_t<typename signature::result>>) {
    static_assert(is_correct, "a handler must return its answer or a caf::expected, "
                              "not a caf::result or a promise");
  } else {
    return true;
  }
  return false;
}

template <class Request, class... Handlers>
inline constexpr std::size_t handler_count =
    (std::size_t{0} + ... + std::size_t{std::is_same_v<Request, request_of<Handlers>>});

template <class State, class... Handlers>
constexpr bool check_rules() {
  constexpr bool is_value = std::is_default_constructible_v<State> && std::copyable<State>;
  static_assert(is_value, "an entity's state must be copyable and have a default constructor");
  static_assert(sizeof...(Handlers) > 0, "groups::stateful needs at least one handler");
  if constexpr (is_value && (check_handler<State, Handlers>() && ...)) {
    static_assert(((handler_count<request_of<Handlers>, Handlers...> == 1) && ...),
                  "two handlers take the same request, so the second would never run");
    return true;
  } else {
    return false;
  }
}

template <class Result>
void set_answer(handler_call& call, Result result) {
  if constexpr (is_instance<Result, caf::expected>) {
    if (!result)
      call.error = std::move(result.error());
    else if constexpr (!std::is_same_v<Result, caf::expected<void>>)
      set_answer(call, std::move(*result));
  } else if constexpr (std::is_same_v<Result, caf::error> ||
                       (std::is_enum_v<Result> && std::is_convertible_v<Result, caf::error>)) {
    if (caf::error error{std::move(result)}; error) call.error = std::move(error);
  } else {
    call.answer = caf::make_message(std::move(result));
  }
}

template <class State, class... Handlers>
class typed_rules final : public erased_rules {
public:
  explicit typed_rules(codec<State> encoding, Handlers... handlers)
      : codec_(std::move(encoding)), handlers_(std::move(handlers)...) {
    if (!codec_.encode || !codec_.decode)
      throw std::invalid_argument{"groups::stateful: pass the functions {encode, decode}"};
  }

  [[nodiscard]] std::shared_ptr<const void> decode(const std::string& bytes) const override {
    return std::make_shared<State>(bytes.empty() ? State{} : codec_.decode(bytes));
  }
  [[nodiscard]] std::string encode(const void* state) const override {
    return codec_.encode(*static_cast<const State*>(state));
  }
  [[nodiscard]] bool handles_wake() const noexcept override {
    return handler_count<std::tuple<wake>, Handlers...> > 0;
  }

  void handle(const std::string& key, const void* state, handler_call& call) const override {
    const auto& saved = *static_cast<const State*>(state);
    std::apply(
        [&](const Handlers&... handler) {
          (void)(run_if_matching(handler, key, saved, call,
                                 std::type_identity<request_of<Handlers>>{}) ||
                 ...);
        },
        handlers_);
  }

private:
  template <class Handler, class... Values>
  static bool run_if_matching(const Handler& handler, const std::string& key, const State& saved,
                              handler_call& call,
                              std::type_identity<std::tuple<Values...>> /*request*/) {
    if (!call.request.match_elements<Values...>()) return false;
    const auto working = std::make_shared<context<State>>(key, saved, call.effects);
    call.new_state = {working, &working->state};
    const auto run = [&]<std::size_t... Index>(std::index_sequence<Index...>) {
      return handler(*working, call.request.get_as<Values>(Index)...);
    };
    if constexpr (std::is_void_v<typename signature_of<Handler>::result>)
      run(std::index_sequence_for<Values...>{});
    else
      set_answer(call, run(std::index_sequence_for<Values...>{}));
    return true;
  }

  codec<State> codec_;
  std::tuple<Handlers...> handlers_;
};

}  // namespace detail
}  // namespace troupe::groups
