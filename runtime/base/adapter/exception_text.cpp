#include <troupe/adapter/exception_text.hpp>

#include <exception>
#include <string>
#include <utility>

#include <caf/actor_cast.hpp>
#include <caf/config.hpp>
#include <caf/mailbox_element.hpp>
#include <caf/scheduled_actor.hpp>
#include <caf/sec.hpp>
#include <caf/system_messages.hpp>
#if CAF_MAJOR_VERSION == 0
#include <caf/make_message.hpp>
#else
#include <caf/action.hpp>
#include <caf/anon_mail.hpp>

#include <troupe/base/text.hpp>
#endif

namespace troupe::adapter {
namespace {

/// CAF has a setter for the exception handler, but no getter.
struct exception_handler_access : caf::scheduled_actor {
  static exception_handler of(const caf::scheduled_actor& actor) {
    return actor.*&exception_handler_access::exception_handler_;
  }
  static bool is_default(const exception_handler& handler) {
    const auto* const function = handler.target<decltype(&default_exception_handler)>();
    return function != nullptr && *function == &default_exception_handler;
  }
};

caf::error error_with_text(const std::exception_ptr& thrown) {
  std::string text = "unhandled exception";
  try {
    std::rethrow_exception(thrown);
  } catch (const std::exception& exception) {
    text += formatted(": {}", exception.what());
  } catch (...) {
    text += " of a type that is not derived from std::exception; catch it in the actor";
  }
  return caf::make_error(caf::sec::runtime_error, std::move(text));
}

#if CAF_MAJOR_VERSION == 0

/// Only an actor's own thread may set its handlers. This message does that when the actor reads
/// it. Its content is a timeout that was never set, which every actor drops.
class handler_installer final : public caf::mailbox_element {
public:
  handler_installer(caf::scheduled_actor& receiver, bool may_print)
      : caf::mailbox_element(nullptr, caf::make_message_id(), {}), receiver_(&receiver),
        may_print_(may_print) {}

  caf::type_erased_tuple& content() override {
    if (auto* const receiver = std::exchange(receiver_, nullptr)) install(*receiver);
    return timeout_;
  }
  const caf::type_erased_tuple& content() const override { return timeout_; }
  caf::message move_content_to_message() override { return std::move(timeout_); }
  caf::message copy_content_to_message() const override { return timeout_; }

private:
  template <class Handler>
  static void wrap(caf::scheduled_actor& receiver, Handler previous) {
    receiver.set_exception_handler(
        [previous = std::move(previous)](caf::scheduled_actor* self, std::exception_ptr& thrown) {
          const auto reason = previous(self, thrown);
          const bool is_bare = reason == caf::sec::runtime_error && reason.context().empty();
          return is_bare ? error_with_text(thrown) : reason;
        });
  }

  void install(caf::scheduled_actor& receiver) const {
    auto previous = exception_handler_access::of(receiver);
    if (!exception_handler_access::is_default(previous)) return wrap(receiver, std::move(previous));
    // Wrapping a plain function allocates nothing, which saves 48 bytes for each entity.
    if (may_print_) return wrap(receiver, &caf::scheduled_actor::default_exception_handler);
    receiver.set_exception_handler(error_with_text);
  }

  caf::scheduled_actor* receiver_;  ///< Null once the handler is installed.
  bool may_print_;
  caf::message timeout_ = caf::make_message(caf::timeout_msg{caf::receive_atom::value, 0});
};

void install_handler(caf::scheduled_actor& receiver, bool may_print) {
  caf::abstract_actor& target = receiver;
  target.enqueue(caf::mailbox_element_ptr{new handler_installer{receiver, may_print}}, nullptr);
}

#else

/// The default handler keeps the text, but also prints it. An actor runs an action on its own
/// thread.
void install_handler(caf::scheduled_actor& receiver, bool may_print) {
  if (may_print) return;
  const auto install = [&receiver] {
    if (exception_handler_access::is_default(exception_handler_access::of(receiver)))
      receiver.set_exception_handler(error_with_text);
  };
  caf::anon_mail(caf::make_action(install)).send(caf::actor_cast<caf::actor>(&receiver));
}

#endif

}  // namespace

void keep_exception_text(const caf::actor& actor, bool may_print) {
  auto* const target = caf::actor_cast<caf::abstract_actor*>(actor);
  // A blocking actor and a proxy have no exception handler.
  if (auto* const receiver = dynamic_cast<caf::scheduled_actor*>(target))
    install_handler(*receiver, may_print);
}

}  // namespace troupe::adapter
