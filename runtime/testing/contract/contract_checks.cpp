// Runs all checks of the recipe contract.
#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <stdexcept>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/testing/recipe_contract.hpp>

#include "runtime/testing/contract/abandoned_calls.hpp"
#include "runtime/testing/contract/access_check.hpp"
#include "runtime/testing/contract/contract_log.hpp"
#include "runtime/testing/contract/contract_world.hpp"
#include "runtime/testing/contract/growth_check.hpp"
#include "runtime/testing/contract/late_attempts.hpp"
#include "runtime/testing/contract/message_check.hpp"
#include "runtime/testing/contract/restore_check.hpp"
#include "runtime/testing/contract/waiting_order.hpp"

namespace troupe::testing {
namespace {

/// The keyed calls of the second caller between a call and its last retry.
constexpr std::size_t intervening_calls = 200;

bool is_write(const sample_call& sample) {
  return sample.effect != call_effect::reads && sample.effect != call_effect::waits;
}

std::ptrdiff_t count_ephemerals(const mount_image& image) {
  return std::ranges::count_if(
      image, [](const auto& node) { return node.second.stat.ephemeral_owner.value != 0; });
}

/// Runs each check in a new world, and collects the violations.
class contract_checker {
public:
  contract_checker(const recipe_contract& contract, std::uint64_t seed, const contract_log& log)
      : contract_(contract), seed_(seed), log_(log) {}

  std::vector<std::string> run_all() {
    run("samples", [this] { check_samples(); });
    if (!violations_.empty()) return violations_;  // The other checks rely on the samples.
    run("retry", [this] { check_retry(true); });
    run("retry without a session", [this] { check_retry(false); });
    if (contract_.keeps_retry_records) run("reused key", [this] { check_reused_key(); });
    const auto limit = formatted(", max_mount_bytes: {}B", full_mount_bytes);
    run("full mount", [this] { check_full_mount(); }, limit);
    for (std::size_t index = 0; index < contract_.samples.size(); ++index)
      if (is_write(contract_.samples[index]))
        run("growth", [this, index] { check_growth(index); }, limit);
    run("messages", [this] { check_messages(); }, limit);
    run("garbage", [this] { check_unrelated_garbage(); });
    for (std::size_t index = 0; index < contract_.samples.size(); ++index)
      run("garbage", [this, index] { check_damaged_state(index); });
    run("restore", [this] { check_restores(contract_, *world_, method_); });
    run("denied caller", [this] { check_denied_caller(); });
    run("cancellation", [this] { check_cancellation(); });
    violations_.append_range(abandoned_call_violations(contract_, *schema_, seed_));
    violations_.append_range(late_attempt_violations(contract_, seed_));
    violations_.append_range(access_violations(contract_, seed_, log_));
    violations_.append_range(waiting_order_violations(contract_, *schema_, seed_));
    for (const auto& receiver : log_.anonymous_receivers())
      violations_.push_back(formatted("sender: (all): a message to {} has no sender; set it to "
                                      "txn.caller(), txn.acting_caller() or sdk::as_server",
                                      receiver));
    return violations_;
  }

private:
  void run(const char* check, const std::function<void()>& body, const std::string& options = {}) {
    check_ = check;
    method_ = "(setup)";
    try {
      world_.emplace(contract_, seed_, options);
      body();
      world_->require_healthy();
    } catch (const std::exception& error) {
      report(error.what());
    }
    world_.reset();
  }

  void report(const std::string& problem) {
    violations_.push_back(formatted("{}: {}: {}", check_, method_, problem));
  }

  /// Makes `sample` the subject of reports, and brings `image_` up to date.
  contract_call begin(const sample_call& sample) {
    method_ = sample.method;
    if (sample.prepare) sample.prepare(world_->admin().client());
    settle();
    return world_->resolve(sample);
  }

  /// Ends the check if the sample has failed, because later samples depend on it.
  void finish(const sample_call& sample, const contract_call& call, const contract_reply& reply) {
    if (sample.effect == call_effect::waits) return;
    if (!reply.succeeded) throw std::runtime_error{"the sample fails with " + reply.text};
    world_->keep_results(call, reply);
  }

  void play(const sample_call& sample) {
    const auto call = begin(sample);
    finish(sample, call, world_->send(call));
  }

