#include "actors/gateway/rpc/local_calls.hpp"

#include <memory>

namespace troupe::rpc {

class local_calls::reply_sink final : public recipe_sink {
public:
  reply_sink(local_calls& calls, role::recipe::caller caller, std::uint64_t number)
      : calls_(calls), caller_(std::move(caller)), number_(number) {}

  void answered(role::recipe::answered&& answer, std::uint64_t /*generation*/) override {
    calls_.desk_numbers_.erase({caller_.pointer().get(), number_});
    answer.call = number_;
    caller_.send(std::move(answer));
  }

private:
  local_calls& calls_;
  const role::recipe::caller caller_;
  const std::uint64_t number_;
};

void local_calls::on(role::recipe::invoke& message) {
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
  const call_key key{call.from.pointer().get(), call.number};
  desk_numbers_.emplace(key, 0);
  auto sink = std::make_unique<reply_sink>(*this, std::move(call.from), call.number);
  const auto number = recipes_.call(message.mount, {}, std::move(call), std::move(sink));
  // The desk may have answered already.
  if (const auto entry = desk_numbers_.find(key); entry != desk_numbers_.end())
    entry->second = number;
}

void local_calls::on(const role::recipe::cancel& message) {
  const auto entry = desk_numbers_.extract({message.from.pointer().get(), message.number});
  if (!entry) return;
  // Without `forget`, the desk would repeat the cancelled call at every later leader.
  recipes_.cancel(entry.mapped(), nullptr);
  recipes_.forget(entry.mapped());
}

}  // namespace troupe::rpc
