/// A client of a deployment in the same process, for plain threads.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/base/operation.hpp>
#include <troupe/base/result.hpp>
#include <troupe/client/request.hpp>
#include <troupe/client/znodes.hpp>
#include <troupe/embed/deployment.hpp>
#include <troupe/roles/coordinator.hpp>

namespace troupe::embed {

/// Why an operation gave nothing.
struct error {
  /// What the server answered. Nothing if no answer came, because the coordinator ended first; then
  /// nobody knows whether a write was done.
  std::optional<error_code> code;
  std::string message;  ///< operation, path and reason
  /// Of `call`: the stable name of a mistake in the JSON or of the recipe's own refusal, such as
  /// `unknown_field` or `busy`. `code` is `bad_arguments` then.
  std::string reason = {};
};

/// What an operation gives, or why it gives nothing.
template <class T>
using answer = result<T, error>;

using event = role::coordinator::event;

struct client_settings {
  std::string coordinator = {};  ///< name of the component; needed only if there are several
  milliseconds session_timeout{10'000};
  identities who = nullptr;  ///< as whom; null means only world, with every grant
  /// Called for every event, in order, on a thread of the client's own, where operations may be
  /// used as everywhere. As with ZooKeeper's clients, a read may return before the call for an
  /// event that it shows.
  std::function<void(const event&)> on_event = {};
  /// Called once, after the last event, when the client is of no more use although it was not
  /// closed: the session expired, or the coordinator or the deployment ended.
  std::function<void(const std::string& reason)> on_lost = {};
};

class client_core;
class recipe_caller;

/// A session, with operations that wait for their answers. Every operation is answered: at the
/// latest when the coordinator ends. Thread-safe; operations of one client take effect in the order
/// in which they were called. The session lives as long as the client and the deployment do; there
/// is no ping, and it cannot be resumed. May outlive the deployment; then every operation fails.
class client {
public:
  /// Opens a session; waits until the deployment serves.
  static answer<client> open(const deployment& where, client_settings how = {});
  /// Ends the session without waiting: its ephemeral nodes go soon after.
  ~client();

  client(client&&) noexcept = default;
  client& operator=(client&& other) noexcept;

  [[nodiscard]] session_id session() const;
  /// The timeout that was granted; matters only if the whole process stands still.
  [[nodiscard]] milliseconds session_timeout() const;

  /// Calls a method of a recipe in the name of this session, and returns its results. Parameters
  /// and results are JSON objects (docs/use/json-calls.md). The call crosses no socket of this
  /// server.
  /// @param component the recipe's name in the deployment file.
  answer<std::string> call(const std::string& component, const std::string& method,
                           std::string_view json = "{}");

  /// Sends a request struct of the tree or of a recipe (docs/use/cpp-client.md), and waits for its
  /// result.
  template <any_request Request>
  [[nodiscard]] call_result<result_for<Request>> call(const Request& request) {
    using traits = request_traits<Request>;
    if constexpr (tree_request<Request>) {
      return traits::decode(send(traits::encode(request)));
    } else {
      auto encoded = traits::encode(request);
      if (!encoded) return encoded.error();
      const auto results = send(*std::move(encoded));
      if (!results) return results.error();
      return traits::decode(*results);
    }
  }

  /// Ends the session and waits until its ephemeral nodes are gone.
  answer<zxid> close();

private:
  client(std::shared_ptr<client_core> core, std::shared_ptr<recipe_caller> recipes)
      : core_(std::move(core)), recipes_(std::move(recipes)) {}
  troupe::client::answer send(tree_call request);
  call_result<blob> send(encoded_call request);

  std::shared_ptr<client_core> core_;
  std::shared_ptr<recipe_caller> recipes_;
};

}  // namespace troupe::embed
