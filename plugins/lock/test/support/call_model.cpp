#include "call_model.hpp"

#include <algorithm>
#include <unordered_set>
#include <utility>

#include "state_digest.hpp"

namespace locks::test {
namespace {

troupe::session_id session_of_client(std::size_t client) { return {client + 1}; }
call_number attempt_number(std::size_t client, std::size_t index) { return 2 * client + index + 1; }

std::string step_text(const call_model::step& step) {
  static constexpr std::array names{"arrive", "cancel",      "forget",       "time_out", "release",
                                    "decide", "deliver",     "wake",         "throttle", "retry",
                                    "fail",   "end_session", "change_leader"};
  return std::string{names.at(static_cast<std::size_t>(step.what))} + '(' +
         std::to_string(step.client) + ',' + std::to_string(step.index) + ')';
}

}  // namespace

// Breadth first, so that a violation comes with a shortest run.
exploration explore(const call_scenario& scenario) {
  struct origin {
    std::size_t parent = 0;
    call_model::step step;
  };
  exploration result;
  std::vector<origin> origins(1);
  std::vector<std::pair<std::size_t, call_model>> frontier{{0, call_model{scenario}}};
  std::unordered_set<std::uint64_t> seen;
  while (!frontier.empty()) {
    for (const auto& [index, model] : std::exchange(frontier, {})) {
      for (const auto& step : model.possible_steps()) {
        auto next = model;
        next.take(step);
        if (!next.violation().empty()) {
          std::string run = step_text(step);
          for (auto at = index; at != 0; at = origins[at].parent)
            run.insert(0, step_text(origins[at].step) + ' ');
          result.violation = next.violation() + ": " + run;
          return result;
        }
        if (!seen.insert(next.digest()).second) continue;
        for (const auto& entry : next.tracker().calls().all())
          result.call_states.insert(entry.second.state());
        frontier.emplace_back(origins.size(), std::move(next));
        origins.push_back({index, step});
      }
    }
    result.states = seen.size();
  }
  return result;
}

call_model::call_model(const call_scenario& scenario)
    : scenario_(&scenario), tracker_(rules_, 0, scenario.bug) {
  troupe::testing::memory_tree tree;
  tree.open(session_of_client(0));
  tree.open(session_of_client(1));
  tree.put(rules_.path);
  committed_ = decided_ = std::make_shared<const snapshot>(snapshot{tree.contents(), {}});
}

// ---------------------------------------------------------------- steps

std::vector<call_model::step> call_model::possible_steps() const {
  std::vector<step> steps;
  add_client_steps(0, steps);
  add_client_steps(1, steps);
  if (!submitted_.empty()) steps.push_back({action::decide});
  if (!messages_.empty()) steps.push_back({action::deliver});
  if (!paused_.empty()) steps.push_back({action::wake});
  if (throttled_) steps.push_back({action::retry});
  if (faults_ >= scenario_->max_faults || disruptions_ >= scenario_->max_disruptions) return steps;
  if (!submitted_.empty() && submitted_.front().ticket != 0) {
    if (!throttled_) steps.push_back({action::throttle});
    steps.push_back({action::fail});
  }
  for (std::size_t client = 0; client < 2; ++client)
    if (decided_->tree.sessions.contains(session_of_client(client).value))
      steps.push_back({action::end_session, client});
  steps.push_back({action::change_leader});
  for (std::size_t i = 0; i < messages_.size(); ++i)
    if (messages_[i].after != (i == 0 ? committed_ : messages_[i - 1].after))
      steps.push_back({action::change_leader, 0, i + 1});
  return steps;
}

void call_model::add_client_steps(std::size_t client, std::vector<step>& steps) const {
  const auto& state = clients_.at(client);
  if (state.attempts[1] == phase::unsent) steps.push_back({action::arrive, client});
  if (state.holds || state.must_release_again) steps.push_back({action::release, client});
  if (disruptions_ >= scenario_->max_disruptions) return;
  for (std::size_t index = 0; index < 2; ++index)
    if (state.attempts.at(index) == phase::open)
      for (const auto what : {action::cancel, action::forget, action::time_out})
        steps.push_back({what, client, index});
}

void call_model::take(const step& next) {
  auto& client = clients_.at(next.client);
  const bool is_fault = next.what >= action::throttle && next.what != action::retry;
  if (is_fault) ++faults_;
  if (is_fault || (next.what >= action::cancel && next.what <= action::time_out)) ++disruptions_;
  switch (next.what) {
  case action::arrive:
    arrive(next.client);
    break;
  case action::cancel:
    cancel(next.client, next.index);
    break;
  case action::forget:
    client.attempts.at(next.index) = phase::ended;
    client.may_leave_claims = true;
    tracker_.forget(attempt_number(next.client, next.index));
    break;
  case action::time_out:
    tracker_.time_out(attempt_number(next.client, next.index));
    break;
  case action::release:
    release(next.client);
    break;
  case action::decide:
    decide_oldest();
    break;
  case action::deliver:
    deliver_oldest();
    break;
  case action::wake:
    tracker_.wake(paused_.extract(paused_.begin()).value());
    break;
  case action::throttle:
    throttled_ = submitted_.front();
    submitted_.erase(submitted_.begin());
    break;
  case action::retry:
    tracker_.retry(std::exchange(throttled_, std::nullopt)->ticket);
    break;
  case action::fail:
    if (std::holds_alternative<lease_release>(submitted_.front().ask))
      clients_[0].may_leave_claims = clients_[1].may_leave_claims = true;
    messages_.push_back({decided_, {}, submitted_.front(), refusal{}});
    submitted_.erase(submitted_.begin());
    break;
  case action::end_session:
    client.holds = false;
    client.released_by_token = true;  // A grant that is on its way is void, too.
    transact([&](auto& tree, auto&) { tree.close(session_of_client(next.client)); });
    break;
  case action::change_leader:
    change_leader(next.index);
    break;
  }
  collect_effects();
  check_holders();
  if (submitted_.empty() && messages_.empty() && !throttled_ && paused_.empty()) check_at_rest();
}

void call_model::arrive(std::size_t client) {
  auto& attempts = clients_.at(client).attempts;
  const std::size_t index = attempts[0] == phase::unsent ? 0 : 1;
  attempts.at(index) = phase::open;
  auto request = scenario_->requests.at(client);
  std::visit(
      [&](auto& wanted) {
        wanted.who = {session_of_client(client), ""};
        wanted.request = 1;
        wanted.wait = true;
        wanted.detached = scenario_->detached;
      },
      request);
  tracker_.acquire(attempt_number(client, index), std::move(request));
}

/// The HTTP gateway forgets an attempt as soon as it has cancelled it.
void call_model::cancel(std::size_t client, std::size_t index) {
  auto& state = clients_.at(client);
  tracker_.cancel(attempt_number(client, index));
  state.attempts.at(index) = phase::cancelled;
  // A client that cancels the renewal of its lease gives up the lock.
  if (!scenario_->detached && state.lease == 0) state.holds = false;
  if (!scenario_->detached) return;
  collect_effects();
  state.attempts.at(index) = phase::ended;
  tracker_.forget(attempt_number(client, index));
}

void call_model::release(std::size_t client) {
  auto& state = clients_.at(client);
  state.holds = state.must_release_again = false;
  if (state.lease != 0) return tracker_.drop_lease(std::exchange(state.lease, 0));
  state.released_by_token = true;
  const bool permits = std::holds_alternative<permits_ask>(scenario_->requests.at(client));
  for (const auto& part : state.grant) {
    if (!permits) tracker_.expect(part.path);
    submitted_.push_back(
        {0, lease_release{{part.path, session_of_client(client), part.token}, permits}});
  }
}

template <class F>
void call_model::transact(F change) {
  troupe::testing::memory_tree tree;
  tree.restore(decided_->tree);
  auto records = decided_->records;
  tree.run([&](auto& nodes) { change(nodes, records); });
  if (tree.changes().empty() && tree.contents().sessions == decided_->tree.sessions) return;
  decided_ = std::make_shared<const snapshot>(snapshot{tree.contents(), std::move(records)});
  for (const auto& changed : tree.changes())
    messages_.push_back({decided_, changed});
  if (tree.changes().empty()) messages_.push_back({decided_, {false, rules_.path}});
}

void call_model::decide_oldest() {
  auto decision = std::move(submitted_.front());
  submitted_.erase(submitted_.begin());
  decision_outcome outcome;
  transact([&](auto& nodes, auto& records) {
    record_tree tree{nodes, records};
    outcome = decide(tree, rules_, decision.ask);
  });
  messages_.push_back({decided_, {}, std::move(decision), std::move(outcome)});
}

void call_model::deliver_oldest() {
  auto next = std::move(messages_.front());
  messages_.erase(messages_.begin());
  committed_ = next.after;
  const troupe::zxid at{committed_->tree.last_zxid};
  if (!next.decision) {
    tracker_.changed(next.change.path, next.change.deleted, at);
  } else if (next.decision->ticket != 0) {
    tracker_.decided(next.decision->ticket, std::move(next.outcome), at);
  } else if (const auto& request = std::get<lease_release>(next.decision->ask); !request.permits) {
    const auto* const done = std::get_if<release_done>(&next.outcome);
    done != nullptr ? tracker_.learned(done->after, at) : tracker_.not_learned(request.ask.path);
  }
}

void call_model::change_leader(std::size_t committed) {
  auto survivor = committed == 0 ? *committed_ : *messages_.at(committed - 1).after;
  survivor.tree.last_zxid = decided_->tree.last_zxid;
  committed_ = decided_ = std::make_shared<const snapshot>(std::move(survivor));
  tracker_ = call_tracker{rules_, 0, scenario_->bug};
  submitted_.clear();
  messages_.clear();
  throttled_.reset();
  paused_.clear();
  for (std::size_t i = 0; i < 2; ++i) {
    auto& client = clients_.at(i);
    for (auto& attempt : client.attempts)
      if (attempt != phase::unsent) attempt = phase::ended;
    client.lease = 0;
    client.may_leave_claims = client.may_leave_claims || has_claims(i);
    client.must_release_again = !client.holds && !client.grant.empty() && has_claims(i);
  }
}

void call_model::collect_effects() {
  auto effects = tracker_.take_effects();
  for (const auto& answer : effects.answers)
    receive(answer);
  for (auto& decision : effects.decisions)
    submitted_.push_back(std::move(decision));
  for (const auto& pause : effects.pauses)
    paused_.insert(pause.path);
}

// ---------------------------------------------------------------- guarantees

void call_model::require(bool condition, const char* guarantee) {
  if (!condition && violation_.empty()) violation_ = guarantee;
}

void call_model::receive(const call_tracker::answer& answer) {
  const auto index = static_cast<std::size_t>(answer.call - 1);
  auto& client = clients_.at(index / 2);
  const auto before = std::exchange(client.attempts.at(index % 2), phase::ended);
  require(before == phase::open || before == phase::cancelled, "an ended attempt is answered");
  const auto* const error = std::get_if<refusal>(&answer.result);
  if (error == nullptr) {
    require(before == phase::open, "a cancelled attempt is granted");
    return receive_grant(client, answer);
  }
  if (before == phase::cancelled) return;
  require(error->kind != refusal_kind::cancelled, "an open attempt is told that it was cancelled");
  if (error->kind == refusal_kind::timed_out)
    require(!has_claims(index / 2), "a call that has timed out keeps a claim");
  if (error->kind == refusal_kind::not_held)
    require(!client.grant.empty(), "a call that was never granted counts as released");
  if (error->kind == refusal_kind::session_lost)
    require(faults_ > 0, "a claim is lost without a fault");
  // A client that cannot renew its lease regards it as lost.
  if (!scenario_->detached) client.holds = false;
}

void call_model::receive_grant(client_state& client, const call_tracker::answer& answer) {
  std::vector<granted_part> parts;
  if (const auto* const permits = std::get_if<permits_taken>(&answer.result)) {
    const auto& path = std::get<permits_ask>(scenario_->requests[0]).path;
    parts.push_back({path, permits->leases.front(), permits->token});
  } else {
    for (const auto& lock : std::get<std::vector<taken>>(answer.result))
      parts.push_back({lock.path, below(lock.path, lock.name), lock.token});
  }
  if (client.grant.empty()) client.grant = parts;
  require(std::ranges::equal(parts, client.grant, {}, &granted_part::token, &granted_part::token),
          "one call acquires twice");
  if (client.released_by_token) return;
  client.holds = true;
  client.must_release_again = false;
  if (!scenario_->detached) client.lease = answer.lease;
}

void call_model::check_holders() {
  for (const auto& client : clients_)
    for (const auto& part : client.grant)
      require(!client.holds || decided_->tree.nodes.contains(part.node), "a grant is lost");
  require(scenario_->compatible || !clients_[0].holds || !clients_[1].holds,
          "a lock has a second holder");
}

void call_model::check_at_rest() {
  for (std::size_t i = 0; i < 2; ++i) {
    const auto& client = clients_.at(i);
    const auto has_attempt = [&](phase wanted) {
      return std::ranges::find(client.attempts, wanted) != client.attempts.end();
    };
    require(!has_attempt(phase::cancelled), "a cancelled attempt gets no answer");
    if (has_attempt(phase::open))
      require(!scenario_->compatible && has_claims(1 - i), "a call waits for a free lock");
    else if (!client.holds && !client.may_leave_claims)
      require(!has_claims(i), "a claim stays for no client");
  }
}

bool call_model::has_claims(std::size_t client) const {
  return std::ranges::any_of(decided_->tree.nodes, [client](const auto& node) {
    return node.second.stat.ephemeral_owner == session_of_client(client);
  });
}

// ---------------------------------------------------------------- digest

std::uint64_t call_model::digest() const {
  state_digest state;
  // A bound that no run can reach does not distinguish states.
  constexpr int max_client_disruptions = 4;
  const bool bounded = scenario_->max_disruptions < max_client_disruptions + scenario_->max_faults;
  state.add_number(static_cast<std::uint64_t>(bounded ? disruptions_ : 0));
  state.add_number(static_cast<std::uint64_t>(faults_));
  for (const auto& client : clients_) {
    for (const auto attempt : client.attempts)
      state.add_number(static_cast<std::uint64_t>(attempt));
    for (const bool flag : {client.lease != 0, client.holds, client.released_by_token,
                            client.must_release_again, client.may_leave_claims})
      state.add_number(flag ? 1 : 0);
    state.add_number(client.grant.size());
    for (const auto& part : client.grant)
      state.add_zxid(part.token);
  }
  state.add(tracker_);
  state.add(decided_->tree, decided_->records);
  if (faults_ < scenario_->max_faults) state.add(committed_->tree, committed_->records);
  state.add_number(submitted_.size());
  for (const auto& decision : submitted_)
    state.add(decision.ask);
  state.add_number(messages_.size());
  for (const auto& next : messages_) {
    state.add_zxid({next.after->tree.last_zxid});
    state.add_name(next.change.path);
    state.add_number(next.change.deleted ? 1 : 0);
    if (!next.decision) continue;
    state.add_number(next.decision->ticket == 0 ? 1 : 0);
    state.add(next.decision->ask);
    state.add(next.outcome);
  }
  if (throttled_) state.add(throttled_->ask);
  state.add_number(paused_.size());
  return state.finish();
}

}  // namespace locks::test
