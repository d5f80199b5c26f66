#include "runtime/testing/contract/abandoned_calls.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <stdexcept>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/testing/recipe_fixture.hpp>

#include "runtime/testing/contract/abandoning_client.hpp"

namespace troupe::testing {
namespace {

constexpr std::int64_t short_wait_ms = 20, long_wait_ms = 120'000;
/// A call reaches the leader, or a waiting call notices a change, well within this time.
constexpr milliseconds reaction_time{30};
/// Covers the slowest sync of the simulated disks several times.
constexpr std::chrono::seconds max_reaction_time{2};

/// Names contain sessions, zxids and times, so runs are compared by their numbers of znodes.
struct znode_census {
  std::size_t ephemeral = 0;
  std::size_t persistent = 0;  ///< Outside `.sdk`, which holds timers.

  friend bool operator==(const znode_census&, const znode_census&) = default;
};

/// The samples need the identity that `contract_world::owner` names, which no port can give.
struct needs_other_identity {};

/// One ensemble with one client. Each function throws std::runtime_error at the first violation.
class abandon_run {
public:
  /// @param method is kept at the name of the sample in progress.
  abandon_run(const recipe_contract& contract, const sdk::recipe_schema& schema, std::uint64_t seed,
              client_port port, std::string& method)
      : contract_(contract), port_(port), method_(method), world_(contract, seed, schema),
        client_(world_, port) {
    world_.use_session(client_.session());
  }

  /// Plays the samples with one attempt each, and returns the census after each.
  std::vector<znode_census> play_undisturbed(nanoseconds pause) {
    std::vector<znode_census> counts;
    for (const auto& sample : contract_.samples) {
      world_.ensemble().run_for(pause);
      const auto call = begin(sample);
      const auto reply = client_.send(call);
      if (reply.error == error_code::no_auth) throw needs_other_identity{};
      finish(sample, call, reply);
      const bool changed = !settle().empty();
      if (has_key(call) && (sample.effect == call_effect::waits ? changed : writes(sample)))
        effective_.push_back(call);
      counts.push_back(census());
    }
    return counts;
  }

  /// After `play_undisturbed`: each call's first attempt arrives after all later calls.
  void deliver_late() {
    for (const auto& call : effective_)
      expect_no_late_effect(call);
  }

  void play_abandoning(abandon_plan plan, const std::vector<znode_census>& expected,
                       bool counts_persistent) {
    for (std::size_t index = 0; index < contract_.samples.size(); ++index) {
      const auto& sample = contract_.samples[index];
      const auto call = begin(sample);
      if (sample.effect == call_effect::waits)
        abandon_wait(call, plan.end);
      else if (writes(sample) && has_key(call))
        abandon_write(sample, call, plan);
      else
        finish(sample, call, client_.send(call));
      settle();
      expect_count("ephemeral", census().ephemeral, expected[index].ephemeral);
      if (counts_persistent)
        expect_count("persistent", census().persistent, expected[index].persistent);
    }
    world_.require_healthy();
  }

  /// Two attempts of a sample wait while the later samples run, until one of those ends the wait.
  void complete_wait(std::size_t index) {
    const auto& samples = contract_.samples;
    for (std::size_t earlier = 0; earlier < index; ++earlier) {
      const auto call = begin(samples[earlier]);
      finish(samples[earlier], call, client_.send(call));
      settle();
    }
    auto call = begin(samples[index]);
    const auto first = start_waiting(call), retry = start_waiting(call);
    for (std::size_t later = index + 1; later < samples.size(); ++later) {
      // A recipe may end the first attempt at once, in favour of the retry.
      const bool both_wait = !first->reply() && !retry->reply();
      play_beside_wait(samples[later]);
      method_ = call.method->name;
      if (both_wait && (has_succeeded(*first) || has_succeeded(*retry)))
        expect_same_outcome(call, *first, *retry);
    }
    call.wait_ms = 0;
    settle();
    if (has_succeeded(*retry)) expect_no_late_effect(call);
    world_.require_healthy();
  }

private:
  static bool writes(const sample_call& sample) {
    return sample.effect != call_effect::reads && sample.effect != call_effect::waits;
  }

