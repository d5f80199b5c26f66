#include "actors/gateway/rpc/recipe_desk.hpp"

#include <algorithm>
#include <chrono>
#include <vector>

#include <troupe/base/znode_path.hpp>

#include "actors/gateway/rpc/codec/recipe_link.hpp"

namespace troupe::rpc {
namespace {

/// Hands the answer on, under the number that the asker gave.
class forwarding_sink final : public recipe_sink {
public:
  forwarding_sink(role::recipe::caller to, std::uint64_t number)
      : to_(std::move(to)), number_(number) {}
  void answered(role::recipe::answered&& with, std::uint64_t /*generation*/) override {
    with.call = number_;
    to_.send(std::move(with));
  }

private:
  const role::recipe::caller to_;
  const std::uint64_t number_;
};

/// Whether `answer` refuses a repeated call without showing that its earlier attempts had no
/// effect. Generation zero marks the refusal of a gateway, which no recipe has seen.
bool leaves_outcome_open(const role::recipe::call& call, const role::recipe::answered& answer,
                         std::uint64_t generation) {
  if (answer.error == error_code::ok || answer.error == error_code::operation_timeout) return false;
  if (call.interface_id == role::recipe::page_interface && !call.session) return false;
  // Only a decision that would change something finds the tree full.
  const bool is_tree_full = answer.error == error_code::not_read_only && answer.about.limit != 0;
  if (call.request_id != 0 && (answer.about.after_lookup || is_tree_full)) return false;
  return generation == 0 || may_precede_retry_lookup(answer.error);
}

}  // namespace

std::uint64_t recipe_desk::call(const std::string& mount, recipe_capability target,
                                role::recipe::call made, std::unique_ptr<recipe_sink> sink) {
  const auto number = next_++;
  made.number = number;
  made.capability = target.number;
  own_call one{mount, target, std::move(made), std::move(sink)};
  one.begun = around_.now();
  traffic_.add(one.begun, {1, one.made.params.size(), 0}, mount);
  route(calls_.emplace(number, std::move(one)).first);
  return number;
}

void recipe_desk::release(const std::string& mount, recipe_capability what,
                          std::shared_ptr<recipe_release> told) {
  const auto number = next_++;
  own_call one{mount, what, {}, nullptr, std::move(told)};
  one.made.number = number;
  one.is_release = true;
  route(calls_.emplace(number, std::move(one)).first);
}

void recipe_desk::cancel(std::uint64_t number, std::shared_ptr<recipe_release> told) {
  const auto found = calls_.find(number);
  if (found == calls_.end()) return;
  auto& one = found->second;
  // Nobody else has ever heard of it.
  if (!one.was_sent) return void(calls_.erase(found));
  one.sink.reset();
  one.told = std::move(told);
  one.cancelled = true;
  if (one.early && !one.early->what.capabilities.empty()) return finish_early(found);
  // It is answered all the same.
  if (one.where == place::here)
    mounts_.at(one.mount).recipe.send(role::recipe::cancel{around_.self(), number});
  if (one.where == place::elsewhere)
    around_.send(*leader_, *leaders_link(), remote_cancel{one.attempt});
}

void recipe_desk::forget(std::uint64_t number) {
  const auto found = calls_.find(number);
  if (found == calls_.end()) return;
  auto& one = found->second;
  if (one.where == place::here)
    mounts_.at(one.mount).recipe.send(role::recipe::forget{around_.self(), number});
  abandon(one);
  calls_.erase(found);
}

void recipe_desk::show(const role::recipe::show& message) {
  const auto refuse = [&](error_code error, std::string why) {
    message.from.send(role::recipe::answered{message.number, error, std::move(why), {}, {}});
  };
  if (message.path.find('\0') != std::string::npos)
    return refuse(error_code::bad_arguments, "the path of a recipe's web page contains a zero "
                                             "byte; remove it");
  if (auto reason = failed_.explain(message.path))
    return refuse(error_code::system_error, *std::move(reason));
  const auto at = std::find_if(mounts_.begin(), mounts_.end(), [&](const auto& one) {
    return is_at_or_below(message.path, one.first);
  });
  if (at == mounts_.end())
    return refuse(error_code::no_node, "no recipe is mounted at " + message.path +
                                           "; `troupe recipe list` shows the mounts");
  if (!leads_ && !leaders_link())
    return refuse(error_code::not_leader,
                  "this server has no leader; retry, or use another member");
  role::recipe::call made;
  made.interface_id = role::recipe::page_interface;
  auto request = message.path;
  for (const auto& flag : message.flags)
    request += '\0' + flag;
  made.params = blob{std::string_view{request}};
  made.who = message.caller;
  call(at->first, {}, std::move(made),
       std::make_unique<forwarding_sink>(message.from, message.number));
}

void recipe_desk::close() {
  for (const auto& [number, one] : std::exchange(calls_, {}))
    if (one.told) one.told->lost();
  attempts_.clear();
  early_.clear();
  guests_.clear();
  guest_numbers_.clear();
  mounts_.clear();
  links_.clear();
  repeated_.clear();
  leader_.reset();
  leads_ = false;
}

// ------------------------------------------------------------------ the way

std::optional<std::uint64_t> recipe_desk::leaders_link() const {
  if (!leader_) return std::nullopt;
  const auto found = links_.find(*leader_);
  if (found == links_.end()) return std::nullopt;
  return found->second;
}

/// Sends a call to where it can be served, if that is known; else it waits.
void recipe_desk::route(calls::iterator one) {
  one->second.in_doubt = one->second.was_sent;
  if (leads_) return call_here(one);
  if (const auto link = leaders_link()) return call_leader(one, *link);
  if (one->second.is_release) lose(one);
}

void recipe_desk::leave(own_call& one) {
  take_early(one);
  attempts_.erase(one.attempt);
  one.where = place::nowhere;
}

/// Whoever has the call must not keep it, or what it gets: nobody would hear an answer. Without the
/// link it went by, that is forgotten there anyway.
void recipe_desk::abandon(own_call& one) {
  const auto link = links_.find(one.at);
  if (one.where == place::elsewhere && !one.is_release && link != links_.end() &&
      link->second == one.link)
    around_.send(one.at, one.link, remote_forget{one.attempt});
  leave(one);
}

/// Nobody knows whether it was done, or who could do it.
void recipe_desk::lose(calls::iterator one) {
  const auto gone = calls_.extract(one);
  if (gone.mapped().told) gone.mapped().told->lost();
}

/// Those that are nowhere, and those that were at a place which is lost.
void recipe_desk::route_all(place lost) {
  for (auto one = calls_.begin(); one != calls_.end();) {
    const auto next = std::next(one);
    if (one->second.where == lost) abandon(one->second);
    if (one->second.where == place::nowhere) one->second.is_release ? lose(one) : route(one);
    one = next;
  }
}

/// The time for which a call may wait stands in its parameters, and is that of its client, however
/// often the call is made. Without a request id they alone say which call it is, and stay the same.
blob recipe_desk::params_now(const own_call& one) const {
  const auto waited = std::chrono::duration_cast<milliseconds>(around_.now() - one.begun);
  if (waited.count() <= 0 || one.made.request_id == 0) return one.made.params;
  return codec::with_wait(one.made.params, waited);
}

void recipe_desk::call_here(calls::iterator found) {
  auto& one = found->second;
  if (auto why = refusal(one.mount, one.target)) {
    why->call = found->first;
    return finish(found, std::move(*why), 0);
  }
  const auto& recipe = mounts_.at(one.mount).recipe;
  one.where = place::here;
  one.was_sent = true;
  if (one.is_release)
    return recipe.send(role::recipe::released{one.target.number, around_.self(), found->first});
  auto made = one.made;
  made.from = around_.self();
  made.params = params_now(one);
  recipe.send(std::move(made));
  if (one.cancelled) recipe.send(role::recipe::cancel{around_.self(), found->first});
}

void recipe_desk::call_leader(calls::iterator found, std::uint64_t link) {
  auto& one = found->second;
  one.where = place::elsewhere;
  one.was_sent = true;
  // An answer to an earlier attempt must not be taken for one to this.
  one.attempt = next_++;
  one.at = *leader_;
  one.link = link;
  attempts_.emplace(one.attempt, found->first);
  if (one.is_release)
    return around_.send(*leader_, link, remote_release{one.attempt, one.mount, one.target});
  const auto& made = one.made;
  around_.send(*leader_, link,
               remote_call{one.attempt, one.mount, one.target, made.interface_id, made.method,
                           params_now(one), made.session, made.who, made.request_id, made.scope});
  // What was cancelled before the way was lost may still have got something.
  if (one.cancelled) around_.send(*leader_, link, remote_cancel{one.attempt});
}

void recipe_desk::epoch_is(std::uint32_t epoch) {
  const auto former = std::exchange(epoch_, epoch);
  if (former != 0 && former != epoch) ++era_;
}

void recipe_desk::leader_is(std::optional<server_id> leader, bool this_server) {
  const bool moved = leads_ != this_server || (!this_server && leader_ != leader);
  leader_ = this_server ? std::nullopt : leader;
  if (!moved) return;
  // Recipes begin anew when they come to lead, and number their capabilities anew.
  if (std::exchange(leads_, this_server) != this_server)
    for (auto& [path, one] : mounts_)
      one.generation = around_.random();
  route_all(place::elsewhere);
}

void recipe_desk::link_up(server_id peer, std::uint64_t link) {
  links_[peer] = link;
  repeated_.erase(peer);
  if (leader_ == peer) route_all(place::elsewhere);
}

void recipe_desk::link_down(server_id peer, std::uint64_t link) {
  const auto found = links_.find(peer);
  if (found == links_.end() || found->second != link) return;
  links_.erase(found);
  repeated_.erase(peer);
  forget_guests(peer);
  if (leader_ == peer) route_all(place::elsewhere);
}

void recipe_desk::retry() {
  retrying_ = false;
  route_all(place::nowhere);
}

void recipe_desk::tick() {
  for (auto& [number, one] : calls_) {
    if (!one.sink || !one.sink->session_is_gone()) continue;
    role::recipe::answered gone;
    gone.call = number;
    gone.error = error_code::session_expired;
    gone.why = "the session has ended during the call, which may have taken effect; open a new "
               "session";
    // The call itself is cancelled when its client's side has heard this.
    std::exchange(one.sink, nullptr)->answered(std::move(gone), 0);
  }
}

// ------------------------------------------------------------------ answers

std::vector<role::recipe::mounted> recipe_desk::mounts() const {
  std::vector<role::recipe::mounted> all;
  for (const auto& [path, one] : mounts_)
    all.push_back({path, one.recipe, one.component, one.type, one.schema, one.interfaces,
                   one.console_page, one.uses_retry_store});
  for (const auto& recipe : failed_.configured())
    if (!is_mounted(recipe.mount)) all.push_back({recipe.mount, {}, recipe.component, recipe.type});
  return all;
}

void recipe_desk::on(const role::recipe::mounted& message) {
  forget_instance(message.mount);
  mounts_[message.mount] = {message.recipe, around_.random(),   message.component,   message.type,
                            message.schema, message.interfaces, message.console_page,
                            message.uses_retry_store};
  // One that was made anew knows nothing of the calls before.
  repeat_calls(message.mount);
}

void recipe_desk::unmount(const std::string& mount) {
  forget_instance(mount);
  repeat_calls(mount);
}

void recipe_desk::forget_instance(const std::string& mount) {
  failed_.started(mount);
  const auto former = mounts_.extract(mount);
  // A new era ends every connection that has a capability, also one of another recipe.
  if (former && former.mapped().gave_capabilities && leads_) ++era_;
}

void recipe_desk::repeat_calls(const std::string& mount) {
  std::vector<std::uint64_t> lost;
  for (const auto& [number, one] : guests_)
    if (one.mount == mount) lost.push_back(number);
  for (const auto number : lost) {
    role::recipe::answered again;
    again.call = number;
    again.error = error_code::not_leader;
    on(again);
  }
  for (auto one = calls_.begin(); one != calls_.end();) {
    const auto next = std::next(one);
    if (one->second.mount == mount && one->second.where == place::here) {
      leave(one->second);
      one->second.is_release ? lose(one) : route(one);
    }
    one = next;
  }
}

void recipe_desk::on(role::recipe::answered& message) {
  if (const auto found = guests_.find(message.call); found != guests_.end()) {
    const auto whose = std::move(found->second);
    guests_.erase(found);
    guest_numbers_.erase({whose.from, whose.number});
    message.call = whose.number;
    const auto at = mounts_.find(whose.mount);
    if (message.results.size() > most_recipe_bytes) refuse_answer(message, whose.mount);
    return tell(whose.from, std::move(message), at == mounts_.end() ? 0 : at->second.generation);
  }
  const auto found = calls_.find(message.call);
  if (found == calls_.end() || found->second.where != place::here) return;
  auto& giver = mounts_.at(found->second.mount);
  if (!message.capabilities.empty()) giver.gave_capabilities = true;
  finish(found, std::move(message), giver.generation);
}

void recipe_desk::finish(calls::iterator found, role::recipe::answered&& with,
                         std::uint64_t generation) {
  auto& one = found->second;
  leave(one);
  if (one.is_release && with.error != error_code::ok) return lose(found);
  // It is made again where somebody leads, to find what was done, or to do it. So is what was
  // cancelled: a decision under way may have come true when the lead was lost.
  if (with.error == error_code::not_leader) {
    if (!std::exchange(retrying_, true)) around_.retry_later();
    return;
  }
  if (one.in_doubt && leaves_outcome_open(one.made, with, generation)) {
    with.error = error_code::operation_timeout;
    with.why = "the call may have taken effect before a change of the leader or of its recipe, "
               "and its repetition was refused: " +
               with.why;
    // The client of a cancelled call must take back what the first attempt may have acquired.
    if (one.told) one.told->lost();
  }
  traffic_.add(around_.now(), {0, 0, with.results.size()}, one.mount);
  const auto gone = calls_.extract(found);
  if (gone.mapped().sink)
    gone.mapped().sink->answered(std::move(with), generation);
  else
    give_back(gone.mapped(), with, generation);
}

/// No link between servers would carry it, and the call would be made again for ever.
void recipe_desk::refuse_answer(role::recipe::answered& message, const std::string& mount) {
  const auto recipe = mounts_.find(mount);
  if (recipe != mounts_.end())
    for (const auto one : message.capabilities)
      recipe->second.recipe.send(role::recipe::released{one});
  message = {message.call,
             error_code::limit_exceeded,
             "the recipe's answer has " + std::to_string(message.results.size()) +
                 " bytes; the limit between members is " + std::to_string(most_recipe_bytes) +
                   " bytes; the call may have taken effect; request less data per call",
             {},
             {}};
}

/// What came for a call that was cancelled meanwhile is nobody's.
void recipe_desk::give_back(const own_call& of, const role::recipe::answered& gone,
                            std::uint64_t generation) {
  for (const auto one : gone.capabilities)
    release(of.mount, {one, generation}, of.told);
}

}  // namespace troupe::rpc
