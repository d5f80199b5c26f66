#include "actors/gateway/rpc/actor_calls.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <troupe/base/text.hpp>

namespace troupe::rpc {
namespace {

/// Sends the answer to an actor, under that actor's number for the call.
class actor_sink final : public recipe_sink {
public:
  actor_sink(role::recipe::caller caller, std::uint64_t number)
      : caller_(std::move(caller)), number_(number) {}
  void answered(role::recipe::answered&& answer, std::uint64_t /*generation*/) override {
    answer.call = number_;
    caller_.send(std::move(answer));
  }

private:
  const role::recipe::caller caller_;
  const std::uint64_t number_;
};

/// The call's sink keeps the actor alive, so no other actor has its address.
call_origin embedded_origin(const role::recipe::caller& caller, std::uint64_t number) {
  return {caller_kind::embedded, reinterpret_cast<std::uintptr_t>(caller.pointer().get()), number};
}

}  // namespace

void start_embedded_call(call_router& router, role::recipe::invoke& message) {
  auto& call = message.what;
  // No link between members carries a larger call, so a follower would repeat it for ever.
  if (const auto size = call.params.size(); size > most_recipe_bytes) {
    role::recipe::answered refusal{
        call.number,
        error_code::limit_exceeded,
        "the parameters exceed the limit for a recipe call; send smaller parameters",
        {},
        {}};
    refusal.about = {message.mount, most_recipe_bytes, size};
    return call.from.send(std::move(refusal));
  }
  call.is_privileged = true;
  const auto origin = embedded_origin(call.from, call.number);
  auto sink = std::make_unique<actor_sink>(std::move(call.from), call.number);
  router.start(origin, std::move(message.mount), {}, std::move(call), std::move(sink));
}

void cancel_embedded_call(call_router& router, const role::recipe::cancel& message) {
  router.withdraw(router.calls().number_of(embedded_origin(message.from, message.number)));
}

void request_page(call_router& router, const role::recipe::show& message) {
  const auto refuse = [&](error_code error, std::string reason) {
    message.from.send(role::recipe::answered{message.number, error, std::move(reason), {}, {}});
  };
  if (message.path.find('\0') != std::string::npos)
    return refuse(error_code::bad_arguments, "the path of a recipe's web page contains a zero "
                                             "byte; remove it");
  if (auto reason = router.mounts().failed().explain(message.path))
    return refuse(error_code::system_error, *std::move(reason));
  const auto* const mount = router.mounts().mount_of(message.path);
  if (!mount)
    return refuse(error_code::no_node,
                  formatted("no recipe is mounted at {}; `troupe recipe list` shows the mounts",
                            message.path));
  if (!router.reaches_leader())
    return refuse(error_code::not_leader,
                  "this server has no leader; retry, or use another member");
  auto text = message.path;
  for (const auto& flag : message.flags)
    text += '\0' + flag;
  role::recipe::call call;
  call.interface_id = role::recipe::page_interface;
  call.params = blob{std::string_view{text}};
  call.who = message.caller;
  router.start({caller_kind::page}, *mount, {}, std::move(call),
               std::make_unique<actor_sink>(message.from, message.number));
}

}  // namespace troupe::rpc
