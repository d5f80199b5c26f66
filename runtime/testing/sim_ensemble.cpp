#include <troupe/testing/sim_ensemble.hpp>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/sdk/fault_board.hpp>

#include "runtime/testing/merged_plan.hpp"
#include "runtime/testing/simulated_types.hpp"

namespace troupe::testing {

using namespace std::chrono_literals;

namespace {

/// How long everybody may take to serve when nothing is wrong.
constexpr nanoseconds settling_limit = 1min;
constexpr nanoseconds shortest_fault = 100ms;

std::string host_of(std::uint32_t member) { return "member" + std::to_string(member); }

/// Quick to notice what happens, because time costs nothing here.
std::string deployment_of(std::uint32_t member, const sim_ensemble_options& options) {
  std::string members;
  for (std::uint32_t i = 1; i <= options.members; ++i)
    members += formatted("{}{}: \"{}:2888\"", i == 1 ? "" : ", ", i, host_of(i));
  return formatted(
      "troupe: 1\nnode: {{ id: {}, data_dir: data }}\nplugins: [ {} ]\ncomponents:\n  peers: {{ "
      "type: peer.tcp, members: {{ {} }}{}{} }}\n  log: {{ type: storage.wal, first_segment_bytes: "
      "64KiB, segment_bytes: 256KiB }}\n  tree: {{ type: tree.znode{}{} }}\n  election: {{ type: "
      "election.fast }}\n  broadcast: {{ type: broadcast.zab, init_limit: 2s, sync_limit: 500ms, "
      "ping_interval: 100ms }}\n  sessions: {{ type: session.replicated, tick: 100ms, timeout: {{ "
      "min: 1s, max: 40s }} }}\n  local: {{ type: gateway.local }}\n{}",
      member, options.plugins, members, options.peer_options.empty() ? "" : ", ",
      options.peer_options, options.tree_options.empty() ? "" : ", ", options.tree_options,
      options.host ? "  test_host: { type: testing.host }\n" : "");
}

}  // namespace

struct sim_ensemble::state {
  struct file {
    sdk::catalog types;
    compose::plan plan;
  };
  /// One machine, and what is wrong with it.
  struct member {
    std::unique_ptr<sim_client> client;
    std::vector<std::unique_ptr<file>> files;  ///< A process may still use an older one.
    sim_ensemble_options installed;
    sim_server* server = nullptr;
    bool isolated = false;
    std::optional<monotonic_time> heals;  ///< when a fault of `disturb` ends
  };

  state(std::uint64_t seed, sim_ensemble_options wanted)
      : options(std::move(wanted)), world(seed, options.network) {
    for (std::uint32_t i = 1; i <= options.members; ++i) {
      member one;
      one.installed = options;
      one.client = std::make_unique<sim_client>(
          [this](const std::function<bool()>& done) { return run(done, settling_limit); });
      write_file(one, i, options);
      one.server = &world.add_server(host_of(i));
      members.push_back(std::move(one));
    }
  }

  ~state() {
    // Their actors know the clients.
    for (auto& one : members)
      if (one.server->running()) one.server->crash();
  }

  void write_file(member& of, std::uint32_t number, const sim_ensemble_options& wanted) {
    constexpr auto client =
        "  test_client: { type: testing.client, wires: { coordinator: local } }";
    auto made = std::make_unique<file>();
    register_simulated_types(made->types);
    made->types.add(of.client->type());
    if (options.host) made->types.add(host.type());
    if (of.installed.add) of.installed.add(made->types);
    made->plan =
        merged_plan(deployment_of(number, wanted), wanted.components + '\n' + client, made->types);
    of.files.push_back(std::move(made));
  }

  member& at(std::uint32_t number) { return members.at(number - 1); }

  void isolate(std::uint32_t number, bool cut) {
    auto& one = at(number);
    if (one.isolated == cut) return;
    one.isolated = cut;
    for (std::uint32_t other = 1; other <= members.size(); ++other) {
      if (other == number) continue;
      // Two that are both isolated stay apart until the last of them is heard again.
      if (cut)
        world.network().part(host_of(number), host_of(other));
      else if (!at(other).isolated)
        world.network().heal(host_of(number), host_of(other));
    }
  }

  void start(std::uint32_t number) {
    auto& one = at(number);
    if (!one.server->running()) one.server->start(one.files.back()->plan);
  }

  /// Everything that is wrong with this member is over.
  void heal(std::uint32_t number) {
    at(number).heals.reset();
    at(number).server->resume();
    isolate(number, false);
    start(number);
  }

  /// What `disturb` has in store for this moment.
  void faults_due() {
    const auto now = world.now();
    for (std::uint32_t i = 1; i <= members.size(); ++i)
      if (at(i).heals && *at(i).heals <= now) heal(i);
    if (now < next_fault || now >= disturbed_until) return;
    next_fault = now + nanoseconds{world.random().below(300'000'000)};
    const auto ill = std::count_if(members.begin(), members.end(), [](const member& one) {
      return one.heals || one.isolated || !one.server->running() || one.server->paused();
    });
    const auto number = static_cast<std::uint32_t>(1 + world.random().below(members.size()));
    if (static_cast<std::size_t>(ill) < (members.size() - 1) / 2) begin_fault(number);
  }

  void begin_fault(std::uint32_t number) {
    ++faults;
    const auto more = static_cast<std::uint64_t>((longest_fault - shortest_fault).count());
    at(number).heals = world.now() + shortest_fault + nanoseconds{world.random().below(more)};
    switch (world.random().below(3)) {
    case 0:
      at(number).server->crash();
      break;
    case 1:
      at(number).server->pause();
      break;
    default:
      isolate(number, true);
    }
  }

