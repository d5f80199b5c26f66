/// Tests any recipe on three simulated servers, with faults from a seed.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/typed_recipe.hpp>
#include <troupe/testing/sim_ensemble.hpp>

namespace troupe::testing {

/// Returns the number of seeds that a simulation should try: the environment's `TROUPE_SEEDS`
/// (default 100) divided by `divisor`, and at least one.
[[nodiscard]] std::uint64_t seed_count(std::uint64_t divisor = 1);

/// A call that the fixture repeats, with the same request id, until a leader answers it.
template <class Results>
struct pending_call {
  std::uint64_t number = 0;
};

/// The answer to a call. `reply->getSize()` reads the results, and throws after an error.
template <class Results>
struct reply {
  error_code error = error_code::ok;
  std::string why;
  role::recipe::refusal_facts about;
  std::optional<sdk::record<Results>> results;

  const typename Results::Reader* operator->() const {
    if (!results) throw std::runtime_error{formatted("{}: {}", to_string(error), why)};
    return &**results;
  }
};

/// Who makes a call, and how long it may wait.
struct call_settings {
  session_id session = {};
  std::int64_t wait_ms = 0;  ///< Negative: without limit.
  identities who = {};
  std::uint64_t request_id = 0;  ///< Zero: a new one.
  std::string mount = {};        ///< Of another recipe than the one under test.
};

///     recipe_fixture world{seed, register_types, "/barrier", "type: recipe.barrier"};
///     world.ensemble().disturb(5s);  // Servers crash, pause and lose their network.
///     auto reply = world.call(&Barrier::Client::joinRequest, {world.session(1)},
///                             [](auto params) { params.setGroup("cooks"); });
class recipe_fixture {
public:
  /// `component`: the recipe's entry in a deployment file, without its braces and its mount.
  /// `others` and `plugins`: more components and their libraries, as in `sim_ensemble_options`.
  /// @throws std::runtime_error if the ensemble does not start.
  recipe_fixture(std::uint64_t seed, std::function<void(sdk::catalog&)> add_types,
                 const std::string& mount, const std::string& component,
                 const std::string& others = {}, const std::string& plugins = {});
  ~recipe_fixture();
  recipe_fixture(const recipe_fixture&) = delete;
  recipe_fixture& operator=(const recipe_fixture&) = delete;

  [[nodiscard]] sim_ensemble& ensemble() noexcept { return ensemble_; }
  /// The session of the client in a member, opened if there is none. A crash of the member ends it.
  session_id session(std::uint32_t member);

  /// Starts a call whose parameters `fill` sets.
  template <class Client, class Params, class Results, class Fill>
  pending_call<Results> begin(sdk::request_function<Client, Params, Results> method,
                              const call_settings& how, Fill fill) {
    const auto number = calls_.size() + 1;
    const auto params = sdk::write_params<Params>([&](auto root) {
      if constexpr (sdk::detail::has_options<Params>) {
        root.initCall().setRequestId(how.request_id != 0 ? how.request_id : ~number);
        root.getCall().setTimeoutMs(how.wait_ms);
      }
      fill(root);
    });
    calls_[number].call = {how.mount.empty() ? mount_ : how.mount, sdk::detail::method_of(method),
                           params, how.session, how.who};
    repeat_calls();
    return {number};
  }

  /// Runs the world until the call is answered.
  /// @throws std::runtime_error after two minutes of virtual time.
  template <class Results>
  reply<Results> finish(pending_call<Results> call) {
    const auto& answer = await(call.number);
    reply<Results> made{answer.error, answer.why, answer.about, std::nullopt};
    if (answer.error == error_code::ok)
      made.results.emplace(sdk::detail::open_message(answer.results.view()));
    return made;
  }

  template <class Client, class Params, class Results, class Fill>
  reply<Results> call(sdk::request_function<Client, Params, Results> method,
                      const call_settings& how, Fill fill) {
    return finish(begin(method, how, std::move(fill)));
  }

  /// Calls any recipe as `troupe call` does, and returns the results in JSON. The component under
  /// test has the name `recipe`.
  /// @throws std::runtime_error if the call fails.
  std::string call_json(const std::string& component, const std::string& method,
                        const std::string& params, session_id session = {}, identities caller = {});

  template <class Results>
  [[nodiscard]] bool is_answered(pending_call<Results> call) const {
    return calls_.at(call.number).answer.has_value();
  }
  /// The caller no longer wants the outcome.
  template <class Results>
  void cancel(pending_call<Results> call) {
    ensemble_.host().cancel(calls_.at(call.number).attempt);
  }

  /// Runs the world, and meanwhile repeats the calls that have lost their leader.
  void run_for(nanoseconds length);
  /// The ensemble follows a step of its members' wall clocks within this time.
  static constexpr std::chrono::seconds step_time{70};
  /// Steps all wall clocks by more than a second, and runs the world for `step_time`.
  void step_calendar(milliseconds by);

private:
  struct tracked_call {
    sim_call call;
    std::uint64_t attempt = 0;  ///< Its number at the host; zero if no attempt is open.
    std::uint32_t member = 0;   ///< Where that attempt went.
    std::optional<sim_host::answer> answer;
  };

  void repeat_calls();
  const sim_host::answer& await(std::uint64_t number);

  sim_ensemble ensemble_;
  std::string mount_;
  std::map<std::uint64_t, tracked_call> calls_;
  std::uint64_t json_calls_ = 0;
};

}  // namespace troupe::testing
