#include "runtime/testing/contract/access_check.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <stdexcept>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/text.hpp>

#include "runtime/sdk/typed/timer_store.hpp"
#include "runtime/testing/contract/contract_world.hpp"

namespace troupe::testing {
namespace {

/// A timer's handler may set a further timer.
constexpr int timer_generations = 3;
/// A later timer stands for "never".
constexpr std::chrono::days timer_horizon{400};
/// The leader notices a jump of its clock, or the end of a session, within this time.
constexpr std::chrono::seconds firing_time{7};
/// A timer that has failed once or twice fires again within this time.
constexpr std::chrono::seconds refiring_time{25};
/// A lease ends only while the servers run, and each simulated minute takes real time.
constexpr std::chrono::minutes max_awaited_lease{15};

/// Returns the children of `MOUNT/.sdk/NAME`.
mount_image private_children(const mount_image& image, const std::string& mount,
                             std::string_view name) {
  const auto parent = private_znodes::child(mount, name);
  mount_image children;
  for (const auto& [path, node] : image)
    if (parent_path(path) == parent) children.emplace(path, node);
  return children;
}

/// The owner is no administrator. It may use all znodes, so that it can send to other recipes.
void enable_access_control(contract_world& world) {
  using action = access_op::action;
  const access_op steps[] = {
      {.what = action::add_user, .user = "owner", .subjects = {contract_world::owner()}},
      {.what = action::grant, .role = "team", .path = "/", .permissions = grant_read | grant_write},
      {.what = action::grant, .role = "team", .path = world.mount(), .permissions = grant_admin},
      {.what = action::assign_role, .user = "owner", .role = "team"},
      {.what = action::set_mode, .mode = access_mode::on}};
  for (const auto& step : steps) {
    const auto answer = world.admin().client().write(step);
    if (!answer || answer->front().error != error_code::ok)
      throw std::runtime_error{"cannot switch access control on"};
  }
}

/// A later sample may cancel the work of an earlier one. So each state with such work gets a world
/// of its own, which repeats the samples up to that state.
class access_checker {
public:
  access_checker(const recipe_contract& contract, std::uint64_t seed, const contract_log& log)
      : contract_(contract), seed_(seed), log_(log) {}

  std::vector<std::string> run_all() {
    in_new_world(0, [this] { check_callers(); });
    for (const auto count : with_timers_)
      in_new_world(count, [this] { fire_timers(); });
    for (const auto count : with_watched_sessions_)
      in_new_world(count, [this] { end_session(); });
    return violations_;
  }

private:
  /// Plays the first `samples`, and then runs `check`.
  void in_new_world(std::size_t samples, const std::function<void()>& check) {
    method_ = "(setup)";
    try {
      world_.emplace(contract_, seed_);
      enable_access_control(*world_);
      for (std::size_t index = 0; index < samples; ++index)
        play(contract_.samples[index], prepare(contract_.samples[index]));
      check();
      world_->require_healthy();
    } catch (const std::exception& error) {
      report(error.what());
    }
    world_.reset();
  }

  void report(const std::string& problem) {
    violations_.push_back(formatted("access control: {}: {}", method_, problem));
  }

  contract_call prepare(const sample_call& sample) {
    method_ = sample.method;
    if (sample.prepare) sample.prepare(world_->admin().client());
    image_ = world_->admin().settle();
    return world_->resolve(sample);
  }

  void play(const sample_call& sample, const contract_call& call) {
    const auto reply = world_->send(call);
    if (sample.effect == call_effect::waits) return;
    if (!reply.succeeded) throw std::runtime_error{"the sample fails with " + reply.text};
    world_->keep_results(call, reply);
  }

  void check_callers() {
    for (std::size_t index = 0; index < contract_.samples.size(); ++index) {
      const auto& sample = contract_.samples[index];
      const auto call = prepare(sample);
      check_stranger(sample, call);
      play(sample, call);
      note_later_work(index, world_->admin().settle());
    }
    image_ = world_->admin().settle();
    note_later_work(contract_.samples.size(), {});
  }

