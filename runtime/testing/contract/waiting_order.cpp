#include "runtime/testing/contract/waiting_order.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <stdexcept>
#include <utility>

#include <troupe/base/text.hpp>

#include "runtime/testing/contract/abandoning_client.hpp"

namespace troupe::testing {
namespace {

/// The number of calls that have succeeded, after each of the later samples.
using served_counts = std::vector<std::size_t>;

/// One ensemble with one line of calls. Each function throws std::runtime_error at a violation.
class line_run {
public:
  line_run(const recipe_contract& contract, const sdk::recipe_schema& schema, std::uint64_t seed)
      : samples_(contract.samples), world_(contract, seed, schema),
        client_(make_http_port_client(world_)) {
    world_.use_session(client_->session());
  }

  /// Returns false if the calls of this sample cannot wait side by side, as when a call replaces
  /// the previous one. With `has_leavers`, two more calls stand in front, and then leave.
  [[nodiscard]] bool line_up(std::size_t index, bool has_leavers) {
    for (std::size_t earlier = 0; earlier < index; ++earlier)
      if (!play(samples_[earlier])) return false;
    const auto& sample = samples_[index];
    if (sample.prepare) sample.prepare(world_.admin().client());
    auto& ensemble = world_.ensemble();
    const auto leader = ensemble.leader().value();
    for (std::uint32_t number = 0; number < line_length + (has_leavers ? 2 : 0); ++number) {
      auto call = world_.resolve(sample);
      call.wait_ms = line_wait_ms;
      line_.push_back(client_->connect("client", (leader + number % 2) % ensemble.size() + 1));
      line_.back()->send(call);
      ensemble.run_for(arrival_gap);
    }
    world_.admin().settle();
    if (std::ranges::any_of(line_, has_ended)) return false;
    ensemble.isolate(leader);
    if (has_leavers) line_.erase(line_.begin());  // No leader learns of this one.
    world_.change_leader();
    world_.admin().settle();
    if (has_leavers) line_.erase(line_.begin());
    ensemble.run_for(arrival_gap);
    return true;
  }

  /// Plays the samples behind `index`. Each must serve at least as many calls as in `expected`.
  served_counts serve(std::size_t index, const served_counts& expected = {}) {
    served_counts counts;
    while (++index < samples_.size() && !std::ranges::all_of(line_, has_ended)) {
      play(samples_[index]);
      const auto after = formatted("after {}, ", samples_[index].method);
      if (!eventually([this] { return is_in_order(); }))
        throw std::runtime_error{after + "a call has succeeded while an earlier one still waits"};
      const auto wanted = counts.size() < expected.size() ? expected[counts.size()] : 0;
      if (!eventually([&] { return served() >= wanted; }))
        throw std::runtime_error{formatted("{}{} calls have succeeded instead of {}, so a caller "
                                           "that has left takes something or blocks the line",
                                           after, served(), wanted)};
      counts.push_back(served());
    }
    return counts;
  }

  /// Plays the same samples. Wherever `expected` rises, new calls arrive while the sample commits.
  void serve_with_newcomers(std::size_t index, const served_counts& expected) {
    const auto& waiting = samples_[index];
    std::size_t before = 0;
    for (const auto wanted : expected) {
      const auto& sample = samples_[++index];
      play(sample, std::exchange(before, wanted) < wanted ? &waiting : nullptr);
      eventually([&] { return served() >= wanted; });
      if (!eventually([this] { return !is_overtaken(); }))
        throw std::runtime_error{
            formatted("after {}, a new call has succeeded while an earlier one still waits; check "
                      "`has_earlier_waiter` in the handler, or list the method in `may_overtake`",
                      sample.method)};
    }
  }

private:
  using attempt = abandoning_client::attempt;

  static constexpr std::uint32_t line_length = 4;
  static constexpr std::int64_t line_wait_ms = 120'000, sample_wait_ms = 20;
  /// A call reaches the leader well within this time.
  static constexpr milliseconds arrival_gap{30};
  static constexpr std::size_t max_newcomers = 12;

  static bool has_ended(const attempt& call) { return call->reply().has_value(); }
  static bool has_succeeded(const attempt& call) {
    return call->reply() && call->reply()->succeeded;
  }