  static bool has_succeeded(const port_connection& attempt) {
    return attempt.reply() && attempt.reply()->succeeded;
  }

  /// The native port has the key in the CallOptions, and HTTP in a header.
  [[nodiscard]] bool has_key(const contract_call& call) const {
    return call.method->has_options ||
           (port_ == client_port::http && contract_.keeps_retry_records);
  }

  contract_call begin(const sample_call& sample) {
    method_ = sample.method;
    if (sample.prepare) sample.prepare(world_.admin().client());
    if (sample.prepare || &sample == &contract_.samples.front()) settle();
    auto call = world_.resolve(sample);
    if (sample.effect == call_effect::waits) call.wait_ms = short_wait_ms;
    return call;
  }

  void finish(const sample_call& sample, const contract_call& call, const contract_reply& reply) {
    if (sample.effect == call_effect::waits) return;
    if (!reply.succeeded) throw std::runtime_error{"the sample fails with " + reply.text};
    world_.keep_results(call, reply);
  }

  /// Updates `image_`, and returns a path that has changed; empty if there is none.
  std::string settle() {
    const auto before = std::exchange(image_, world_.admin().settle());
    return first_difference(before, image_, contract_.keeps_retry_records);
  }

  [[nodiscard]] znode_census census() const {
    znode_census counted;
    for (const auto& [path, node] : image_) {
      if (node.stat.ephemeral_owner.value != 0)
        ++counted.ephemeral;
      else if (!is_at_or_below(path, private_znodes::root(world_.mount())))
        ++counted.persistent;
    }
    return counted;
  }

  static void expect_count(const std::string& kind, std::size_t found, std::size_t expected) {
    if (found == expected) return;
    throw std::runtime_error{formatted("the mount has {} {} znodes instead of {}, so an abandoned "
                                       "attempt has repeated, undone or taken something",
                                       found, kind, expected)};
  }

  static void expect_same_results(const contract_reply& first, const contract_reply& retry) {
    if (!first.succeeded || !retry.succeeded || first.text == retry.text) return;
    throw std::runtime_error{
        formatted("one attempt gets {}, and another {}", first.text, retry.text)};
  }

  void expect_no_late_effect(const contract_call& call) {
    if (!contract_.keeps_retry_records && !contract_.ignores_late_attempts) return;
    method_ = call.method->name;
    client_.send(call);
    if (const auto path = settle(); !path.empty())
      throw std::runtime_error{"an attempt that arrives after later calls changes " + path};
  }

  void abandon_write(const sample_call& sample, const contract_call& call, abandon_plan plan) {
    const auto [first, retry] = client_.abandon_and_retry(call, plan);
    // Without a record, nothing is left to tell what a release has returned.
    if (!contract_.keeps_retry_records && sample.effect == call_effect::frees) {
      if (retry.succeeded) world_.keep_results(call, retry);
      return;
    }
    finish(sample, call, retry);
    if (first && std::ranges::count(contract_.idempotent, sample.method) == 0)
      expect_same_results(*first, retry);
  }

  abandoning_client::attempt start_waiting(contract_call call) {
    call.wait_ms = long_wait_ms;
    auto attempt = client_.start(call);
    world_.ensemble().run_for(reaction_time);
    return attempt;
  }

  /// A third attempt is told that the wait is over. The second stays open, as on a connection whose
  /// loss its member has not noticed, and must take nothing from the later samples.
  void abandon_wait(const contract_call& call, attempt_end end) {
    auto first = start_waiting(call), second = start_waiting(call);
    settle();
    abandoning_client::abandon(first, end);
    if (const auto path = settle(); !path.empty())
      throw std::runtime_error{
          formatted("abandoning an attempt changes {} while its retry waits", path)};
    if (second->reply())
      throw std::runtime_error{"the retry does not wait, but gets " + second->reply()->text};
    auto last = call;
    if (world_.ensemble().world().random().chance(1, 2)) last.wait_ms = 0;
    client_.send(last);
    forsaken_.push_back(std::move(first));
    forsaken_.push_back(std::move(second));
  }