  /// Updates `image_`, and returns a path that has changed; empty if there is none.
  std::string settle(bool count_rewrites = true) {
    const auto before = std::exchange(image_, world_->admin().settle());
    return first_difference(before, image_, count_rewrites);
  }

  void expect_no_change(const std::string& subject, bool count_rewrites = true) {
    if (const auto path = settle(count_rewrites); !path.empty())
      report(formatted("{} changes {}", subject, path));
  }

  void expect_refusal(const std::string& subject, const contract_reply& reply, error_code wanted) {
    if (reply.error == wanted) return expect_no_change(subject + " is refused, but");
    report(formatted("{} gets {} instead of {}", subject, reply.text, to_string(wanted)));
    settle();
  }

  void check_samples() {
    schema_ = world_->schema();
    std::set<const sdk::json_method*> covered;
    for (const auto& sample : contract_.samples) {
      const auto call = begin(sample);
      finish(sample, call, world_->send(call));
      if (sample.effect != call_effect::waits) covered.insert(call.method);
      if (call.method->is_read_only && is_write(sample))
        report("the sample writes, so a delayed attempt can do harm; remove $Recipe.readOnly");
      if (sample.effect == call_effect::reads)
        expect_no_change("a sample that `reads`");
      else if (settle().empty() && is_write(sample))
        report("the sample changes nothing; choose other parameters, or the effect `reads`");
      ephemerals_[&sample] = count_ephemerals(image_);
    }
    for (const auto& method : world_->schema().methods()) {
      method_ = method.name;
      if (!covered.contains(&method)) report("the method has no sample");
    }
  }

  void check_retry(bool with_session) {
    std::vector<std::pair<contract_call, contract_reply>> writes;
    for (const auto& sample : contract_.samples) {
      auto call = begin(sample);
      if (!with_session && call.method->sessionless) call.session = {};
      const auto first = world_->send(call);
      finish(sample, call, first);
      if (!is_write(sample)) continue;
      writes.emplace_back(call, first);
      if (!contract_.keeps_retry_records) world_->change_leader();
      settle();
      // Without a record, nothing is left to tell what a release has returned.
      retry("a retry", call, first,
            contract_.keeps_retry_records || sample.effect != call_effect::frees);
    }
    if (!contract_.keeps_retry_records || writes.empty()) return;
    for (std::size_t count = 0; count < intervening_calls; ++count)
      world_->send(world_->from_stranger(writes[count % writes.size()].first));
    world_->change_leader();
    settle();
    for (auto& [call, first] : writes) {
      method_ = call.method->name;
      call.wait_ms = 1;  // The wait is not part of a call's identity.
      retry("a retry after other calls and a leader change", call, first, true);
    }
  }

  void retry(const std::string& subject, const contract_call& call, const contract_reply& first,
             bool same_results) {
    const auto reply = world_->send(call);
    if (same_results && reply.text != first.text)
      report(formatted("{} gets {} instead of {}", subject, reply.text, first.text));
    expect_no_change(subject, contract_.keeps_retry_records);
  }

  void check_reused_key() {
    std::vector<contract_call> writes;
    std::uint64_t id_of_read = 0;
    for (const auto& sample : contract_.samples) {
      auto call = begin(sample);
      // A call that changes nothing keeps no record, so the next call can have its id.
      if (id_of_read != 0) call.request_id = id_of_read;
      finish(sample, call, world_->send(call));
      id_of_read = sample.effect == call_effect::reads ? call.request_id : 0;
      if (is_write(sample)) writes.push_back(call);
    }
    settle();
    for (auto call : writes) {
      method_ = call.method->name;
      if (const auto changed = world_->with_other_params(call))
        expect_refusal("its id with other parameters", world_->send(*changed),
                       error_code::key_reused);
      const auto other = std::ranges::find_if(
          writes, [&](const contract_call& write) { return write.method != call.method; });
      if (other == writes.end()) continue;
      call.request_id = other->request_id;
      expect_refusal("a call with the id of " + other->method->name, world_->send(call),
                     error_code::key_reused);
    }
  }

