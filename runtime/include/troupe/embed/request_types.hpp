/// Makes request and result structs CAF messages, and lets a recipe define subscriptions.
/// Applications include troupe/embed/session.hpp instead.
///
/// The session actor is compiled without any recipe. A program that uses a request struct as a
/// message therefore registers the struct's codec when it is loaded, through the trait below.
#pragma once

#include <memory>
#include <type_traits>
#include <typeinfo>
#include <utility>
#include <variant>
#include <vector>

#include <caf/message.hpp>

#include <troupe/adapter/messages.hpp>
#include <troupe/client/request.hpp>

/// Declares a copyable struct as a CAF message. Use it in the global namespace.
#define TROUPE_SESSION_MESSAGE(type)                                                               \
  template <>                                                                                      \
  struct troupe::adapter::is_copyable_message<type> : std::true_type {}

namespace troupe {

/// A series of waiting recipe calls whose results become messages. The session makes the next call
/// when the subscriber has handled all messages of the last one, and repeats a call that fails for
/// a temporary reason. The functions run on the session's thread and must not block.
class subscription {
public:
  struct step {
    std::vector<caf::message> messages = {};
    milliseconds pause{0};  ///< The delay before the next call.
    bool is_last = false;
  };

  virtual ~subscription() = default;
  virtual call_result<encoded_call> next_call() = 0;
  /// Takes the call's results or error, or `session_lost`. A returned error ends the subscription.
  virtual call_result<step> on_answer(const call_result<blob>& answer) = 0;
  /// Whether this recipe request of the same session ends the subscription without a message.
  [[nodiscard]] virtual bool is_ended_by(const std::type_info& /*type*/,
                                         const void* /*request*/) const {
    return false;
  }
};

/// Specialised for a struct that requests a subscription, with `using type = ...`: a subclass of
/// `subscription` that is constructible from the struct. If it cannot continue in another session,
/// add `static constexpr bool needs_session = true`.
template <class Request>
struct subscription_traits {};

template <class T>
concept subscription_request = requires { typename subscription_traits<T>::type; };

namespace actor_api {

/// The session's view of a request type. Each `request` points to a struct of that type.
struct tree_codec {
  tree_call (*encode)(const void* request);
  call_result<caf::message> (*decode)(const client::answer& answer);
};
struct recipe_codec {
  call_result<encoded_call> (*encode)(const void* request);
  call_result<caf::message> (*decode)(const blob& results);
  bool (*needs_session)(const void* request) = nullptr;
};
struct subscription_factory {
  std::unique_ptr<subscription> (*create)(const void* request);
  bool needs_session = false;
};
using request_codec = std::variant<tree_codec, recipe_codec, subscription_factory>;

/// Thread-safe. Returns true. The first registration of a type stays.
bool register_request(const std::type_info& type, request_codec codec);

template <class Traits>
concept session_bound = Traits::needs_session;

/// Whether a recipe request ties state to its session, or uses such state. The schema says so for
/// a method, except where a parameter decides it.
template <recipe_request Request>
bool request_needs_session(const void* erased) {
  [[maybe_unused]] const auto& request = *static_cast<const Request*>(erased);
  if constexpr (requires { request.release_with_session == true; }) {
    if (request.release_with_session == true) return true;
  } else if constexpr (requires { request.ttl.count(); }) {
    constexpr const auto& method = request_traits<Request>::method;
    if (method.name == "services::register_") return request.ttl.count() == 0;
  }
  return session_bound<request_traits<Request>>;
}

template <class Request>
request_codec codec_for() {
  if constexpr (subscription_request<Request>) {
    return subscription_factory{
        [](const void* request) -> std::unique_ptr<subscription> {
          using implementation = typename subscription_traits<Request>::type;
          return std::make_unique<implementation>(*static_cast<const Request*>(request));
        },
        session_bound<subscription_traits<Request>>};
  } else {
    using traits = request_traits<Request>;
    using codec = std::conditional_t<tree_request<Request>, tree_codec, recipe_codec>;
    using answer = std::conditional_t<tree_request<Request>, client::answer, blob>;
    codec functions{
        [](const void* request) { return traits::encode(*static_cast<const Request*>(request)); },
        [](const answer& received) -> call_result<caf::message> {
          auto decoded = traits::decode(received);
          if (!decoded) return decoded.error();
          return caf::make_message(*std::move(decoded));
        }};
    if constexpr (recipe_request<Request>) functions.needs_session = request_needs_session<Request>;
    return functions;
  }
}

template <class Request>
inline bool is_registered = register_request(typeid(Request), codec_for<Request>());

/// A base whose template argument makes the compiler instantiate the registration.
template <const bool* Registration>
struct registered_message : std::true_type {};

}  // namespace actor_api

template <class T>
  requires any_request<T> || subscription_request<T>
struct adapter::is_copyable_message<T>
    : actor_api::registered_message<&actor_api::is_registered<T>> {};

template <any_result T>
struct adapter::is_copyable_message<T> : std::true_type {};

}  // namespace troupe
