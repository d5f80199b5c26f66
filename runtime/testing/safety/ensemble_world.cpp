#include "runtime/testing/safety/ensemble_world.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "runtime/testing/safety/final_state.hpp"
#include "runtime/testing/safety/foreign_directory.hpp"
#include "runtime/testing/safety/watched_tree.hpp"

namespace troupe::test::inline safety {

using namespace std::chrono_literals;

namespace {

constexpr std::size_t client_count = 4;
/// After everything has healed nothing may take longer. With `init_limit` at two seconds and disks
/// that may still be slow that is seldom more than two.
constexpr auto healing_limit = 10s;

sdk::catalog with_operator(sdk::catalog types, const operator_orders& orders) {
  types.add(operator_type(orders));
  return types;
}

}  // namespace

ensemble_world::ensemble_world(std::uint64_t seed, const ensemble_options& options,
                               const sdk::catalog& types)
    : simulation_(seed), watch_(history_, [this] { return simulation_.now(); }),
      types_(with_operator(types, orders_)), ensemble_(make_ensemble(simulation_, options, types_)),
      faults_(simulation_, ensemble_, watch_, history_), has_suspends_(options.has_suspends),
      has_lagging_learners_(options.has_lagging_learners) {
  for (auto& member : ensemble_.members) {
    watch_tree(member.plan);
    watch_tree(member.single_plan);
  }
  watch_members();
  make_clients();
  if (options.has_slow_links) make_contest();
}

/// A proxy follows its target in a plan, so the last tree is the one that the broadcast uses.
void ensemble_world::watch_tree(compose::plan& plan) {
  const auto tree = std::find_if(plan.components.rbegin(), plan.components.rend(),
                                 [](const auto& c) { return c.type->gives.name == "tree"; });
  TROUPE_CHECK(tree != plan.components.rend(), "a server with a gateway has a tree");
  tree->type = &watched_trees_.emplace_back(watched_type(*tree->type, watch_));
}

void ensemble_world::watch_members() {
  voters_[zxid{}] = ensemble_.voters;
  for (const auto& one : ensemble_.members)
    orders_.all.members[one.id] = {one.name, 2888};
  orders_.current = orders_.all;
  watch_.on_members([this](zxid at, const member_list& list) {
    voters_[at] = list.voters();
    orders_.current = list;
  });
  if (!ensemble_.has_wal) return;
  watch_.set_promises([this](std::uint32_t epoch, zxid after) {
    return ensemble_.quorum_promised(epoch, std::prev(voters_.upper_bound(after))->second);
  });
}

void ensemble_world::readmit_all() {
  const auto complete = [this] {
    return orders_.current.members.size() == orders_.all.members.size();
  };
  if (!wait_for(complete, healing_limit))
    history_.violation("removed members cannot be added again" + describe_all());
}

ensemble_world::~ensemble_world() {
  // Processes and their actors know the watch and the plans.
  for (auto& one : ensemble_.members)
    one.server->crash();
}

void ensemble_world::make_clients() {
  for (std::size_t i = 0; i < client_count; ++i) {
    sim_client::settings how;
    how.number = static_cast<int>(i);
    how.servers.clear();
    for (const auto& one : ensemble_.members)
      how.servers.push_back(one.name);
    // One stays where it is, whatever happens; the others go where they are taken.
    if (i == 0) how.servers = {how.servers[simulation_.random().below(how.servers.size())]};
    how.timeout = milliseconds{simulation_.random().chance(1, 4) ? 1200 : 2500};
    how.reads_may_be_old = true;
    how.on_read = [this](const std::string& server, zxid shown, monotonic_time sent) {
      for (const auto& one : ensemble_.members)
        if (one.name == server) watch_.check_age(one.id, shown, sent);
    };
    how.on_expired = [this](session_id session, monotonic_time heard, milliseconds timeout) {
      watch_.check_expired(session, heard, timeout);
    };
    how.is_given_up = [this](session_id session) { return watch_.is_given_up(session); };
    clients_.push_back(std::make_unique<busy_client>(simulation_, history_, how));
    if (i == 1) clients_.back()->only_read();
    clients_.back()->start();
    ensemble_.client_hosts.push_back("client" + std::to_string(i));
  }
}

void ensemble_world::make_contest() {
  std::vector<std::string> servers;
  for (const auto& member : ensemble_.members)
    servers.push_back(member.name);
  contest_ = std::make_unique<lock_contest>(simulation_, history_, servers, int{client_count});
}

void ensemble_world::begin_fault() {
  if (!contest_ || simulation_.random().chance(1, 2)) return faults_.begin_one();
  if (has_suspends_ && simulation_.random().chance(1, 2)) return faults_.begin_suspend();
  std::vector<std::string> holders;
  for (std::size_t i = 0; i < ensemble_.members.size(); ++i)
    holders.push_back(contest_->holder_host(i));
  if (has_lagging_learners_ && simulation_.random().chance(2, 3))
    return faults_.begin_learner_lag(holders);
  faults_.begin_congestion(holders);
}

bool ensemble_world::wait_for(const std::function<bool()>& what, nanoseconds limit) {
  return simulation_.run_until(what, limit);
}

bool ensemble_world::all_ready() const {
  return std::all_of(ensemble_.members.begin(), ensemble_.members.end(),
                     [](const ensemble_member& one) { return one.server->ready(); });
}

void ensemble_world::pass(nanoseconds length) {
  const auto end = simulation_.now() + length;
  while (simulation_.now() < end) {
    wait_for([&] { return simulation_.now() >= end || faults_.somebody_is_gone(); },
             end - simulation_.now());
    faults_.look_at_members();
    faults_.end_due();
  }
  const auto has_id = [](const ensemble_member& one) {
    return !one.foreign && has_ensemble_id(one.server->disk());
  };
  orders_.begun = orders_.begun || std::ranges::all_of(ensemble_.members, has_id);
}

testing::safety_report ensemble_world::run() {
  constexpr int steps = 14;
  // Under many faults, the clients would seldom hold their locks.
  const std::size_t most_at_once = contest_ ? 2 : 4;
  const std::uint64_t max_pause_ns = contest_ ? 1'500'000'000 : 600'000'000;
  auto& random = simulation_.random();
  for (auto& one : ensemble_.members)
    faults_.start(one);
  // Mostly there is something to lose before something happens.
  if (!random.chance(1, 5)) wait_for([this] { return watch_.elections() > 0; }, 10s);
  for (int i = 0; i < steps; ++i) {
    pass(nanoseconds{random.below(max_pause_ns)});
    for (auto left = random.below(3); left > 0 && faults_.active() < most_at_once; --left)
      begin_fault();
  }
  return report(finish());
}

// -------------------------------------------------------------------- the end

std::vector<std::string> ensemble_world::finish() {
  orders_.done = true;
  faults_.look_at_members();
  faults_.end_all();
  // A fault that was met at the last moment, also by a slow disk or a stalled worker.
  pass(1500ms);
  faults_.end_all();
  if (contest_) contest_->abandon();
  if (!wait_for([this] { return all_ready(); }, healing_limit)) {
    history_.violation("not all members come back" + describe_all());
    return history_.check();
  }
  readmit_all();
  check_progress();
  check_final_state();
  check_trees();
  faults_.look_at_members();
  return history_.check();
}

std::string ensemble_world::describe_all() const {
  std::string who;
  for (const auto& one : clients_)
    who += "; " + one->client.describe();
  for (const auto& one : ensemble_.members) {
    who += troupe::formatted("; {}{}{}{}", one.server->host(),
                             one.server->running() ? " runs" : " is down ",
                             one.server->ready() ? "" : ", not ready ", one.server->failure());
  }
  return who;
}

void ensemble_world::check_progress() {
  constexpr std::size_t enough = 15;
  std::vector<std::size_t> before;
  for (const auto& one : clients_)
    before.push_back(one->client.answers());
  const auto made = [&] {
    for (std::size_t i = 0; i < clients_.size(); ++i)
      if (clients_[i]->client.answers() < before[i] + enough) return false;
    return true;
  };
  if (wait_for(made, healing_limit)) return;
  history_.violation("a client makes no progress after all healed" + describe_all());
}

void ensemble_world::check_final_state() {
  for (const auto& one : clients_)
    one->set_active(false);
  const auto quiet = [this] {
    return std::all_of(clients_.begin(), clients_.end(),
                       [](const auto& one) { return one->client.pending() == 0; });
  };
  if (!wait_for(quiet, healing_limit)) history_.violation("a request is never answered");
  // One is never heard of again: its ephemeral nodes go once its session has expired, others stay.
  clients_.back()->client.abandon();
  // If a member was silent just then, that may take twice its timeout, and the time in which such a
  // member notices.
  simulation_.run_for(8s);
  auto& reader = clients_.front()->client;
  if (!wait_for([&] { return reader.usable(); }, healing_limit)) {
    history_.violation("a client does not get back in");
    return;
  }
  look_at_everything(simulation_, history_, reader);
}

void ensemble_world::check_trees() {
  const auto end = simulation_.now() + healing_limit;
  while (simulation_.now() < end) {
    watch_.inspect_all();
    simulation_.run_for(50ms);
    if (watch_.all_equal().value_or(false)) return check_members();
  }
  history_.violation("the trees of the members do not become equal");
}

/// Whoever had lost its history has made up for it.
void ensemble_world::check_members() {
  if (!ensemble_.has_wal) return;
  for (const auto& one : ensemble_.members)
    if (!ensemble::is_member(one)) history_.violation(one.server->host() + " does not count again");
}

testing::safety_report ensemble_world::report(std::vector<std::string> violations) const {
  testing::safety_report totals{std::move(violations), {}, simulation_.now().since_start};
  totals.counts["writes"] += history_.writes();
  totals.counts["acknowledged writes"] += history_.acknowledged();
  totals.counts["linearizable reads"] += history_.registers().reads();
  totals.counts["elections"] += watch_.elections();
  totals.counts["locks taken over"] += contest_ ? contest_->takeovers() : 0;
  totals.counts["reconfigurations"] += voters_.size() - 1;
  for (const auto& one : ensemble_.members)
    if (one.server->disk().dump().find("/damaged-") != std::string::npos)
      ++totals.counts["members that replaced a damaged history"];
  for (const auto& [what, count] : faults_.counts())
    totals.counts["fault, " + what] += count;
  return totals;
}

}  // namespace troupe::test::inline safety