  void check_stranger(const sample_call& sample, const contract_call& call) {
    const auto reply = world_->send(world_->from_stranger(call));
    if (reply.error != error_code::no_auth &&
        std::ranges::count(contract_.session_scoped, sample.method) == 0)
      report(formatted("a caller without a grant gets {} instead of NOAUTH", reply.text));
    if (const auto path = first_difference(image_, world_->admin().settle()); !path.empty())
      report("a caller without a grant changes " + path);
  }

  /// Notes the state `image_` after so many samples, if it has work that the `next` state lacks.
  void note_later_work(std::size_t samples, const mount_image& next) {
    const auto loses = [&](std::string_view name) {
      return std::ranges::any_of(private_children(image_, contract_.mount, name),
                                 [&](const auto& node) { return !next.contains(node.first); });
    };
    if (loses(private_znodes::timers)) with_timers_.push_back(samples);
    if (loses(private_znodes::sessions)) with_watched_sessions_.push_back(samples);
  }

  mount_image stored_timers() {
    return private_children(world_->admin().settle(), contract_.mount, private_znodes::timers);
  }

  /// The SDK handles the end of a session in a timer.
  void end_session() {
    if (!world_->ensemble().client(1).close()) throw std::runtime_error{"cannot end the session"};
    world_->ensemble().run_for(firing_time);
    fire_timers();
  }

  milliseconds delay_of(const std::string& timer_path) {
    const auto now = world_->ensemble().server(1).clock().wall();
    return std::max(sdk::typed::due_time_of(base_name(timer_path)) - now, milliseconds{0});
  }

  /// The znode of a lease holds the id of its timer.
  milliseconds time_until_leases_end() {
    const auto image = world_->admin().settle();
    milliseconds latest{0};
    for (const auto& [path, node] : image) {
      const auto timer = private_znodes::child(contract_.mount, private_znodes::timers) + "/" +
                         std::string{node.data.view()};
      if (image.contains(timer) && delay_of(timer) <= max_awaited_lease)
        latest = std::max(latest, delay_of(timer));
    }
    return latest;
  }

  /// Suspends all machines until the timers are due, which costs no simulated heartbeats.
  void fire_timers() {
    auto& ensemble = world_->ensemble();
    for (int generation = 0; generation < timer_generations; ++generation) {
      auto timers = stored_timers();
      std::erase_if(timers,
                    [&](const auto& timer) { return delay_of(timer.first) > timer_horizon; });
      if (timers.empty()) return;
      // A suspension would restart the leases.
      if (generation == 0) ensemble.run_for(time_until_leases_end() + firing_time);
      const auto delay = delay_of(timers.rbegin()->first);
      for (std::uint32_t member = 1; member <= ensemble.size(); ++member)
        ensemble.server(member).clock().suspend(delay);
      ensemble.run_for(firing_time);
      if (!ensemble.heal()) throw std::runtime_error{"the ensemble does not recover from a pause"};
      if (!first_remaining(timers)) continue;
      ensemble.run_for(refiring_time);
      if (const auto handler = first_remaining(timers)) {
        throw std::runtime_error{formatted("afterwards, the timer `{}` keeps failing: {}", *handler,
                                           log_.timer_failure())};
      }
    }
  }

  /// Returns the handler of the first of `timers` that is still stored.
  std::optional<std::string> first_remaining(const mount_image& timers) {
    for (const auto& [path, node] : stored_timers()) {
      const auto work = node.data.view();
      if (timers.contains(path)) return std::string{work.substr(0, work.find('\n'))};
    }
    return std::nullopt;
  }

  const recipe_contract& contract_;
  const std::uint64_t seed_;
  const contract_log& log_;
  std::optional<contract_world> world_;  ///< Set while a check runs.
  mount_image image_;                    ///< The mount before the current sample.
  /// The numbers of samples after which the mount has such work.
  std::vector<std::size_t> with_timers_, with_watched_sessions_;
  std::string method_;  ///< The subject of the next report.
  std::vector<std::string> violations_;
};

}  // namespace

std::vector<std::string> access_violations(const recipe_contract& contract, std::uint64_t seed,
                                           const contract_log& log) {
  return access_checker{contract, seed, log}.run_all();
}

}  // namespace troupe::testing
