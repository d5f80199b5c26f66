// Calls that come from the gateways of other servers, while this one leads.
#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "actors/gateway/rpc/recipe_desk.hpp"

namespace troupe::rpc {
namespace {

role::recipe::answered refused(error_code error, std::string why) {
  return {0, error, std::move(why), {}, {}};
}

/// The path tells clients that the recipe has not looked for the record of an earlier attempt.
role::recipe::answered missing_recipe(const std::string& mount, std::string why) {
  auto answer = refused(error_code::no_node, std::move(why));
  answer.about.path = mount;
  return answer;
}

}  // namespace

void recipe_desk::received(server_id from, recipe_message&& message) {
  std::visit([&](auto& one) { take(from, one); }, message);
}

std::optional<role::recipe::answered> recipe_desk::refusal(const std::string& mount,
                                                           recipe_capability target) const {
  if (const auto reason = failed_.explain(mount))
    return missing_recipe(mount, "on the leader, " + *reason);
  const auto found = mounts_.find(mount);
  if (found == mounts_.end())
    return missing_recipe(mount, "no recipe is mounted at " + mount +
                                     " on the leader; if the recipe is new, add it to the "
                                     "deployment file of every member, and run `troupe reload` on "
                                     "each");
  if (target.number != 0 && target.generation != found->second.generation)
    return refused(error_code::operation_timeout,
                   "this capability is invalid after a restart of its recipe or a leader change; "
                   "repeat the call that returned it, with the same request id");
  return std::nullopt;
}

void recipe_desk::take(server_id from, remote_call& call) {
  if (call.keeps_results) repeated_[from].enable();
  auto why = leads_ ? refusal(call.mount, call.target)
                    : refused(error_code::not_leader, "this server is not the leader; retry");
  if (why) {
    why->call = call.number;
    return tell(from, std::move(*why), 0);
  }
  const auto number = next_++;
  guests_[number] = {from, call.number, call.mount};
  guest_numbers_[{from, call.number}] = number;
  mounts_.at(call.mount)
      .recipe.send(role::recipe::call{around_.self(), number, call.target.number, call.interface_id,
                                      call.method, std::move(call.params), call.session,
                                      std::move(call.who), call.request_id, call.scope});
}

void recipe_desk::take(server_id from, const remote_cancel& message) {
  const auto found = guest_numbers_.find({from, message.number});
  if (found == guest_numbers_.end()) return;
  const auto& one = guests_.at(found->second);
  mounts_.at(one.mount).recipe.send(role::recipe::cancel{around_.self(), found->second});
}

void recipe_desk::take(server_id from, const remote_forget& message) {
  const auto found = guest_numbers_.extract({from, message.number});
  if (found.empty()) return;
  const auto one = guests_.extract(found.mapped());
  mounts_.at(one.mapped().mount).recipe.send(role::recipe::forget{around_.self(), found.mapped()});
}

void recipe_desk::take(server_id from, const remote_release& message) {
  auto why = leads_ ? refusal(message.mount, message.target)
                    : refused(error_code::not_leader, "this server is not the leader; retry");
  if (why) {
    why->call = message.number;
    return tell(from, std::move(*why), 0);
  }
  const auto number = next_++;
  guests_[number] = {from, message.number, message.mount};
  guest_numbers_[{from, message.number}] = number;
  mounts_.at(message.mount)
      .recipe.send(role::recipe::released{message.target.number, around_.self(), number});
}

/// A call that was made again meanwhile, or given up, has another attempt or none.
void recipe_desk::take(server_id from, remote_answer& message) {
  repeated_[from].expand(message);
  const auto attempt = attempts_.find(message.what.call);
  if (attempt == attempts_.end() || leader_ != from) return;
  const auto found = calls_.find(attempt->second);
  auto& one = found->second;
  if (one.early) return;
  message.what.call = found->first;
  // What nobody wants is given back at once: others may wait for it.
  if (message.what.zxid <= applied_ || (one.cancelled && !message.what.capabilities.empty()))
    return finish(found, std::move(message.what), message.generation);
  early_.emplace(message.what.zxid, found->first);
  one.early = std::move(message);
}

void recipe_desk::applied_is(zxid applied) {
  applied_ = std::max(applied_, applied);
  while (!early_.empty() && early_.begin()->first <= applied_)
    finish_early(calls_.find(early_.begin()->second));
}

std::optional<remote_answer> recipe_desk::take_early(own_call& one) {
  if (one.early) early_.erase({one.early->what.zxid, one.made.number});
  return std::exchange(one.early, std::nullopt);
}

void recipe_desk::finish_early(calls::iterator one) {
  if (auto answer = take_early(one->second))
    finish(one, std::move(answer->what), answer->generation);
}

void recipe_desk::tell(server_id to, role::recipe::answered&& what, std::uint64_t generation) {
  const auto link = links_.find(to);
  if (link == links_.end()) return;  // the call will be made again
  remote_answer answer{std::move(what), generation};
  repeated_[to].compress(answer);
  around_.send(to, link->second, std::move(answer));
}

void recipe_desk::forget_guests(server_id from) {
  std::vector<std::uint64_t> gone;
  for (const auto& [key, number] : guest_numbers_)
    if (key.first == from) gone.push_back(key.second);
  for (const auto number : gone)
    take(from, remote_forget{number});
}

}  // namespace troupe::rpc
