/// Applies the rules of `groups::stateful` to one key. The actor and the tester both use it.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/patterns/stateful.hpp>

#include "../stored_messages.hpp"

namespace troupe::groups {

/// Holds a key's saved state. A request passes `prepare`, then its save if it has one, and then
/// `commit`. A request whose handler or save has failed is dropped instead, and leaves no trace.
///
/// `state_` is always decoded from stored bytes, and `encoding_` is the encoding of `state_`.
class saved_entity {
public:
  struct prepared_request {
    detail::handler_call call;
    std::optional<save> changes;        ///< Unset if the request needs no save.
    save_extras extras;                 ///< They go with `changes`.
    bool is_refused = false;            ///< The handler has returned `call.error`.
    std::shared_ptr<const void> state;  ///< Null if the state stays.
    std::string encoding;               ///< Of `state`.
  };

  /// @throws std::runtime_error if `stored` cannot be decoded.
  saved_entity(entity_rules rules, std::string key, const std::string& stored);

  [[nodiscard]] const std::string& key() const noexcept { return key_; }
  /// Runs the request's handler. The result refers to this object. `now` replaces the real clock.
  [[nodiscard]] std::unique_ptr<prepared_request>
  prepare(caf::message request,
          std::optional<std::chrono::system_clock::time_point> now = std::nullopt) const;
  /// Adopts the saved state, and calls the `after_save` functions. Returns their exceptions.
  [[nodiscard]] std::vector<call_error> commit(prepared_request& saved);

private:
  void plan_messages(prepared_request& prepared) const;
  void plan_save(prepared_request& prepared) const;
  [[nodiscard]] call_error refusal(const std::string& reason) const;

  caf::actor_system* system_;
  std::shared_ptr<const detail::erased_rules> rules_;
  std::string key_;
  std::shared_ptr<const void> state_;
  std::string encoding_;
};

}  // namespace troupe::groups
