// Discovery, seen from the leader: an epoch that nobody has used, and a quorum that listens to no
// older one any more.
#include <algorithm>
#include <limits>
#include <tuple>

#include "actors/broadcast/core/zab/leader.hpp"

namespace troupe::broadcast::zab {

/// A server may be a quorum by itself.
outcome leader::begin() {
  founding_ = was_alone_ = shared_.epochs.founds();
  return choose_epoch();
}

outcome leader::take(server_id from, learner& one, const join& message) {
  // What it asked for in an earlier conversation must be in the history that it gets.
  if (order_.unappended() > 0 && propose() == outcome::over) return outcome::over;
  one.said = message;
  one.vouching = last_ping_ + 1;
  // It asks again for everything that is not in the history it gets now. A refusal that still waits
  // here would tell its client that nothing was done, and then the second request is done.
  order_.forget_refusals(from);
  // Of an ensemble that began without this server, or in which it only has not heard that it began.
  if (one.votes && message.current_epoch > 0 && message.shared && founding_) {
    founding_ = false;
    // Promises of empty members do not count any more; some may have been counted.
    if (phase_ != phase::discovery && phase_ != phase::broadcast)
      return give_up("the ensemble has begun already");
  }
  if (phase_ == phase::discovery) return choose_epoch();
  // It promised that to somebody who failed to lead, and can follow nobody of an older epoch. So a
  // newer one has to begin, or it would stay outside for ever.
  if (one.votes && message.accepted_epoch > epoch_)
    return give_up("server " + std::to_string(from.value) + " has promised a later epoch");
  if (phase_ > phase::proposing_epoch) ask_for_promise(from, one);
  return outcome::goes_on;
}

/// Nobody has a transaction or has ever claimed an epoch, and no voter is missing who might. Some
/// may be members already, when the very first start was interrupted. From the first claim on there
/// is a quorum of members, because claims come after promises.
bool leader::is_first_start() const {
  const auto& voters = shared_.members.voters();
  const bool is_empty = shared_.epochs.current == 0 && shared_.log.last() == zxid{};
  std::size_t empty = is_empty && voters.is_voter(shared_.fixed.self) ? 1 : 0;
  for (const auto& [id, one] : learners_)
    if (one.votes && one.said.current_epoch == 0 && one.said.last == zxid{}) ++empty;
  return !shared_.members.is_dynamic() && empty == voters.voters().size();
}

/// Who founds an ensemble has everything that was ever committed, and the others have forgotten
/// nothing because there was nothing else. Their promises count without making them members: if
/// this server were lost now, they must not begin without it.
outcome leader::choose_epoch() {
  first_start_ = is_first_start();
  if (!first_start_ && !is_quorum(shared_.epochs.member, [this](const learner& one) {
        return founding_ || one.said.member;
      }))
    return outcome::goes_on;
  auto newest = shared_.epochs.accepted;
  for (const auto& [id, one] : learners_)
    newest = std::max(newest, one.said.accepted_epoch);
  if (newest == std::numeric_limits<std::uint32_t>::max())
    return give_up("the epochs are used up: no later one than 0xffffffff exists");
  for (auto& [id, one] : learners_)
    one.seen_empty = first_start_;
  epoch_ = newest + 1;
  phase_ = phase::proposing_epoch;
  // Durable before anybody hears of it, so that no two leaders ever use one epoch.
  shared_.out.emplace_back(effect::write_epochs{zab::epochs{epoch_, shared_.epochs.current,
                                                            shared_.epochs.member || first_start_,
                                                            shared_.epochs.shared}});
  return outcome::goes_on;
}

void leader::ask_for_promise(server_id to, const learner& one) const {
  say(to, one, new_epoch{epoch_, one.seen_empty});
}

outcome leader::take(server_id from, learner& one, epoch_promised& message) {
  if (phase_ < phase::promising || one.stage != stage::joined || message.epoch != epoch_) {
    drop(from, "it promised what it was not asked for");
    return outcome::goes_on;
  }
  const auto& log = shared_.log;
  // Whoever has more must not be cut by this server. Before the claim, that is a reason to let the
  // other lead; afterwards a quorum stands behind this history.
  const bool has_more = std::tuple{message.current_epoch, message.last} >
                        std::tuple{shared_.epochs.current, log.last()};
  if (one.votes && one.said.member && has_more && phase_ == phase::promising) {
    outdone_by_ = who_has_most();
    return give_up("server " + std::to_string(from.value) + " has a longer history");
  }
  one.stage = stage::promised;
  one.new_promise = !message.again;
  one.promised_at = last_ping_;
  one.position = std::move(message);
  if (phase_ == phase::promising) return claim_if_promised();
  if (phase_ >= phase::synchronization) synchronize(from, one);
  return outcome::goes_on;
}

/// Of the voters that are here, by what they said when they joined. Whoever has a wrong tree must
/// decide nothing, not even for a moment.
server_id leader::who_has_most() const {
  std::tuple<std::uint32_t, zxid, server_id> most;
  for (const auto& [id, one] : learners_)
    if (one.votes && one.said.member && !one.said.wants_snapshot)
      most = std::max(most, std::tuple{one.said.current_epoch, one.said.last, id});
  return std::get<server_id>(most);
}

/// Who was alone, and is to give its history to an ensemble that has none yet. Only that one can
/// begin with those who have nothing, and so with this server.
server_id leader::who_founds() const {
  if (shared_.epochs.member) return {};
  server_id founder;
  for (const auto& [id, one] : learners_) {
    if (!one.votes) continue;
    if (one.said.shared) return {};
    if (one.said.is_a_stranger()) founder = id;
  }
  return founder;
}

/// Whether its promise counts. One that was given before may be another server's.
bool leader::has_promised(const learner& one) const {
  return one.new_promise && (one.said.member || one.seen_empty || founding_);
}

/// Whether some quorum has promised, each member of which was still there when all others had. One
/// that has lost its directory in between may count again at an older leader, by the word of those
/// who promise this epoch only afterwards (is_vouched_for), and its link may seem to be there yet.
/// Who makes a quorum alone with this server has promised after it, and there are no others.
bool leader::none_has_forgotten() const {
  const bool own = shared_.epochs.member;
  if (is_quorum(own, [](const learner&) { return false; })) return true;
  return std::any_of(learners_.begin(), learners_.end(), [&](const auto& known) {
    const learner& last = known.second;
    const auto round = last.promised_at + 1;  // left after that promise had come
    const auto alone = [&](const learner& one) { return &one == &last && has_promised(one); };
    const auto still_there = [&](const learner& one) {
      return has_promised(one) && one.promised_at < round && one.ponged >= round;
    };
    return is_quorum(own, alone) || is_quorum(own, still_there);
  });
}

outcome leader::claim_if_promised() {
  const bool own = shared_.epochs.member;
  if (!is_quorum(own, [this](const learner& one) { return has_promised(one); })) {
    // Whoever had promised this epoch before cannot promise it again, however long it is waited
    // for. A later one it can.
    const bool in_vain = is_quorum(own, [this](const learner& one) {
      return has_promised(one) || (one.stage == stage::promised && one.said.member);
    });
    return in_vain ? give_up("this epoch had been promised before") : outcome::goes_on;
  }
  if (!none_has_forgotten()) {
    const bool must_ask = std::any_of(learners_.begin(), learners_.end(), [&](const auto& known) {
      return has_promised(known.second) && known.second.promised_at == last_ping_;
    });
    if (must_ask) ping_all();
    return outcome::goes_on;
  }
  // Its own history is durable: the log was at rest when it was elected.
  phase_ = phase::claiming;
  shared_.out.emplace_back(effect::write_epochs{zab::epochs{epoch_, epoch_, true, !was_alone_}});
  return outcome::goes_on;
}

}  // namespace troupe::broadcast::zab
