#include "test/simulation/zab/ensemble.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <troupe/base/check.hpp>

#include "test/simulation/zab/quorums.hpp"

namespace troupe::test::zab {

using namespace std::chrono_literals;

namespace {

constexpr std::size_t kept_steps = 400;

}  // namespace

ensemble::ensemble(std::uint64_t seed, ensemble_options options)
    : random_(seed), options_(options) {
  enable_audits();
  std::vector<server_id> voters, counted;
  for (std::size_t i = 0; i < options.voters + options.observers; ++i) {
    const server_id id{static_cast<std::uint32_t>(i + 1)};
    auto& one = servers_.emplace_back();
    one.id = id;
    one.clock = monotonic_time{1s};
    one.votes = i < options.voters;
    if (one.votes) voters.push_back(id);
    if (one.votes || options.planted == bug::observer_counts) counted.push_back(id);
  }
  voters_ = quorums_of(options.quorums, voters);
  settings_.voters = options.planted == bug::half_is_a_quorum
                         ? half_of(counted)
                         : quorums_of(options.quorums, counted);
  // Small, so that ranges are read from the disk often.
  settings_.keep_bytes = random_.chance(1, 2) ? 0 : 200;
  settings_.range_bytes = 60;
  settings_.message_bytes = 100;
  settings_.most_gathered = random_.chance(1, 2) ? 0 : 1 + random_.below(4);
  hasty_ = random_.chance(1, 3);
  if (hasty_) settings_.commit_delay = 100ms;
  if (options.leases) choose_leases();
  if (options.proofs) choose_proofs();
  if (options.reconfigures) allow_reconfiguration();
  if (options.grows) begin_alone(servers_[0]);
  for (auto& one : servers_)
    start(one);
  for (auto& a : servers_)
    for (auto& b : servers_)
      if (a.id < b.id) set_link(a.id, b.id, true);
}

// ------------------------------------------------------------------ a server

/// As `broadcast.local` leaves a directory.
void ensemble::begin_alone(server& one) {
  one.epochs = {3, 3, true, false};
  for (std::uint32_t epoch = 1; epoch <= 3; ++epoch)
    for (std::uint32_t n = 1; n <= 5; ++n)
      committed_.push_back({zxid::of(epoch, n), blob{"alone " + std::to_string(epoch * 10 + n)}});
  one.disk = committed_;
  one.committed_mark = committed_.back().zxid;
}

void ensemble::start(server& one) {
  say("start " + std::to_string(one.id.value));
  auto fixed = settings_;
  fixed.self = one.id;
  // Some are patient, so that they lead on when others have long elected another one.
  if (!options_.proofs) fixed.sync_limit = std::chrono::seconds{1 + random_.below(10)};
  one.process = process_of(one, fixed);
  if (options_.planted != bug::members_lost_at_start) load_members(one, one.tree);
  forget_what_it_missed(one);
  if (options_.planted == bug::applies_uncommitted)
    check_delivery(one, {one.disk.begin(), one.disk.end()});
  if (one.full) run_out_of_space(one);
  one.process->start();
  act(one);
}

void ensemble::act(server& one) { act(one, one.process->take_effects()); }

void ensemble::act(server& one, core::effects&& all) {
  namespace effect = core::effect;
  for (auto& any : all) {
    if (options_.proofs) check_proof(one, any);
    if (auto* send = std::get_if<effect::send>(&any)) {
      if (const auto* ping = std::get_if<core::ping>(&send->message.body))
        one.last_ping = ping->number;
      auto& way = links_[{one.id, send->to}];
      if (!way.up) continue;
      if (options_.planted == bug::link_swallows && random_.chance(1, 40)) continue;
      note_sent(one, send->message);
      enqueue(way, std::move(*send));
    } else if (const auto* forwarded = std::get_if<effect::prepare>(&any)) {
      take_syncs(one, forwarded->requests);
    } else if (auto* append = std::get_if<effect::append>(&any)) {
      if (options_.planted == bug::change_needs_only_new_quorum) load_members(one, append->txns);
      if (options_.planted == bug::acknowledges_before_sync && !append->txns.empty())
        one.requests.emplace_back(effect::append{{}, append->txns.back().zxid});
      one.requests.emplace_back(std::move(*append));
    } else if (auto* truncate = std::get_if<effect::truncate>(&any)) {
      ++counts_.truncations;
      one.requests.emplace_back(*truncate);
    } else if (auto* epochs = std::get_if<effect::write_epochs>(&any)) {
      one.requests.emplace_back(*epochs);
    } else if (auto* range = std::get_if<effect::read_range>(&any)) {
      ++counts_.ranges;
      one.requests.emplace_back(*range);
    } else if (const auto* where = std::get_if<effect::locate>(&any)) {
      one.requests.emplace_back(*where);
    } else if (const auto* read = std::get_if<effect::read_snapshot>(&any)) {
      one.requests.emplace_back(*read);
    } else if (const auto* more = std::get_if<effect::next_snapshot_chunk>(&any)) {
      one.requests.emplace_back(*more);
    } else if (const auto* begin = std::get_if<effect::install_begin>(&any)) {
      one.requests.emplace_back(*begin);
    } else if (auto* chunk = std::get_if<effect::install_chunk>(&any)) {
      one.requests.emplace_back(std::move(*chunk));
    } else if (const auto* end = std::get_if<effect::install_end>(&any)) {
      one.requests.emplace_back(*end);
    } else if (const auto* none = std::get_if<effect::install_abandon>(&any)) {
      one.requests.emplace_back(*none);
    } else if (const auto* alarm = std::get_if<effect::alarm>(&any)) {
      ++counts_.differences;
      say(std::to_string(one.id.value) + " " + alarm->event + ": " + alarm->reason);
      // No flipped bit makes committed history another one; only a mistake of ZAB does.
      if (alarm->event == "histories_contradict") violated(alarm->reason);
    } else if (auto* deliver = std::get_if<effect::deliver>(&any)) {
      check_delivery(one, deliver->committed);
    } else if (auto* lead = std::get_if<effect::lead>(&any)) {
      check_leader(one, lead->epoch);
      one.leads = lead->epoch;
      one.counter = 0;
      one.unprepared.clear();
      one.open_syncs.clear();
    } else if (std::holds_alternative<effect::stop_leading>(any)) {
      one.leads = 0;
    } else if (const auto* look = std::get_if<effect::look>(&any)) {
      one.looks = true;
      one.eligible = look->eligible;
      one.avoids = look->avoid;
    } else if (const auto* bad = std::get_if<effect::diverged>(&any)) {
      violated("server " + std::to_string(one.id.value) + " diverged: " + bad->reason);
    } else if (const auto* note = std::get_if<effect::note>(&any)) {
      say(std::to_string(one.id.value) + " " + note->event + ": " + note->reason);
    }
  }
}

verdict ensemble::refusal(const server& one) {
  ++counts_.refusals;
  if (one.process->look_around().holds_lease) ++counts_.leased;
  verdict made;
  made.origin.server = any().id;
  made.origin.sequence = asked_at_.size();
  made.after = one.counter > 0 ? zxid::of(one.leads, one.counter) : one.process->log().last();
  asked_at_.push_back(committed_.empty() ? zxid{} : committed_.back().zxid);
  return made;
}

void ensemble::propose(server& one) {
  if (!one.process || one.leads == 0) return;
  // What it could not commit would hold back its refusals.
  if (undisturbed_ > 0 && one.id == isolated_) return;
  std::vector<core::proposal> some;
  for (auto n = 1 + random_.below(3); n > 0; --n) {
    if (random_.chance(1, 4)) {
      some.emplace_back(refusal(one));
      continue;
    }
    some.emplace_back(encoded_txn{zxid::of(one.leads, ++one.counter),
                                  blob{"body " + std::to_string(++last_body_)}});
  }
  one.process->proposed(one.leads, std::move(some));
  act(one);
}

// ------------------------------------------------------------- between servers

void ensemble::set_link(server_id a, server_id b, bool up) {
  auto& there = links_[{a, b}];
  auto& back = links_[{b, a}];
  if (there.up == up) return;
  if (up && (!at(a).process || !at(b).process)) return;
  for (auto* way : {&there, &back}) {
    way->up = up;
    if (options_.planted != bug::late_messages_pass) way->messages.clear();
  }
  for (const auto& [self, peer] : {std::pair{a, b}, std::pair{b, a}}) {
    auto& one = at(self);
    if (!one.process || (!up && hears_later(self, peer))) continue;
    hears_now(one, peer);
    if (up)
      one.process->link_up(peer);
    else
      one.process->link_down(peer);
    act(one);
  }
}

/// During faults all links share one delivery per step, so that backlogs grow. Healed links are
/// independent: with a shared capacity, pings and complaints alone could overload them for ever.
void ensemble::deliver_message() {
  std::vector<decltype(links_)::iterator> busy;
  for (auto one = links_.begin(); one != links_.end(); ++one) {
    const auto& way = one->second;
    if (!way.messages.empty() && !(faults_ && (way.stalls || way.messages.front().due > now_)))
      busy.push_back(one);
  }
  if (busy.empty()) return;
  const auto chosen = busy[random_.below(busy.size())];
  deliver_next(chosen->first, chosen->second);
  if (faults_) return;
  for (const auto other : busy)
    if (!other->second.messages.empty() && random_.chance(1, 2))
      deliver_next(other->first, other->second);
}

void ensemble::deliver_next(const std::pair<server_id, server_id>& ends, link& way) {
  auto& to = at(ends.second);
  if (options_.syncs && !note_arrival(to, ends.first, way)) return way.messages.clear();
  auto next = std::move(way.messages.front().content);
  way.messages.pop_front();
  if (!to.process) return;
  if (options_.planted == bug::late_messages_pass && !std::holds_alternative<core::join>(next.body))
    next.conversation = conversations_[ends];
  else
    conversations_[{ends.second, ends.first}] = next.conversation;
  falsify(to, next);
  falsify_proof(to, next);
  const auto* const opening = std::get_if<core::join>(&next.body);
  if (opening != nullptr && opening->backs_founder && to.epochs.founds())
    ++counts_.resumed_foundings;
  to.process->received(ends.first, std::move(next));
  act(to);
}

/// Any choice of the election is safe; a bad one only costs time. Mostly it chooses well.
void ensemble::elect() {
  if (options_.chosen != 0) return elect_chosen();
  const bool faults = faults_ && undisturbed_ == 0;
  if (faults && random_.chance(1, 10)) {
    // Second thoughts, welcome or not.
    auto& one = any();
    const auto whom = any().id;
    if (one.process && at(whom).votes) {
      one.process->elected(whom);
      act(one);
    }
  }
  std::vector<server*> who;
  for (auto& one : servers_)
    if (one.process && one.looks) who.push_back(&one);
  if (who.empty()) return;
  const bool well = !faults || random_.chance(3, 4);
  // Who has nothing is not elected while somebody is there who has.
  const bool has_members = std::any_of(servers_.begin(), servers_.end(), [](const server& one) {
    return one.process && one.epochs.member;
  });
  // As in election.fast, empty servers give a quorum of votes only to a founder.
  std::vector<server_id> with_votes;
  for (const auto& one : servers_)
    if (one.epochs.member) with_votes.push_back(one.id);
  const bool needs_founder = !founded() && !voters_.is_quorum(with_votes);
  // Each server knows its own members, which may be outdated.
  const auto stands = [](const server& one) {
    return one.process->members().current_voters().is_voter(one.id);
  };
  const auto is_avoided = [&](const server& candidate) {
    return well && std::ranges::contains(who, candidate.id, &server::avoids);
  };
  server* best = nullptr;
  for (auto& one : servers_) {
    // Somebody who leads already, if there is one: the others join it.
    if (well && one.process && one.process->leader_id() == one.id &&
        (!notices_late() || &one == who.front() ||
         links_[{who.front()->id, one.id}].up))
      best = &one;
  }
  if (!best) {
    std::vector<server*> voters;
    for (auto* one : who)
      if ((options_.reconfigures ? stands(*one) : one->votes) && one->eligible &&
          !is_avoided(*one) && !(well && has_members && !one->epochs.member) &&
          !(well && needs_founder && !one->epochs.founds()))
        voters.push_back(one);
    if (voters.empty()) return;
    best = voters[random_.below(voters.size())];
    if (well) {
      const auto rank = [](const server* one) {
        return std::tuple{one->epochs.current, one->process->log().last(), one->epochs.founds(),
                          one->id};
      };
      for (auto* one : voters)
        if (rank(one) > rank(best)) best = one;
    }
  }
  ++counts_.elections;
  say("elected " + std::to_string(best->id.value));
  for (auto* one : who) {
    if (faults && random_.chance(1, 8)) continue;  // it hears of it later
    if (well && one->avoids == best->id) continue;
    // As in election.fast, the slow leader's newer history must not depose an unsettled winner.
    if (is_avoided(*one) && one != best && best->leads == 0) continue;
    one->looks = false;
    one->process->elected(best->id);
    act(*one);
  }
}

void ensemble::pass_time(nanoseconds length) {
  now_ += length;
  for (auto& one : servers_) {
    one.clock = one.clock + length * one.speed / 100;
    if (one.process) one.process->at(one.clock);
  }
  for (auto& one : servers_) {
    if (!one.process) continue;
    one.process->tick();
    act(one);
    if (options_.proofs) exchange_heartbeats(one);
    log_again_if_possible(one);
  }
}

// ------------------------------------------------------------------- the course

void ensemble::random_step() {
  ++counts_.steps;
  switch (random_.below(10)) {
  case 0:
    propose(any());
    break;
  case 1:
    elect();
    break;
  case 2:
  case 3:
  case 4: {
    auto& one = any();
    if (one.process && !one.requests.empty()) {
      do_disk(one);
      act(one);
    }
    break;
  }
  default:
    deliver_message();
  }
  if (options_.leases && faults_ && random_.chance(1, 10)) ask(any());
  if (options_.reconfigures && faults_ && random_.chance(1, 10)) reconfigure(any());
  if (options_.syncs) sync_step();
  if (notices_late() && random_.chance(1, 200)) hears_now(any(), any().id);
  const bool calm = undisturbed_ > 0;
  if (calm) --undisturbed_;
  if (random_.chance(1, hasty_ || calm ? 8 : 50))
    pass_time(milliseconds{1 + random_.below(!calm ? 400 : options_.proofs ? 150 : 20)});
}

void ensemble::run(std::size_t steps) {
  for (std::size_t i = 0; i < steps && violations_.empty(); ++i) {
    random_step();
    if (random_.chance(1, 40)) fault();
  }
}

void ensemble::heal() {
  if (!violations_.empty()) return;
  say("heal");
  faults_ = hasty_ = false;
  for (auto& one : servers_) {
    one.full = false;
    if (!one.process) start(one);
  }
  const auto everybody_serves = [this] {
    return std::all_of(servers_.begin(), servers_.end(), [this](const server& one) {
      if (options_.reconfigures && !members_.members.contains(one.id)) return true;
      const auto& log = one.process->log();
      if (options_.proofs && one.process->proof_until() < one.clock) return false;
      return one.process->serves() && log.last() == at(voters_.voters()[0]).process->log().last() &&
             (!options_.fills_disks || log.durable() == log.last()) &&
             std::equal(one.tree.begin(), one.tree.end(), committed_.begin(), committed_.end(),
                        is_same);
    });
  };
  for (std::size_t i = 0; i < 20'000 && violations_.empty(); ++i) {
    for (auto& a : servers_)
      for (auto& b : servers_)
        if (a.id < b.id) set_link(a.id, b.id, true);
    random_step();
    if (everybody_serves() && i > 200) return;
  }
  if (violations_.empty()) violated("after everything healed, not all members serve one history");
}

// -------------------------------------------------------------------- the checks

void ensemble::check_leader(const server& one, std::uint32_t epoch) {
  ++counts_.established;
  say("leads " + std::to_string(one.id.value) + " epoch " + std::to_string(epoch));
  const auto [known, is_new] = leaders_.emplace(epoch, one.id);
  if (!is_new) {
    violated("epoch " + std::to_string(epoch) + " has two leaders: " +
             std::to_string(known->second.value) + " and " + std::to_string(one.id.value));
  }
  // What was committed, and perhaps acknowledged, is part of every later leader's history. One that
  // is established late, when another has led, commits nothing more.
  if (one.tree.size() < committed_.size() && committed_[one.tree.size()].zxid.epoch() < epoch)
    violated("the leader of epoch " + std::to_string(epoch) + " lacks " +
             to_string(committed_[one.tree.size()].zxid) + ", which was committed");
}

void ensemble::check_delivery(server& one, const std::vector<core::proposal>& due) {
  for (const auto& any : due) {
    const auto* txn = std::get_if<encoded_txn>(&any);
    if (!txn) {
      check_refusal(one, std::get<verdict>(any));
      check_sync(one, std::get<verdict>(any));
      continue;
    }
    const auto place = one.tree.size();
    one.tree.push_back(*txn);
    if (options_.planted == bug::change_needs_only_old_quorum) load_members(one, {*txn});
    if (place < committed_.size()) {
      if (committed_[place].zxid != txn->zxid || !(committed_[place].body == txn->body))
        violated("server " + std::to_string(one.id.value) + " applied " + to_string(txn->zxid) +
                 " where others applied " + to_string(committed_[place].zxid));
      continue;
    }
    committed_.push_back(*txn);
    ++counts_.committed;
    std::vector<server_id> have;
    const auto is_it = [&](const auto& t) { return is_same(t, *txn); };
    for (const auto& s : servers_) {
      // A leader that has not heard that a link is down counts what was acknowledged before.
      if (std::any_of(s.disk.begin(), s.disk.end(), is_it) ||
          (notices_late() && std::any_of(s.lost.begin(), s.lost.end(), is_it)))
        have.push_back(s.id);
    }
    const bool old_quorum = voters_.is_quorum(have);
    commit_members(*txn);
    if (!old_quorum || !voters_.is_quorum(have))
      violated(to_string(txn->zxid) + " was applied, but only " + std::to_string(have.size()) +
               " servers have it on their disks");
  }
}

/// What was committed before the client asked is part of what it is told (a stale leader does not
/// answer).
void ensemble::check_refusal(const server& one, const verdict& told) {
  const auto known = asked_at_.at(told.origin.sequence);
  if (told.after < known)
    violated("server " + std::to_string(one.id.value) + " refused by the state after " +
             to_string(told.after) + ", when " + to_string(known) +
             " had been committed before the question");
}

void ensemble::violated(const std::string& what) {
  say("VIOLATION " + what);
  violations_.push_back(what);
}

void ensemble::say(std::string what) {
  steps_.push_back(std::move(what));
  if (steps_.size() > kept_steps) steps_.pop_front();
}

std::string ensemble::trace() const {
  std::string all;
  for (const auto& one : steps_)
    all += one + '\n';
  return all;
}

}  // namespace troupe::test::zab
