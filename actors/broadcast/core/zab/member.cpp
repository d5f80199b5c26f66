#include "actors/broadcast/core/zab/member.hpp"

#include <algorithm>
#include <type_traits>
#include <utility>
#include <vector>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

namespace troupe::broadcast::zab {

member::member(settings fixed, history log, epochs on_disk, monotonic_time now)
    : fixed_(std::move(fixed)), log_(std::move(log)), epochs_(on_disk), now_(now),
      granted_(now + fixed_.lease), roster_(fixed_.members, fixed_.voters),
      shared_{fixed_,  log_,     epochs_, out_,            now_,     last_token_,
              doubts_, granted_, roster_, required_level_, founding_} {
  note_appended(log_.after(log_.committed()).value_or(std::vector<encoded_txn>{}));
}

void member::start() {
  follow_members();
  look_when_at_rest();
}

effects member::take_effects() {
  check_invariants();
  counted_ = 0;
  return std::exchange(out_, {});
}

/// Whatever peers say, and in whatever order the disk answers: before anybody hears of a step, it
/// must have left this behind.
void member::check_invariants() const {
  TROUPE_CHECK(epochs_.current <= epochs_.accepted, "only promised epochs are claimed");
  TROUPE_CHECK(log_.committed() <= log_.last() && log_.durable() <= log_.last(),
               "every committed or durable transaction is in the history");
  if (!serves()) return;
  const auto* const led = std::get_if<leader>(&role_);
  const auto epoch = led != nullptr ? led->epoch() : std::get<follower>(role_).epoch();
  TROUPE_CHECK(epochs_.member && epochs_.current == epoch,
               "a serving member has stored its current epoch");
}

template <class Role, class Step>
void member::with(Step step) {
  auto* const role = std::get_if<Role>(&role_);
  if constexpr (std::is_void_v<std::invoke_result_t<Step, Role&>>) {
    if (role) step(*role);
  } else if (role && step(*role) == outcome::over) {
    end_role();
  }
  count_writes();
  follow_members();
  look_when_at_rest();
}

void member::note_appended(const std::vector<encoded_txn>& txns) {
  if (fixed_.members_in == nullptr) return;
  for (const auto& txn : txns)
    if (auto text = fixed_.members_in(txn.body)) roster_.appended({txn.zxid, *std::move(text)});
}

void member::follow_members() {
  roster_.committed(log_.committed());
  if (std::exchange(roster_revision_, roster_.revision()) == roster_.revision()) return;
  roster_changed_at_ = now_;
  if (std::exchange(told_members_, roster_.record().at) != roster_.record().at) {
    for (const auto peer : links_)
      tell_members(peer);
  }
  with<leader>([](leader& role) { return role.members_changed(); });
}

void member::tell_members(server_id peer) {
  if (roster_.record().at != zxid{}) shared_.send(peer, 0, committed_members{roster_.record()});
}

void member::count_writes() {
  for (; counted_ < out_.size(); ++counted_) {
    const auto& one = out_[counted_];
    if (std::holds_alternative<effect::send>(one)) continue;
    deliveries_.observe(one, log_);
    if (const auto* append = std::get_if<effect::append>(&one)) note_appended(append->txns);
    if (const auto* cut = std::get_if<effect::truncate>(&one)) roster_.cut(cut->after);
    if (std::holds_alternative<effect::write_epochs>(one)) epoch_write_.write_began();
    if (std::holds_alternative<effect::write_epochs>(one) ||
        std::holds_alternative<effect::truncate>(one) ||
        std::holds_alternative<effect::install_end>(one))
      ++writes_;
  }
}

void member::end_role() {
  const bool served = serves(), led = leads();
  note_fruit(served);
  has_served_ = has_served_ || served;
  if (auto* const one = std::get_if<follower>(&role_)) {
    if (one->installing()) out_.emplace_back(effect::install_abandon{});
    // Who is named would wait for the one that leaves. That one is back soon, perhaps, and then
    // finds nobody who looks for a leader.
    predecessor_stays_ = one->leader_stays();
    const bool hands_over =
        served && !for_good_ && (predecessor_stays_ || has_quorum_without(one->leader()));
    const bool follows_another = !served && (for_good_ || roster_.is_published());
    if (one->successor() != server_id{} && (hands_over || follows_another))
      successor_ = one->successor();
    if (one->distrusts_tree()) doubts_ = std::max(doubts_, doubt::tree);
  } else if (auto* const other = std::get_if<leader>(&role_)) {
    other->dismiss("the election has chosen another leader");
    predecessor_stays_ = other->stays();
    // When a disk that held this server up is ready again, that one may be gone.
    const auto next = for_good_ ? other->outdone_by() : other->successor();
    if (next != server_id{} && at_rest()) successor_ = next;
    if (other->stands_alone()) doubts_ = doubt::history;
    if (other->distrusts_tree()) doubts_ = std::max(doubts_, doubt::tree);
  }
  successor_is_unelectable_ =
      !served && successor_ && !roster_.current_voters().is_voter(*successor_);
  role_.emplace<looking>();
  elect_after_.reset();
  // Who has served has mostly left its disk something to do.
  withdraw_at_ = served ? now_ + fixed_.ping_interval : now_;
  if (served) stands_ = led;
  if (led) out_.emplace_back(effect::stop_leading{});
  if (served) out_.emplace_back(effect::serving{false, false});
}

bool member::has_quorum_without(server_id gone) const {
  std::vector<server_id> those{links_.begin(), links_.end()};
  those.push_back(fixed_.self);
  std::erase(those, gone);
  return roster_.voters().is_quorum(those);
}

/// Some attempts fail while an ensemble comes together. Whoever fails again and again, because the
/// leader refuses it, must not keep everybody busy.
void member::note_fruit(bool served) {
  constexpr unsigned free_of_charge = 4, most_doublings = 10;
  if (served) epoch_write_.served();
  fruitless_ = served ? 0 : fruitless_ + 1;
  if (fruitless_ <= free_of_charge) return;
  const auto delay =
      milliseconds{10} * (1u << std::min(fruitless_ - free_of_charge, most_doublings));
  look_after_ = now_ + std::min<nanoseconds>(delay, fixed_.ping_interval);
}

void member::look_when_at_rest() {
  auto* const here = std::get_if<looking>(&role_);
  if (!here || here->told || !at_rest() || now_ < look_after_) return;
  const auto named = std::exchange(successor_, std::nullopt);
  // It may be long ago that it was named, if the disk held this server up.
  if (named && (*named == fixed_.self || links_.contains(*named))) {
    if (!for_good_ && !successor_is_unelectable_) elect_after_ = now_ + fixed_.ping_interval / 2;
    return start_role(*named);
  }
  here->told = true;
  tell_election();
}

/// Not everybody may have heard of a successor, or have a link to it. Those elect, and may need
/// this server's vote, as its successor needs them. The role goes on meanwhile, because the
/// successor may only be slow: it has everything, and is usually the one that is elected.
void member::elect_if_succession_stalls() {
  if (serves()) elect_after_.reset();
  if (!elect_after_ || now_ < *elect_after_ || !at_rest()) return;
  // With all voters connected, slow disks are the likely cause, and an election would replace the
  // successor that an operator has chosen.
  const bool all_connected = std::ranges::all_of(roster_.voters().voters(), [this](server_id id) {
    return id == fixed_.self || links_.contains(id);
  });
  if ((all_connected || predecessor_stays_) && now_ < *elect_after_ + fixed_.sync_limit / 2) return;
  elect_after_.reset();
  tell_election();
}

void member::tell_election() {
  // Who has claimed an epoch and is no member has lost the history that it claimed.
  const bool whole = epochs_.member || epochs_.current == 0;
  stands_ = doubts_ == doubt::none && whole && at_rest();
  // After an interrupted founding, some followers have the founder's claim and history. Only the
  // founder can lead empty servers, so it wins that tie: it counts the start of its epoch.
  auto last = log_.durable();
  if (epochs_.founds() && stands_ && !founding_.has_ensemble)
    last = std::max(last, zxid::of(epochs_.current, 0));
  out_.emplace_back(effect::look{epochs_.current, last, stands_,
                                 epochs_.member && doubts_ != doubt::history,
                                 epochs_.founds() && doubts_ == doubt::none,
                                 slow_leader_.avoided()});
}

/// A role has ended, and the disk is full or hangs. The election would go on offering this server,
/// or saying that it leads, and others would come to it again and again.
void member::stand_down_if_held_up() {
  if (!stands_ || !std::holds_alternative<looking>(role_) || at_rest()) return;
  if (has_space_ && now_ < withdraw_at_) return;
  shared_.note(
      "withdrawn",
      has_space_
          ? "this server waits for its disk, and cannot lead or follow until the write has finished"
          : "the log cannot be written; see the event no_space");
  tell_election();
}

/// Starts an election in which this server does not stand. The role goes on until that election
/// chooses another leader. A first start and a founding need this server in any case, and a
/// succession has its own time limit.
void member::withdraw_if_epoch_write_hangs() {
  const bool was_elected = leader_id() && !for_good_ && !elect_after_ && !successor_is_unelectable_;
  const bool is_joining = was_elected && !serves() && epochs_.shared;
  if (!epoch_write_.fires(now_, is_joining && has_quorum_without(fixed_.self))) return;
  shared_.note("withdrawn", "the disk has not stored the new epoch yet, so this server lets the "
                            "other voters elect a leader among themselves; check the disk");
  tell_election();
}

slow_leader_watch::standing member::standing() const {
  const auto* const role = std::get_if<follower>(&role_);
  return {leader_id().value_or(server_id{}), role ? role->answered_pong_at() : monotonic_time{},
          epochs_.member && epochs_.shared && doubts_ == doubt::none && has_space_ && !disk_lags_};
}

void member::watch_leader() {
  if (!for_good_ && slow_leader_.tick(standing())) return leave_slow_leader();
  const auto slow = slow_leader_.avoided();
  if (slow == server_id{} || !slow_leader_.ends_avoidance(!serves() && has_quorum_without(slow)))
    return;
  if (const auto* const here = std::get_if<looking>(&role_); here && here->told) tell_election();
}

void member::leave_slow_leader() {
  if (auto* const here = std::get_if<looking>(&role_)) here->told = false;
  with<follower>([](follower& one) { return one.give_up("a quorum replaces the slow leader"); });
}

// ------------------------------------------------------------------ inputs

void member::elected(server_id who, bool for_good) {
  for_good_ = for_good ? std::optional{who} : std::nullopt;
  if (!std::holds_alternative<looking>(role_)) {
    // The election may think better of it as long as nobody serves.
    if (serves() || leader_id() == who) return;
    end_role();
  }
  auto& here = std::get<looking>(role_);
  if (!here.told && !at_rest()) return;
  // The log would skip what it gets now. The election is asked again when there is space.
  if (!has_space_) return;
  // One that is elected for good, and wants to follow this server, lacks something that is here.
  start_role(for_good && early_joins_.contains(who) ? fixed_.self : who);
}

void member::start_role(server_id who) {
  TROUPE_CHECK(at_rest(), "ZAB 11: no write of an earlier role is open when a role starts");
  auto joins = std::exchange(early_joins_, {});
  if (who == fixed_.self) {
    role_.emplace<leader>(shared_);
    with<leader>([](leader& one) { return one.begin(); });
    for (auto& [from, what] : joins)
      received(from, std::move(what));
    return;
  }
  role_.emplace<follower>(shared_, who, ++conversations_, !has_served_);
  slow_leader_.began_to_follow(who);
  refuse(joins);
  if (links_.contains(who)) with<follower>([&](follower& one) { return one.link_up(who); });
}

/// Where nobody else is ever elected they would come again, so they are told whom this one follows.
void member::refuse(const std::map<server_id, message>& joins) {
  const auto instead = for_good_ ? leader_id().value_or(server_id{}) : server_id{};
  for (const auto& [from, what] : joins)
    shared_.send(from, what.conversation, leave{"it cannot lead at the moment", instead});
}

/// A leader that hands over tells all of it at once, and others may be quicker to join its
/// successor than that one is to hear that it leads. Who is mistaken waits for no more than two
/// ticks. So does who joins a server that cannot lead, because it has no space for its log.
void member::refuse_joins_that_waited() {
  const bool in_vain = std::holds_alternative<follower>(role_) || !has_space_;
  if (!std::exchange(joins_waited_, in_vain && !early_joins_.empty()) || !in_vain) return;
  refuse(std::exchange(early_joins_, {}));
  joins_waited_ = false;
}

void member::link_up(server_id peer) {
  links_.insert(peer);
  tell_members(peer);
  with<follower>([&](follower& one) { return one.link_up(peer); });
}

void member::link_down(server_id peer) {
  links_.erase(peer);
  early_joins_.erase(peer);
  with<follower>([&](follower& one) { return one.link_down(peer); });
  with<leader>([&](leader& one) { return one.link_down(peer); });
}

void member::received(server_id from, message what) {
  if (auto* news = std::get_if<committed_members>(&what.body)) {
    if (parse_members(news->record.text)) roster_.learn(std::move(news->record));
    return follow_members();
  }
  if (const auto* const complaint = std::get_if<leader_complaint>(&what.body)) {
    if (!for_good_ && slow_leader_.received(from, *complaint, standing())) leave_slow_leader();
    return;
  }
  if (std::holds_alternative<join>(what.body) && !std::holds_alternative<leader>(role_)) {
    // Elected for good, it wants to follow this server, which was just about to follow it.
    const bool crossed = for_good_ == from && leader_id() == from && !serves();
    if (crossed) end_role();
    if (serves() || std::holds_alternative<looking>(role_))
      early_joins_.insert_or_assign(from, std::move(what));
    else  // who joins a server that is about to follow another shall not wait for an answer
      refuse({{from, std::move(what)}});
    if (crossed) look_when_at_rest();
    return;
  }
  with<follower>([&](follower& one) { return one.received(from, what); });
  with<leader>([&](leader& one) { return one.received(from, what); });
}

void member::persisted(zxid through) {
  log_.persisted(through);
  with<follower>([](follower& one) { return one.persisted(); });
  with<leader>([](leader& one) { return one.persisted(); });
}

void member::epochs_written(epochs written) {
  TROUPE_CHECK(writes_ > 0, "storage confirms only a requested write of the epochs");
  TROUPE_CHECK(written.accepted >= epochs_.accepted && written.current >= epochs_.current,
               "ZAB 2: the accepted and the current epoch never decrease");
  --writes_;
  epochs_ = written;
  epoch_write_.write_ended();
  // Only one call: it may start a new role, which must not take this write for its own.
  if (std::holds_alternative<leader>(role_))
    with<leader>([](leader& one) { return one.epochs_written(); });
  else
    with<follower>([](follower& one) { return one.epochs_written(); });
}

void member::truncated() {
  TROUPE_CHECK(writes_ > 0, "storage confirms only a requested truncation");
  --writes_;
  with<follower>([](follower& one) { return one.truncated(); });
}

void member::located(std::uint64_t token, zxid at, std::optional<std::uint64_t> hash) {
  with<follower>([&](follower& one) { one.located(token, hash); });
  with<leader>([&](leader& one) { one.transfers().hash_read(token, at, hash); });
}

void member::snapshot_read(std::uint64_t token, snapshot_part part) {
  with<leader>([&](leader& one) { one.transfers().snapshot_read(token, std::move(part)); });
}

void member::install_progress(bool failed) {
  with<follower>([&](follower& one) { return one.install_progress(failed); });
}

void member::install_end_failed() {
  TROUPE_CHECK(writes_ > 0, "only a requested snapshot installation can end");
  --writes_;
  install_progress(true);
}

void member::installed(zxid base) {
  TROUPE_CHECK(writes_ > 0, "storage confirms only a requested snapshot installation");
  --writes_;
  log_.restart(base);
  deliveries_ = delivery_monitor{base};
  roster_.cut({});
  doubts_ = doubt::none;
  with<follower>([](follower& one) { return one.installed(); });
}

void member::range(std::uint64_t token, zxid after, std::vector<encoded_txn> txns, bool gone) {
  with<leader>(
      [&](leader& one) { one.transfers().range_read(token, after, std::move(txns), gone); });
}

void member::proposed(std::uint32_t epoch, std::vector<proposal> proposals) {
  with<leader>([&](leader& one) {
    if (!one.established() || one.epoch() != epoch) return outcome::goes_on;
    return one.proposed(std::move(proposals));
  });
}

void member::require_level(feature_level level) {
  if (std::exchange(required_level_, level) == level) return;
  with<leader>([](leader& role) { return role.members_changed(); });
}

bool member::forward_to_leader(std::vector<write_request>& requests) {
  auto* const here = std::get_if<follower>(&role_);
  if (!here || !here->serving()) return false;
  here->forward_to_leader(std::move(requests));
  return true;
}

void member::answer_claims(server_id to, std::vector<claim_answer> answers) {
  auto* const here = std::get_if<leader>(&role_);
  if (here && here->established()) here->sessions().answer(to, std::move(answers));
}

void member::tell_moved(session_id session, server_id from, server_id to) {
  auto* const here = std::get_if<leader>(&role_);
  if (here && here->established()) here->sessions().moved(session, from, to);
}

void member::space_changed(bool available) {
  if (available == std::exchange(has_space_, available)) return;
  if (!available && !serves()) resign("it cannot write its log; see its event no_space");
  const auto* const here = std::get_if<looking>(&role_);
  if (here && here->told) return tell_election();
  look_when_at_rest();
}

/// A leader whose disk is full, or hangs, holds nobody up: a quorum commits without it. But one of
/// those should lead, because this server can decide nothing any more when one of them is missing.
void member::watch_disk() {
  if (log_.durable() >= due_) {
    due_ = log_.committed();
    due_since_ = now_;
    disk_lags_ = false;
  } else if (!disk_lags_ && now_ - due_since_ > fixed_.sync_limit) {
    disk_lags_ = true;
    out_.emplace_back(effect::alarm{
        "disk_lags",
        formatted("this server has not logged {}, which was committed more than sync_limit ago; it "
                  "does not count towards the quorum until its disk catches up; check the disk",
                  to_string(due_))});
    if (leads() && !for_good_) hand_over("the leader's disk is full or too slow");
  }
}

void member::resign(const std::string& reason) {
  with<leader>([&](leader& one) {
    one.dismiss(reason);
    return outcome::over;
  });
  with<follower>([](follower&) { return outcome::over; });
}

void member::hand_over(const std::string& reason, server_id heir) {
  with<leader>([&](leader& one) { return one.hand_over(reason, heir); });
}

void member::digested(zxid at, std::uint64_t digest) {
  with<leader>([&](leader& one) { return one.digested(fixed_.self, {at, digest}); });
  with<follower>([&](follower& one) { one.digested({at, digest}); });
}

void member::tick() {
  refuse_joins_that_waited();
  watch_disk();
  const bool advanced = std::exchange(committed_at_tick_, log_.committed()) != log_.committed();
  if (advanced || !serves() || log_.committed() >= log_.last()) commits_flowed_at_ = now_;
  with<follower>([](follower& one) { return one.tick(); });
  with<leader>([](leader& one) { return one.tick(); });
  if (for_good_ && *for_good_ != fixed_.self)
    with<leader>([this](leader& one) { return one.lead_for(*for_good_); });
  watch_leader();
  elect_if_succession_stalls();
  withdraw_if_epoch_write_hangs();
  stand_down_if_held_up();
  look_when_at_rest();
}

// ------------------------------------------------------------------- facts

overview member::look_around() const {
  overview all;
  all.leader = leader_id();
  all.epoch = epochs_.current;
  all.pinned_leader = for_good_;
  all.slow_leader = slow_leader_.replaced();
  all.logs = has_space_ && !disk_lags_;
  all.has_space = has_space_;
  for (const auto voter : founding_.awaited)
    if (epochs_.founds() && !links_.contains(voter)) all.founding_awaits.push_back(voter);
  const auto committed = log_.committed();
  if (commits_flowed_at_ && committed == committed_at_tick_ && committed < log_.last())
    all.commit_pending = now_ - *commits_flowed_at_;
  if (const auto* const one = std::get_if<leader>(&role_)) one->describe(all);
  if (const auto* const one = std::get_if<follower>(&role_)) one->describe(all);
  // A removed server got its last proof before this server learned of the removal.
  if (leads() && roster_.is_dynamic())
    all.hosts.insert(all.hosts.begin(), {server_id{}, roster_changed_at_, {}});
  return all;
}

}  // namespace troupe::broadcast::zab
