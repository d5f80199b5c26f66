#include <troupe/testing/recipe_fixture.hpp>

#include <algorithm>
#include <cstdlib>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

#include "runtime/testing/json_call.hpp"

namespace troupe::testing {
namespace {

constexpr std::chrono::milliseconds repeat_interval{10};
constexpr std::chrono::minutes answer_limit{2};
/// About the time of a commit.
constexpr std::uint64_t max_abandon_delay_ns = 2'000'000;

/// Lets an attempt get to a random step, starts its retry, and abandons it. Returns the retry.
std::uint64_t replace_attempt(sim_ensemble& ensemble, std::uint32_t member, const sim_call& call,
                              std::uint64_t attempt) {
  auto& random = ensemble.world().random();
  auto& host = ensemble.host();
  ensemble.run_for(nanoseconds{random.below(max_abandon_delay_ns)});
  const auto retry = host.begin(member, call);
  random.chance(1, 2) ? host.cancel(attempt) : host.forget(attempt);
  return retry;
}

}  // namespace

std::uint64_t seed_count(std::uint64_t divisor) {
  const auto* const text = std::getenv("TROUPE_SEEDS");
  return std::max<std::uint64_t>((text != nullptr ? std::stoull(text) : 100) / divisor, 1);
}

recipe_fixture::recipe_fixture(std::uint64_t seed, std::function<void(sdk::catalog&)> add_types,
                               const std::string& mount, const std::string& component,
                               const std::string& others, const std::string& plugins)
    : ensemble_(seed, {.components =
                           formatted("  recipe: {{ {}, mount: {} }}\n{}", component, mount, others),
                       .add = std::move(add_types),
                       .host = true,
                       .plugins = plugins}),
      mount_(mount) {
  sdk::log::set_level(sdk::log::level::none);
  if (!ensemble_.start()) throw std::runtime_error{"the simulated ensemble does not start"};
}

recipe_fixture::~recipe_fixture() { sdk::log::set_level(sdk::log::level::info); }

session_id recipe_fixture::session(std::uint32_t member) {
  auto& client = ensemble_.client(member);
  if (!ensemble_.run_until([&] { return client.session() || client.open(); }))
    throw std::runtime_error{formatted("member {} gives no session", member)};
  return client.session();
}

std::string recipe_fixture::call_json(const std::string& component, const std::string& method,
                                      const std::string& params, session_id session,
                                      identities caller) {
  constexpr auto first_request_id = std::uint64_t{1} << 62;  // Apart from those of typed calls.
  return call_in_json(ensemble_, {component, method, params, session, std::move(caller),
                                  first_request_id + json_calls_++});
}

/// As a gateway does, the fixture abandons an attempt as soon as another member leads. Once faults
/// have begun, it also abandons half of the attempts that have a request id, as clients do.
void recipe_fixture::repeat_calls() {
  auto& host = ensemble_.host();
  const auto leader = ensemble_.leader();
  for (auto& [number, tracked] : calls_) {
    if (tracked.answer) continue;
    const auto* const answer = host.find(tracked.attempt);
    if (answer != nullptr && answer->error != error_code::not_leader &&
        answer->error != error_code::operation_timeout) {
      tracked.answer = *answer;
    } else if (leader && (host.ended(tracked.attempt) || tracked.member != *leader)) {
      host.forget(tracked.attempt);
      tracked.member = *leader;
      tracked.attempt = host.begin(*leader, tracked.call);
      if (ensemble_.faults() > 0 && tracked.call.method.options_pointer &&
          ensemble_.world().random().chance(1, 2))
        tracked.attempt = replace_attempt(ensemble_, *leader, tracked.call, tracked.attempt);
    }
  }
}

void recipe_fixture::run_for(nanoseconds length) {
  for (const auto end = ensemble_.world().now() + length; ensemble_.world().now() < end;) {
    ensemble_.run_for(repeat_interval);
    repeat_calls();
  }
}

void recipe_fixture::step_calendar(milliseconds by) {
  for (std::uint32_t member = 1; member <= ensemble_.size(); ++member)
    ensemble_.server(member).clock().jump_wall(by);
  run_for(step_time);
}

const sim_host::answer& recipe_fixture::await(std::uint64_t number) {
  const auto& answer = calls_.at(number).answer;
  for (const auto end = ensemble_.world().now() + answer_limit; !answer; run_for(repeat_interval)) {
    if (ensemble_.world().now() > end) throw std::runtime_error{"the call is not answered"};
  }
  return *answer;
}

}  // namespace troupe::testing