  void check_full_mount() {
    for (const auto& sample : contract_.samples) {
      const auto call = begin(sample);
      world_->admin().fill(full_mount_bytes);
      settle();
      auto reply = world_->send(call);
      const bool refused = reply.error == error_code::not_read_only;
      if (refused && (sample.effect == call_effect::frees || sample.effect == call_effect::reads))
        report("a call that accepts no new work gets " + reply.text);
      else if (refused || sample.effect == call_effect::adds)
        expect_refusal("new work", reply, error_code::not_read_only);
      settle();
      world_->admin().remove_ballast();
      if (!reply.succeeded) reply = world_->send(call);
      finish(sample, call, reply);
    }
  }

  /// A sample that `frees` may admit a new consumer, because only consumers empty the mount.
  void check_growth(std::size_t index) {
    for (std::size_t earlier = 0; earlier < index; ++earlier)
      play(contract_.samples[earlier]);
    const auto& sample = contract_.samples[index];
    begin(sample);
    check_call_growth(*world_, sample, sample.effect != call_effect::frees);
  }

  void check_messages() {
    for (const auto& sample : contract_.samples)
      play(sample);
    method_ = "on_message";
    check_sample_messages(contract_, *world_);
  }

  void check_unrelated_garbage() {
    auto missing = contract_.garbage;
    for (const auto& sample : contract_.samples) {
      std::erase_if(missing, [&](const auto& path) { return world_->admin().plant_garbage(path); });
      play(sample);
    }
    for (const auto& sample : contract_.garbage_cleanup)
      play(sample);
    method_ = "(setup)";
    for (const auto& path : missing)
      report(formatted("cannot create {}; choose a path whose parent a sample creates", path));
  }

  void check_damaged_state(std::size_t index) {
    for (std::size_t earlier = 0; earlier < index; ++earlier)
      play(contract_.samples[earlier]);
    const auto call = begin(contract_.samples[index]);
    world_->admin().damage_as(world_->stranger());
    const auto reply = world_->send(call);
    if (reply.error == error_code::decision_failed || reply.error == error_code::system_error)
      report("the handler throws after a client has damaged the znodes: " + reply.text);
    settle();
  }

  void check_denied_caller() {
    world_->admin().restrict_to(contract_world::owner());
    for (const auto& sample : contract_.samples) {
      const auto call = begin(sample);
      const auto reply = world_->send(world_->from_stranger(call));
      if (std::ranges::count(contract_.session_scoped, sample.method) > 0)
        expect_no_change("the call of another session");
      else
        expect_refusal("a caller without permissions", reply, error_code::no_auth);
      finish(sample, call, world_->send(call));
    }
  }

  void check_cancellation() {
    for (const auto& sample : contract_.samples) {
      auto call = begin(sample);
      const bool waits = sample.effect == call_effect::waits;
      call.wait_ms = waits ? -1 : 0;
      auto reply = world_->send_and_cancel(call, milliseconds{waits ? 500 : 0});
      if (!waits && !reply.succeeded) {
        settle();
        reply = world_->send(world_->resolve(sample));
      }
      finish(sample, call, reply);
      settle();
      if (count_ephemerals(image_) > ephemerals_.at(&sample))
        throw std::runtime_error{"the cancelled call leaves an ephemeral znode behind"};
    }
  }

  const recipe_contract& contract_;
  const std::uint64_t seed_;
  const contract_log& log_;
  std::optional<contract_world> world_;       ///< Set while a check runs.
  std::optional<sdk::recipe_schema> schema_;  ///< Set by the first check.
  mount_image image_;                         ///< The mount at the last `settle`.
  /// The number of ephemeral znodes after each sample of an undisturbed run.
  std::map<const sample_call*, std::ptrdiff_t> ephemerals_;
  std::string check_, method_;  ///< The subject of the next report.
  std::vector<std::string> violations_;
};

}  // namespace

std::vector<std::string> contract_violations(const recipe_contract& contract, std::uint64_t seed) {
  const auto log = std::make_shared<contract_log>(contract.mount);
  const observe::log_route_scope route{observe::log_route{log}};
  sdk::log::set_level(sdk::log::level::warning);
  auto violations = contract_checker{contract, seed, *log}.run_all();
  sdk::log::set_level(sdk::log::level::info);
  return violations;
}

}  // namespace troupe::testing