  [[nodiscard]] std::size_t served() const {
    return static_cast<std::size_t>(std::ranges::count_if(line_, has_succeeded));
  }
  [[nodiscard]] bool is_in_order() const {
    return std::none_of(std::ranges::find_if_not(line_, has_ended), line_.end(), has_succeeded);
  }
  [[nodiscard]] bool is_overtaken() const {
    return !std::ranges::all_of(line_, has_ended) && std::ranges::any_of(newcomers_, has_succeeded);
  }
  /// The limit covers the slowest sync of the simulated disks several times.
  bool eventually(const std::function<bool()>& holds) {
    return world_.ensemble().run_until(holds, std::chrono::seconds{2});
  }

  /// Sends `call` to the leader, and then calls of `newcomer` with growing gaps until it has ended.
  /// Some of them run after its handler and before its commit has woken a waiting call.
  attempt send_before_newcomers(const contract_call& call, const sample_call& newcomer) {
    auto& ensemble = world_.ensemble();
    const auto leader = ensemble.leader().value();
    auto first = client_->connect("client", leader);
    std::vector<attempt> followers(max_newcomers);
    for (auto& connection : followers)
      connection = client_->connect("client", leader);
    ensemble.run_for(arrival_gap);
    first->send(call);
    nanoseconds gap = std::chrono::microseconds{100};
    for (auto& connection : followers) {
      ensemble.run_for(gap);
      if (has_ended(first)) break;
      auto late = world_.resolve(newcomer);
      late.wait_ms = line_wait_ms;
      connection->send(late);
      newcomers_.push_back(std::move(connection));
      gap += gap / 2;
    }
    return first;
  }

  /// A sample may fail: the waiting calls take part, and no port gives the owner's identity.
  bool play(const sample_call& sample, const sample_call* newcomer = nullptr) {
    if (sample.prepare) sample.prepare(world_.admin().client());
    contract_call call;
    try {
      call = world_.resolve(sample);
    } catch (const missing_placeholder&) {
      return false;
    }
    const bool waits = sample.effect == call_effect::waits;
    if (waits) call.wait_ms = sample_wait_ms;
    const auto connection = newcomer != nullptr ? send_before_newcomers(call, *newcomer)
                                                : client_->connect("client", 1);
    if (newcomer == nullptr) connection->send(call);
    if (!world_.ensemble().run_until([&] { return has_ended(connection); }))
      throw std::runtime_error{formatted("the sample of {} gets no answer", sample.method)};
    if (!waits && has_succeeded(connection)) world_.keep_results(call, *connection->reply());
    world_.admin().settle();
    return waits || has_succeeded(connection);
  }

  const std::vector<sample_call>& samples_;
  contract_world world_;
  const std::unique_ptr<port_client> client_;
  std::vector<attempt> line_;  ///< In the order of their arrival.
  std::vector<attempt> newcomers_;
};

}  // namespace

std::vector<std::string> waiting_order_violations(const recipe_contract& contract,
                                                  const sdk::recipe_schema& schema,
                                                  std::uint64_t seed) {
  std::vector<std::string> violations;
  for (std::size_t index = 0; index < contract.samples.size(); ++index) {
    const auto& sample = contract.samples[index];
    if (sample.effect != call_effect::waits) continue;
    std::string check = "waiting order";
    try {
      served_counts counts;
      if (line_run run{contract, schema, seed + index}; run.line_up(index, false))
        counts = run.serve(index);
      if (counts.empty() || counts.back() == 0) continue;
      check = "departed caller";
      if (line_run run{contract, schema, seed + index}; run.line_up(index, true))
        run.serve(index, counts);
      if (std::ranges::contains(contract.may_overtake, sample.method)) continue;
      check = "newcomer";
      if (line_run run{contract, schema, seed + index}; run.line_up(index, false))
        run.serve_with_newcomers(index, counts);
    } catch (const std::exception& error) {
      violations.push_back(formatted("{}: {}: {}", check, sample.method, error.what()));
    }
  }
  return violations;
}

}  // namespace troupe::testing
