// Calls of a recipe's methods, and what becomes of what the recipe's own code throws,
// or where it hangs.
#include <algorithm>
#include <cstddef>
#include <exception>
#include <functional>
#include <stdexcept>
#include <string_view>
#include <utility>

#include <troupe/sdk/log.hpp>
#include <troupe/sdk/recipe.hpp>

#include "runtime/sdk/faults/scoped_guard.hpp"
#include "runtime/sdk/schema/served_schemas.hpp"

namespace troupe::sdk {
namespace {

/// So many are made at a time: each may look at as much of the tree as a decision may, and whoever
/// reaches a port can ask for them.
constexpr std::size_t most_pages = 4;
/// The last eighth of `max_calls` is kept for sessions with fewer unanswered calls than this.
constexpr std::size_t max_calls_in_reserve = 8;
/// The calls without a session count as calls of this one.
constexpr session_id all_sessionless{~std::uint64_t{0}};

/// What was thrown, as text.
std::string text_of(const std::exception_ptr& thrown) {
  try {
    std::rethrow_exception(thrown);
  } catch (const std::exception& e) {
    return e.what();
  } catch (...) {
    return "the thrown object is not a std::exception";
  }
}

/// Without a request id only the same method with the same parameters is the same call.
call_identity identity_of(const role::recipe::call& call) {
  // Each attempt with a caller's key has a temporary session of its own.
  if (call.request_id != 0 && call.scope == retry_scope::caller) return {{}, call.request_id};
  if (call.request_id != 0) return {call.session, call.request_id};
  const auto method = call.interface_id + call.method;
  return {call.session, std::hash<std::string_view>{}(call.params.view()) ^ method};
}

/// Tells at its end what became of something that a client dropped.
class release_ticket {
public:
  release_ticket(const role::recipe::released& message, std::function<role::recipe::answered()> end)
      : from_(message.from), number_(message.number), end_(std::move(end)) {}
  ~release_ticket() {
    if (!from_) return;
    auto answer = end_();
    answer.call = number_;
    from_.send(std::move(answer));
  }
  release_ticket(const release_ticket&) = delete;
  release_ticket& operator=(const release_ticket&) = delete;

private:
  const role::recipe::caller from_;
  const std::uint64_t number_;
  const std::function<role::recipe::answered()> end_;
};

}  // namespace

void recipe_actor::guarded(handler_kind kind, std::string_view what,
                           const std::function<void()>& body) {
  try {
    const handler_scope running{*owner_, kind, what, asked_by_};
    body();
  } catch (...) {
    fail("the recipe at " + mount_ + " threw an exception in " + std::string{what} + ": " +
         text_of(std::current_exception()) + "; report this to the plugin's author");
  }
}

void recipe_actor::guard(std::shared_ptr<const mount_guard> how) {
  // Before the start there is no gate, and `attached` wraps the guard.
  guard_ = how && gate_
               ? faults::with_scopes(std::move(how), owner_, gate_, handlers_check_permissions_)
               : std::move(how);
}

void recipe_actor::serve(recipe_method what, handler how) {
  const metric_labels labels{{"method", what.name}, {"mount", mount_}};
  auto calls = context_.metrics->counter("troupe_recipe_calls_total",
                                         "Calls that reached a handler, by method.", labels);
  auto failed = context_.metrics->counter(
      "troupe_recipe_calls_failed_total",
      "Calls whose handler threw an unexpected exception, which indicates a bug in the recipe.",
      labels);
  served_schemas_->add(what);
  methods_[{what.interface_id, what.ordinal}] = {std::move(what.name), std::move(how),
                                                 std::move(calls), std::move(failed)};
}

void recipe_actor::take(const role::recipe::call& message) {
  const auto refused = [&](const sdk::counter& counter, error_code error, std::string why) {
    counter.add();
    tell(message.from, {message.number, error, std::move(why), {}, {}});
  };
  if (!server_leads_ || stopping_)
    return refused(counters_.not_led, error_code::not_leader,
                   "this server is not the leader; retry");
  const auto session = counted_as(message);
  if (const auto limit = over_limit(session)) return refuse_throttled(message, *limit);
  const bool is_page = message.interface_id == role::recipe::page_interface;
  const bool client_wants_page = is_page && message.session.value != 0;
  if (client_wants_page || !methods_.contains({message.interface_id, message.method}))
    return refused(counters_.unknown_method, error_code::unimplemented,
                   "the recipe at this mount has no such method" +
                       newer_caller_advice(*owner_, context_.deployment.server));
  if (const auto problem = served_schemas_->check(message)) {
    if (problem->error != error_code::unimplemented)
      return tell(message.from, {message.number, problem->error, problem->reason, {}, {}});
    return refused(counters_.unknown_field, problem->error,
                   problem->reason + newer_caller_advice(*owner_, context_.deployment.server));
  }
  auto& waiting = of_session_[session.value];
  if (is_page && waiting >= most_pages)
    return refuse_throttled(
        message,
        {"too many requests for the recipe's pages are in progress; retry later", most_pages});
  ++waiting;
  if (!leads_)
    early_.push_back(message);
  else
    run(message);
}

void recipe_actor::take(const role::recipe::released& message) {
  releasing_ = std::make_shared<release_ticket>(message, [lead = lead_] {
    const auto error = lead->lasts ? error_code::ok : error_code::not_leader;
    return role::recipe::answered{0, error, {}, {}, {}, lead->seen};
  });
  if (leads_ && !halted_)
    guarded(handler_kind::hook, "on_released", [&] { on_released(message.capability); });
  releasing_.reset();
}

std::optional<recipe_actor::limit_reached> recipe_actor::over_limit(session_id session) const {
  if (calls_.size() + early_.size() >= max_calls_)
    return limit_reached{"too many calls are waiting for an answer (max_calls); retry later",
                         max_calls_};
  const auto found = of_session_.find(session.value);
  if (found != of_session_.end() && found->second >= max_calls_per_session_)
    return limit_reached{"too many calls of this session, or without a session, are waiting for "
                         "an answer (max_calls_per_session); retry later",
                         max_calls_per_session_};
  const bool only_reserve_left = calls_.size() + early_.size() >= max_calls_ - max_calls_ / 8;
  // Calls without a session come from many clients, and the HTTP gateway bounds each client's.
  if (only_reserve_left && session != all_sessionless && found != of_session_.end() &&
      found->second >= max_calls_in_reserve)
    return limit_reached{"this session has many unanswered calls, and the rest of max_calls is "
                         "kept for other sessions; retry later",
                         max_calls_};
  return std::nullopt;
}

void recipe_actor::refuse_throttled(const role::recipe::call& message, const limit_reached& limit) {
  counters_.throttled.add();
  role::recipe::answered answer{message.number, error_code::throttled, limit.why, {}, {}};
  answer.about = {mount_, limit.limit, limit.limit + 1};
  tell(message.from, std::move(answer));
  if (const auto left_out = throttled_lines_.take(context_.ports.clock.now()))
    log::warning("recipe_throttled", {{"plugin", context_.plugin},
                                      {"component", context_.name},
                                      {"mount", mount_},
                                      {"session", to_string(message.session)},
                                      {"reason", limit.why},
                                      {"left_out", *left_out},
                                      {"do", "find the clients that send so many calls, or raise "
                                             "the option if the reason names one"}});
}

void recipe_actor::run(const role::recipe::call& message) {
  const auto& called = methods_.at({message.interface_id, message.method});
  const auto number = next_call_++;
  asked_by_ = identity_of(message);
  calls_[number] = {message.from, message.number, counted_as(message), asked_by_, message.who};
  numbers_[{message.from.pointer().get(), message.number}] = number;
  if (!authorize(number, message.interface_id == role::recipe::page_interface) ||
      refuse_quarantined(number, called.name)) {
    asked_by_ = {};
    return;
  }
  called.calls.add();
  unweighed_bytes_ = message.params.size();
  try {
    const handler_scope running{*owner_, handler_kind::call, called.name, asked_by_};
    called.how({number, message.capability, message.session, message.who, message.params,
                message.request_id, message.scope});
  } catch (const bad_call& wrong) {
    refuse(number, error_code::bad_arguments, called.name + ": " + wrong.what());
  } catch (...) {
    const auto reason = text_of(std::current_exception());
    called.failed.add();
    log::error("recipe_call_failed", {{"plugin", context_.plugin},
                                      {"component", context_.name},
                                      {"mount", mount_},
                                      {"call", called.name},
                                      {"session", to_string(message.session)},
                                      {"reason", reason},
                                      {"do", "report this to the plugin's author"}});
    refuse(number, error_code::system_error,
           called.name + " failed: " + reason + "; report this to the plugin's author");
  }
  asked_by_ = {};
  unweighed_bytes_ = 0;
}

void recipe_actor::go_on_with(std::uint64_t call, const std::function<void()>& rest) {
  const auto found = calls_.find(call);
  const auto before = asked_by_;
  if (found != calls_.end()) asked_by_ = found->second.identity;
  const handler_scope running{asked_by_};
  rest();
  asked_by_ = before;
}

std::optional<std::uint64_t> recipe_actor::find(const role::recipe::caller& from,
                                                std::uint64_t number) const {
  const auto found = numbers_.find({from.pointer().get(), number});
  if (found == numbers_.end()) return std::nullopt;
  return found->second;
}

/// Whether this call was among those that wait for the watch; it is not any more.
bool recipe_actor::take_early(const role::recipe::caller& from, std::uint64_t number) {
  const auto found = std::find_if(early_.begin(), early_.end(), [&](const auto& one) {
    return one.number == number && one.from.pointer() == from.pointer();
  });
  if (found == early_.end()) return false;
  count_down(counted_as(*found));
  early_.erase(found);
  return true;
}

std::optional<recipe_actor::open_call> recipe_actor::take_call(std::uint64_t call) {
  const auto found = calls_.find(call);
  if (found == calls_.end()) return std::nullopt;
  auto one = std::move(found->second);
  calls_.erase(found);
  count_down(one.session);
  numbers_.erase({one.from.pointer().get(), one.number});
  return one;
}

void recipe_actor::serve_page(handler how) {
  serve({role::recipe::page_interface, 0, "page"}, [how = std::move(how)](recipe_call call) {
    call.params = blob{role::recipe::page_request{call.params.view()}.path()};
    how(call);
  });
}

/// Calls without a session share one count, apart from that of the pages.
session_id recipe_actor::counted_as(const role::recipe::call& message) {
  const bool is_page = message.interface_id == role::recipe::page_interface;
  return message.session.value == 0 && !is_page ? all_sessionless : message.session;
}

void recipe_actor::count_down(session_id session) {
  const auto found = of_session_.find(session.value);
  if (found != of_session_.end() && --found->second == 0) of_session_.erase(found);
}

void recipe_actor::answer(std::uint64_t call, blob results,
                          std::vector<std::uint64_t> capabilities) {
  auto one = take_call(call);
  if (!one) return;
  refusal_facts about{.object = std::move(one->object)};
  tell(one->from, {one->number,
                   error_code::ok,
                   {},
                   std::move(results),
                   std::move(capabilities),
                   {},
                   std::move(about)});
}

void recipe_actor::note_effect(std::uint64_t call) {
  if (const auto found = calls_.find(call); found != calls_.end()) found->second.has_effect = true;
}

void recipe_actor::refuse(std::uint64_t call, error_code error, std::string why,
                          role::recipe::refusal_facts about) {
  if (error == error_code::quarantined) counters_.quarantined.add();
  if (error == current_outcome_.first && about.path.empty() && about.limit == 0)
    about = current_outcome_.second;
  auto one = take_call(call);
  if (!one) return;
  if (about.object.empty()) about.object = std::move(one->object);
  if (one->has_effect && may_precede_retry_lookup(error)) {
    error = error_code::operation_timeout;
    why = "the call may have taken effect before it was ended: " + why;
  }
  tell(one->from, {one->number, error, std::move(why), {}, {}, {}, std::move(about)});
}

/// Whatever it says, it comes from what the recipe has heard of.
void recipe_actor::tell(const role::recipe::caller& who, role::recipe::answered&& what) const {
  what.zxid = lead_->seen;
  who.send(std::move(what));
}

}  // namespace troupe::sdk