  /// When `faults_due` wants to be called next.
  [[nodiscard]] monotonic_time next_due(monotonic_time at_latest) const {
    auto next = at_latest;
    if (world.now() < disturbed_until) next = std::min(next, next_fault);
    for (const auto& one : members)
      if (one.heals) next = std::min(next, *one.heals);
    return next;
  }

  bool run(const std::function<bool()>& done, nanoseconds limit) {
    const auto end = world.now() + limit;
    while (!done()) {
      faults_due();
      const auto now = world.now();
      if (now >= end) return false;
      const auto until = std::max(next_due(end), now + 1us);
      // Time only jumps to a timer, and while all members are down or paused there is no other.
      const auto then = world.timers().after(until - now, [] {});
      world.run_until([&] { return done() || world.now() >= until; }, until - now);
    }
    return true;
  }

  const sim_ensemble_options options;
  sim_host host;
  simulation world;
  std::vector<member> members;
  monotonic_time disturbed_until{}, next_fault{};
  nanoseconds longest_fault{};
  std::size_t faults = 0;
};

sim_ensemble::sim_ensemble(std::uint64_t seed, sim_ensemble_options options)
    : state_(std::make_unique<state>(seed, std::move(options))) {}

sim_ensemble::~sim_ensemble() = default;

bool sim_ensemble::start() {
  state_->disturbed_until = {};
  for (std::uint32_t i = 1; i <= size(); ++i)
    state_->heal(i);
  return run_until(
      [this] {
        return std::all_of(state_->members.begin(), state_->members.end(),
                           [](const auto& one) { return one.client->connected(); });
      },
      settling_limit);
}

std::uint32_t sim_ensemble::size() const {
  return static_cast<std::uint32_t>(state_->members.size());
}

sim_server& sim_ensemble::server(std::uint32_t member) { return *state_->at(member).server; }

sim_client& sim_ensemble::client(std::uint32_t member) { return *state_->at(member).client; }

std::optional<std::uint32_t> sim_ensemble::leader() const {
  // A paused member does not know that another one has taken over.
  std::optional<std::uint32_t> paused;
  for (std::uint32_t i = 1; i <= size(); ++i) {
    if (!state_->at(i).client->leads()) continue;
    if (!state_->at(i).server->paused()) return i;
    paused = i;
  }
  return paused;
}

sim_host& sim_ensemble::host() { return state_->host; }

std::optional<sim_host::answer> sim_ensemble::call(const sim_call& what, nanoseconds limit) {
  constexpr nanoseconds pause = 10ms;
  auto& host = state_->host;
  const auto end = state_->world.now() + limit;
  while (state_->world.now() < end) {
    const auto at = leader();
    const auto number = at ? host.begin(*at, what) : 0;
    if (number != 0) {
      (void)run_until([&] { return host.ended(number); }, end - state_->world.now());
      const auto* answer = host.find(number);
      if (answer != nullptr && answer->error != error_code::not_leader) return *answer;
      host.forget(number);
    }
    run_for(pause);
  }
  return std::nullopt;
}

std::optional<reload_report> sim_ensemble::reload(std::uint32_t member,
                                                  const std::string& components) {
  auto edited = state_->at(member).installed;
  edited.components = components;
  auto& target = state_->at(member);
  state_->write_file(target, member, edited);
  if (!target.server->running()) return std::nullopt;
  const auto result = std::make_shared<std::optional<reload_report>>();
  target.server->reload(target.files.back()->plan, false,
                        [result](reload_report report) { *result = std::move(report); });
  (void)run_until([&] { return result->has_value() || !target.server->running(); });
  return *result;
}

void sim_ensemble::install(std::uint32_t member, const sim_ensemble_options& release) {
  auto& target = state_->at(member);
  target.installed.components = release.components;
  target.installed.add = release.add;
  target.installed.plugins = release.plugins;
  state_->write_file(target, member, target.installed);
}

void sim_ensemble::crash(std::uint32_t member) { state_->at(member).server->crash(); }
void sim_ensemble::restart(std::uint32_t member) { state_->start(member); }
void sim_ensemble::isolate(std::uint32_t member) { state_->isolate(member, true); }
void sim_ensemble::pause(std::uint32_t member) { state_->at(member).server->pause(); }

sdk::fault_notice sim_ensemble::inject_fault(std::uint32_t member, const sdk::fault_notice& notice,
                                             bool lost) {
  auto sent = server(member).inject_fault(notice);
  if (lost || state_->at(member).isolated) return sent;
  for (const auto& other : state_->members)
    if (other.server->running() && !other.isolated) other.server->fault_board().add(sent);
  return sent;
}

void sim_ensemble::disturb(nanoseconds length, nanoseconds longest) {
  state_->longest_fault = std::max(longest, shortest_fault + 1ns);
  state_->disturbed_until = state_->world.now() + length;
  state_->next_fault = state_->world.now();
}

std::size_t sim_ensemble::faults() const { return state_->faults; }

bool sim_ensemble::run_until(const std::function<bool()>& done, nanoseconds limit) {
  return state_->run(done, limit);
}

void sim_ensemble::run_for(nanoseconds length) {
  (void)state_->run([] { return false; }, length);
}

simulation& sim_ensemble::world() { return state_->world; }

}  // namespace troupe::testing
