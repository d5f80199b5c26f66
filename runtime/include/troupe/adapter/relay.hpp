/// Passes on requests and answers whose types the actor does not know.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <atomic>
#include <cstdint>
#include <utility>

#include <caf/actor.hpp>
#include <caf/config.hpp>
#include <caf/error.hpp>
#include <caf/mailbox_element.hpp>
#include <caf/message.hpp>
#include <caf/message_builder.hpp>
#include <caf/scheduled_actor.hpp>

#include <troupe/adapter/messages.hpp>

namespace troupe::adapter {

struct relayed_answer {
  std::uint64_t id = 0;
  caf::message content;  ///< The answer's values, or one `caf::error`.
};
template <>
struct is_copyable_message<relayed_answer> : std::true_type {};

inline caf::message without_first(const caf::message& content) {
#if CAF_MAJOR_VERSION == 0
  return content.drop(1);
#else
  return caf::message_builder{}.append_from(content, 1, content.size() - 1).to_message();
#endif
}

/// Adds relaying to the scheduled actor `Base`. It avoids CAF's table of response handlers, which
/// is searched linearly and keeps the entry of an unanswered request for ever.
template <class Base>
class relaying : public Base {
public:
  template <class... Arguments>
  explicit relaying(caf::actor_config& config, Arguments&&... arguments)
      : Base(config, std::forward<Arguments>(arguments)...) {
#if CAF_MAJOR_VERSION == 0
    this->set_default_handler(
        [this](caf::scheduled_actor*, caf::message_view& view) -> caf::result<caf::message> {
          on_unmatched(view.move_content_to_message());
          return caf::delegated<caf::message>{};
        });
#else
    this->set_default_handler(
        [this](caf::scheduled_actor*, caf::message& content) -> caf::skippable_result {
          on_unmatched(content);
          return caf::delegated<caf::message>{};
        });
#endif
  }

  using Base::enqueue;
#if CAF_MAJOR_VERSION == 0
  void enqueue(caf::mailbox_element_ptr element, caf::execution_unit* unit) override {
    if (is_refused(*element)) {
      element->sender->enqueue(nullptr, element->mid.response_id(), caf::make_message(refusal_),
                               unit);
      return;
    }
    if (const auto id = relayed_id(element->mid)) {
      auto answer = caf::make_message(relayed_answer{id, element->move_content_to_message()});
      element = caf::make_mailbox_element(nullptr, caf::make_message_id(), {}, std::move(answer));
    }
    Base::enqueue(std::move(element), unit);
  }
#else
  bool enqueue(caf::mailbox_element_ptr element, caf::scheduler* unit) override {
    if (is_refused(*element)) {
      element->sender->enqueue(caf::make_mailbox_element(nullptr, element->mid.response_id(),
                                                         caf::make_message(refusal_)),
                               unit);
      return false;
    }
    if (const auto id = relayed_id(element->mid))
      element = make_element(relayed_answer{id, element->content()});
    return Base::enqueue(std::move(element), unit);
  }
#endif

protected:
  /// Takes each message that the behaviour does not. It answers only through a response promise.
  virtual void on_unmatched(caf::message content) = 0;

  /// Sends a request, whose answer arrives as a `relayed_answer`. `id` must be positive.
  void relay(const caf::actor& target, std::uint64_t id, caf::message content) {
    const auto tagged = caf::make_message_id(first_id + id);
#if CAF_MAJOR_VERSION == 0
    auto element = caf::make_mailbox_element(this->ctrl(), tagged, {}, std::move(content));
#else
    auto element = caf::make_mailbox_element(this->ctrl(), tagged, std::move(content));
#endif
    target->enqueue(std::move(element), this->context());
  }

  /// Answers all later requests with `reason`, even after this actor's end. The first reason stays.
  void refuse_requests(caf::error reason) {
    if (is_refusing_) return;
    refusal_ = std::move(reason);
    is_refusing_ = true;
  }

private:
  /// CAF numbers the actor's own requests from 1, in 60 bits.
  static constexpr std::uint64_t first_id = std::uint64_t{1} << 59U;

  /// Zero unless the message answers a relayed request.
  static std::uint64_t relayed_id(caf::message_id id) noexcept {
    const auto number = id.request_id().integer_value();
    return id.is_response() && number > first_id ? number - first_id : 0;
  }

  [[nodiscard]] bool is_refused(const caf::mailbox_element& element) const noexcept {
    return is_refusing_ && element.mid.is_request() && element.sender;
  }

  std::atomic<bool> is_refusing_ = false;
  caf::error refusal_;  ///< The senders' threads read it once `is_refusing_` is set.
};

}  // namespace troupe::adapter
