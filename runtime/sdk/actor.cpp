#include <troupe/sdk/actor.hpp>

#include <exception>

#include <troupe/adapter/actors.hpp>
#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

namespace troupe::sdk {
namespace {

std::string describe(const std::exception_ptr& error) {
  try {
    std::rethrow_exception(error);
  } catch (const std::exception& e) {
    return e.what();
  } catch (...) {
    return "an exception that is not a std::exception";
  }
}

}  // namespace

pinned_actor::pinned_actor(caf::actor_config& config, reactor_unit& home, std::uint32_t number,
                           role::component::supervisor supervisor)
    : pinned_base(config, home), number_(number), supervisor_(std::move(supervisor)),
      home_(home) {
  set_exception_handler([this](std::exception_ptr& error) -> caf::error {
    fail(formatted("unexpected exception in a handler: {}; report this to the component's author",
                   describe(error)));
    return caf::sec::runtime_error;
  });
  adapter::set_fallback(*this, [this](const adapter::unmatched_message& message) -> caf::error {
    fail(formatted("no handler accepts this message: {}; report this to the component's author",
                   message.describe()));
    return caf::sec::unexpected_message;
  });
}

void pinned_actor::fail(std::string reason) {
  TROUPE_CHECK(supervisor_, reason.c_str());  // nobody is left who could stop the node
  supervisor_.send(role::component::failed{number_, std::move(reason)});
  // Later messages would act on a state that is not to be trusted.
  quit(caf::exit_reason::user_shutdown);
}

void pinned_actor::report_ready() { supervisor_.send(role::component::ready{number_}); }

void pinned_actor::finish() {
  supervisor_.send(role::component::stopped{number_});
  quit();
}

}  // namespace troupe::sdk