  /// The sample may fail, because the waiting call takes part as the samples do not expect.
  void play_beside_wait(const sample_call& sample) {
    std::optional<contract_call> call;
    try {
      call = begin(sample);
    } catch (const missing_placeholder&) {
      return;
    }
    if (const auto reply = client_.send(*call); reply.succeeded) finish(sample, *call, reply);
    world_.ensemble().run_for(reaction_time);
  }

  void expect_same_outcome(const contract_call& call, const port_connection& first,
                           const port_connection& retry) {
    const auto both_ended = [&] { return first.reply() && retry.reply(); };
    if (!world_.ensemble().run_until(both_ended, max_reaction_time))
      throw std::runtime_error{"one attempt succeeds, but the other goes on waiting"};
    // Two reads may see different states.
    if (std::ranges::any_of(contract_.samples, [&](const sample_call& sample) {
          return sample.method == call.method->name && writes(sample);
        }))
      expect_same_results(*first.reply(), *retry.reply());
  }

  const recipe_contract& contract_;
  const client_port port_;
  std::string& method_;
  contract_world world_;
  abandoning_client client_;
  mount_image image_;                                 ///< The mount at the last `settle`.
  std::vector<contract_call> effective_;              ///< The calls that have changed the mount.
  std::vector<abandoning_client::attempt> forsaken_;  ///< No client listens to these.
};

class abandon_checker {
public:
  abandon_checker(const recipe_contract& contract, const sdk::recipe_schema& schema,
                  std::uint64_t seed)
      : contract_(contract), schema_(schema), seed_(seed) {}

  std::vector<std::string> run_all() {
    std::map<client_port, std::vector<znode_census>> expected;
    for (const auto port : {client_port::http, client_port::native}) {
      run(port, "delayed", [&](abandon_run& world) {
        // One run is slow, which shows whether the number of znodes depends on the time.
        expected[port] = world.play_undisturbed(milliseconds{port == client_port::http ? 500 : 0});
        world.deliver_late();
      });
    }
    const bool is_steady =
        expected.size() == 2 && expected.begin()->second == expected.rbegin()->second;
    for (const auto& entry : expected)
      check_port(entry.first, entry.second, is_steady);
    return violations_;
  }

private:
  void check_port(client_port port, const std::vector<znode_census>& expected, bool is_steady) {
    for (std::uint64_t round = 0; round < std::max<std::uint64_t>(seed_count(20), 5); ++round) {
      const auto plan = abandon_plan::for_round(port, round);
      run(port, plan.describe(),
          [&](abandon_run& world) { world.play_abandoning(plan, expected, is_steady); });
    }
    for (std::size_t index = 0; index < contract_.samples.size(); ++index) {
      if (contract_.samples[index].effect == call_effect::waits)
        run(port, "while waiting", [&](abandon_run& world) { world.complete_wait(index); });
    }
  }

  void run(client_port port, const std::string& variant,
           const std::function<void(abandon_run&)>& body) {
    std::string method = "(setup)";
    try {
      abandon_run world{contract_, schema_, seed_ + runs_++, port, method};
      body(world);
    } catch (const needs_other_identity&) {
      return;  // The port gets no entry in `expected`, and so no further runs.
    } catch (const std::exception& error) {
      violations_.push_back(formatted("abandoned attempt ({}{}): {}: {}",
                                      port == client_port::http ? "HTTP, " : "native, ", variant,
                                      method, error.what()));
    }
  }

  const recipe_contract& contract_;
  const sdk::recipe_schema& schema_;
  const std::uint64_t seed_;
  std::uint64_t runs_ = 0;
  std::vector<std::string> violations_;
};

}  // namespace

std::vector<std::string> abandoned_call_violations(const recipe_contract& contract,
                                                   const sdk::recipe_schema& schema,
                                                   std::uint64_t seed) {
  return abandon_checker{contract, schema, seed}.run_all();
}

}  // namespace troupe::testing
