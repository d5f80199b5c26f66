#include "runtime/testing/contract/late_attempts.hpp"

#include <cstddef>
#include <functional>
#include <optional>
#include <stdexcept>
#include <utility>

#include <troupe/base/text.hpp>

#include "runtime/testing/contract/contract_world.hpp"
#include "runtime/testing/contract/growth_check.hpp"

namespace troupe::testing {
namespace {

/// The members agree on their feature level in this time.
constexpr milliseconds level_agreement_time{1200};

/// One ensemble in which first attempts arrive after their repetitions.
class late_attempt_run {
public:
  /// @param method is kept at the name of the sample in progress.
  late_attempt_run(const recipe_contract& contract, std::uint64_t seed, const std::string& options,
                   std::string& method)
      : samples_(contract.samples), method_(method), world_(contract, seed, options) {
    world_.ensemble().run_for(level_agreement_time);
  }

  /// The repetition of a sample overtakes all earlier samples that its parameters do not refer to.
  /// It is then mostly refused, or finds nothing to do.
  void overtake_earlier_samples(std::size_t index) {
    const auto& sample = samples_[index];
    std::size_t played = 0;
    auto call = try_resolve(sample);
    for (; !call && played < index; call = try_resolve(sample))
      play(samples_[played++]);
    if (!call) return;
    method_ = sample.method;
    const auto before = world_.admin().settle();
    const auto reply = send_repetition(*call);
    // After an effect, the earlier samples need not succeed any more.
    if (first_difference(before, world_.admin().settle()).empty()) {
      while (played < index)
        play(samples_[played++]);
      prepare(sample);
    }
    deliver_first_attempt(*call, reply);
  }

  /// A full mount refuses the repetition of each sample that adds work, and then gets room.
  void refuse_for_room() {
    for (const auto& sample : samples_) {
      prepare(sample);
      if (sample.effect == call_effect::adds) {
        const auto call = world_.resolve(sample);
        world_.admin().fill(full_mount_bytes);
        world_.admin().settle();
        const auto reply = send_repetition(call);
        world_.admin().remove_ballast();
        deliver_first_attempt(call, reply);
        if (reply.succeeded) {
          world_.keep_results(call, reply);
          continue;
        }
      }
      send_sample(sample);
    }
  }

private:
  std::optional<contract_call> try_resolve(const sample_call& sample) {
    try {
      return world_.resolve(sample);
    } catch (const missing_placeholder&) {
      return std::nullopt;
    }
  }

  void prepare(const sample_call& sample) {
    method_ = sample.method;
    if (sample.prepare) sample.prepare(world_.admin().client());
    world_.admin().settle();
  }

  void send_sample(const sample_call& sample) {
    const auto call = world_.resolve(sample);
    const auto reply = world_.send(call);
    if (sample.effect == call_effect::waits) return;
    if (!reply.succeeded) throw std::runtime_error{"the sample fails with " + reply.text};
    world_.keep_results(call, reply);
  }

  void play(const sample_call& sample) {
    prepare(sample);
    send_sample(sample);
  }

  contract_reply send_repetition(contract_call call) {
    call.is_repeated = true;
    return world_.send(call);
  }

  void deliver_first_attempt(const contract_call& call, const contract_reply& repetition) {
    const auto error = repetition.error;
    // Any other error leaves the outcome of the first attempt open.
    if (error != error_code::ok && error != error_code::not_read_only && !is_final_refusal(error))
      return;
    const auto before = world_.admin().settle();
    world_.send(call);
    if (const auto path = first_difference(before, world_.admin().settle()); !path.empty()) {
      throw std::runtime_error{formatted(
          "the first attempt changes {} after its repetition has got {}", path, repetition.text)};
    }
  }

  const std::vector<sample_call>& samples_;
  std::string& method_;
  contract_world world_;
};

}  // namespace

std::vector<std::string> late_attempt_violations(const recipe_contract& contract,
                                                 std::uint64_t seed) {
  std::vector<std::string> violations;
  if (!contract.keeps_retry_records) return violations;
  const auto run = [&](const char* check, const std::string& options,
                       const std::function<void(late_attempt_run&)>& body) {
    std::string method = "(setup)";
    try {
      late_attempt_run world{contract, seed, options, method};
      body(world);
    } catch (const std::exception& error) {
      violations.push_back(formatted("{}: {}: {}", check, method, error.what()));
    }
  };
  for (std::size_t index = 0; index < contract.samples.size(); ++index) {
    const auto effect = contract.samples[index].effect;
    if (effect == call_effect::reads || effect == call_effect::waits) continue;
    run("late attempt", {},
        [&](late_attempt_run& world) { world.overtake_earlier_samples(index); });
  }
  run("late attempt (full mount)", formatted(", max_mount_bytes: {}B", full_mount_bytes),
      [](late_attempt_run& world) { world.refuse_for_room(); });
  return violations;
}

}  // namespace troupe::testing
