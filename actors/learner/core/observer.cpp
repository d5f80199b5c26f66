#include "actors/learner/core/observer.hpp"

#include <algorithm>
#include <chrono>

#include <troupe/base/check.hpp>
#include <troupe/base/membership.hpp>
#include <troupe/base/text.hpp>

namespace troupe::zk_learner {
namespace {

using observer_event = observer_effects::event;

/// The id on the link is far from those of members, so it cannot be taken for one of them.
constexpr std::int64_t sid_offset = 1'000'000'000;
/// The tree reports its digest at this interval (`role::tree::digested`).
constexpr std::uint32_t tree_digest_interval = 512;
/// A session id has 24 bits of its start's number. A new data directory begins at a random one.
constexpr std::uint32_t start_mask = 0xff'ffff, max_earlier_starts = 4096;

}  // namespace

observer::observer(observer_settings settings, replica& copy)
    : settings_(std::move(settings)), replica_(copy), search_(settings_.members),
      requests_(settings_.max_request_bytes) {}

void observer::start(std::uint32_t number, zxid stored) {
  start_ = number;
  delivered_ = stored;
}

void observer::continue_backoff(nanoseconds age, nanoseconds wait) {
  pacer_.resume(now_ - age, wait);
  retry_at_ = pacer_.next_at();
  if (retry_at_ <= now_) return;
  obstacle_ = formatted(
      "an earlier start has just taken a snapshot, so snapshot_backoff delays this one by {} s",
      std::chrono::ceil<std::chrono::seconds>(retry_at_ - now_).count());
}

// ----------------------------------------------------------------- the link

void observer::at(monotonic_time now) {
  const bool has_expired = state_ == state::serving && now > serves_until();
  const bool was_paused = now - std::exchange(now_, now) > 4 * probe_interval();
  if (!has_expired) return;
  link_lost("the leader has answered no probe within sync_limit or a third of the clients' longest "
            "session timeout, or this process was paused");
  if (!was_paused) search_.skip_leader();
}

/// The link ends once no client can wait any longer, or if a pause prevents a timely disconnect.
monotonic_time observer::serves_until() const {
  const auto limit = [this, max = settings_.sync_limit](std::optional<nanoseconds> wait) {
    return std::clamp(wait.value_or(max), 4 * probe_interval(), max);
  };
  return std::min(confirmed_at_ + limit(clients_.max_wait()), now_ + limit(clients_.min_wait()));
}

void observer::disconnect_overdue_clients() {
  if (state_ != state::serving || now_ - confirmed_at_ <= 4 * probe_interval()) return;
  clients_.take_overdue(now_ - confirmed_at_, out_.disconnects);
  if (!out_.disconnects.empty())
    out_.events.emplace_back(observer_event::stalled, search_.address());
}

void observer::tick(bool may_connect) {
  if (state_ == state::backing_off && now_ >= retry_at_ && may_connect && !is_frozen_) {
    state_ = state::connecting;
    heard();
    out_.link.emplace_back(to_leader::connect{search_.begin_attempt()});
  } else if (state_ == state::connecting && silence() > search_.connect_limit()) {
    link_lost("the connection or its login has timed out", false);
  } else if (state_ == state::discovery && search_.has_alternatives() &&
             silence() > search_.connect_limit()) {
    // The kernel still accepts connections for a leader that hangs.
    link_lost("the port is open, but the member does not answer", false);
  } else if (state_ > state::connecting && silence() > settings_.init_limit &&
             state_ != state::serving) {
    link_lost("the leader was silent for init_limit");
  } else if (is_probing_ && !is_frozen_ && state_ != state::serving &&
             now_ - probe_at_ > settings_.init_limit) {
    link_lost("the leader has answered no probe within init_limit");
  }
  disconnect_overdue_clients();
  probe_if_due();
}

void observer::link_opened() {
  TROUPE_CHECK(state_ == state::connecting, "only a requested link opens");
  state_ = state::discovery;
  heard();
  out_.link.emplace_back(to_leader::observer_info{sid_offset + settings_.self.value});
}

void observer::link_lost(const std::string& reason, bool was_accepted) {
  if (state_ < state::connecting) return;
  const bool had_leader = state_ >= state::negotiation;
  const auto text = formatted("{}: {}", search_.address(), reason);
  close_link(text, was_accepted);
  if (had_leader)
    out_.events.emplace_back(observer_event::link_lost, text);
  else if (was_accepted || search_.found_no_leader())
    out_.events.emplace_back(observer_event::unreachable, obstacle_);
}

void observer::close_link(const std::string& reason, bool was_accepted) {
  retry_at_ = state_ == state::serving ? now_ : now_ + search_.failed(was_accepted);
  // Only the leader listens, so the other members' closed ports must not hide its error.
  if (was_accepted)
    obstacle_ = reason;
  else if (search_.found_no_leader())
    obstacle_ = "no member accepts a connection to its quorum port; " + reason;
  if (state_ == state::copying) discard_copy();
  // A leader that had to send a snapshot unasked may have to do so again.
  if (snapshot_was_unasked_) retry_at_ = std::max(retry_at_, pacer_.next_at());
  state_ = state::backing_off;
  out_.link.emplace_back(to_leader::disconnect{});
  requests_.abandon(out_.deliveries);
  claims_.clear();
  proposal_.reset();
  held_.clear();
  held_bytes_ = 0;
  is_probing_ = false;
  clients_ = {};
}

void observer::detach_tree(copy_state next) {
  copy_ = next;
  unconfirmed_.clear();
  unconfirmed_bytes_ = 0;
  tree_digests_.clear();
}

void observer::discard_copy() {
  detach_tree(copy_state::none);
  retry_at_ = std::max(retry_at_, now_ + pacer_.wait());
}

void observer::mismatch(zxid where, const std::string& problem) {
  ++counters_.mismatches;
  counters_.mismatch_at = where;
  counters_.last_mismatch = formatted("transaction {}{}", to_string(where), problem);
  out_.events.emplace_back(observer_event::mismatch, counters_.last_mismatch);
  if (state_ >= state::connecting) close_link({}, true);
  // Clients read this text without a login, so it names no znode.
  obstacle_ = "the last copy differed at transaction " + to_string(where);
  discard_copy();
}

void observer::refuse(std::string reason) {
  close_link({}, true);
  obstacle_ = std::move(reason);
  state_ = state::refused;
}

void observer::violation(const packet& from_leader) {
  link_lost(formatted("a packet of type {} does not follow ZooKeeper's quorum protocol here",
                      static_cast<int>(from_leader.type)));
}

// ------------------------------------------------------------------ packets

void observer::received(const packet& from_leader) {
  TROUPE_CHECK(state_ >= state::discovery && state_ != state::copying, "packets need a link");
  const auto type = from_leader.type;
  if (state_ == state::discovery) {
    if (type != packet_type::leader_info) return violation(from_leader);
    state_ = state::negotiation;
    epoch_ = from_leader.zxid.epoch();
    ++counters_.connections;
    out_.events.emplace_back(observer_event::leader_found, search_.address());
    out_.link.emplace_back(to_leader::ack_epoch{copy_ == copy_state::none ? zxid{} : last_});
  } else if (state_ == state::negotiation) {
    begin_sync(from_leader);
  } else if (type == packet_type::ping) {
    if (state_ != state::synchronizing) out_.link.emplace_back(to_leader::ping{});
  } else if (state_ <= state::catching_up) {
    receive_history(from_leader);
  } else if (!is_frozen_) {
    process(from_leader);
  } else {
    held_.push_back({from_leader, std::string{from_leader.data}});
    held_bytes_ += sizeof(held_packet) + from_leader.data.size();
    if (held_bytes_ > settings_.max_buffer_bytes)
      link_lost("more than max_buffer_bytes arrived while this server converted its copy");
  }
}

void observer::begin_sync(const packet& from_leader) {
  if (from_leader.type == packet_type::diff && copy_ != copy_state::none) {
    state_ = state::synchronizing;
  } else if (from_leader.type == packet_type::trunc) {
    link_lost("the leader lacks the end of this server's copy, up to " + to_string(last_));
    discard_copy();
  } else if (from_leader.type == packet_type::snap) {
    TROUPE_CHECK(!is_frozen_, "no link opens while the replica is frozen");
    pacer_.begin(now_);
    snapshot_was_unasked_ = copy_ != copy_state::none;
    ++counters_.snapshots;
    discard_copy();
    replica_.clear();
    last_ = from_leader.zxid;
    state_ = state::copying;
  } else {
    violation(from_leader);
  }
}

void observer::snapshot_received() {
  TROUPE_CHECK(state_ == state::copying, "a snapshot follows SNAP");
  copy_ = copy_state::fuzzy;
  digest_ = comparison::no_digest;
  state_ = state::synchronizing;
}

void observer::receive_history(const packet& from_leader) {
  const auto type = from_leader.type;
  if (type == packet_type::new_leader && state_ == state::synchronizing) {
    if (from_leader.data.empty())
      return refuse("ZooKeeper sends no digests: it is older than 3.5. A trial needs 3.6 or later");
    state_ = state::catching_up;
    learn_members(from_leader.data);
    if (state_ != state::refused) out_.link.emplace_back(to_leader::ack{epoch_});
  } else if (type == packet_type::up_to_date && state_ == state::catching_up) {
    out_.link.emplace_back(to_leader::ack{epoch_});
    state_ = state::flushing;
    for (auto& applied : std::exchange(unconfirmed_, {}))
      deliver(std::move(applied));
    unconfirmed_bytes_ = 0;
    probe_if_due();
  } else if (type == packet_type::proposal && !proposal_) {
    proposal_.emplace(from_leader.zxid, from_leader.data);
  } else if (type == packet_type::commit && proposal_ && proposal_->first == from_leader.zxid) {
    commit(from_leader.zxid, std::exchange(proposal_, std::nullopt)->second);
  } else {
    process(from_leader);
  }
}

void observer::learn_members(std::string_view configuration) {
  search_.learn(configuration);
  for (const auto& member : search_.members()) {
    // Session ids have the low byte of their server's id.
    if ((member.id & 0xff) != settings_.self.value) continue;
    return refuse(formatted("the id {} is that of server.{} in ZooKeeper's configuration; choose "
                            "another one with --set node.id=ID",
                            settings_.self.value, member.id));
  }
}

void observer::process(const packet& from_leader) {
  const auto type = from_leader.type;
  if (type == packet_type::inform || type == packet_type::inform_and_activate) {
    commit(from_leader.zxid, from_leader.data);
  } else if (type == packet_type::sync && requests_.awaits_sync()) {
    on_sync();
  } else if (type == packet_type::revalidate && !claims_.empty() &&
             claims_.front().session == from_leader.session) {
    out_.answers.push_back({claims_.front().token, from_leader.is_valid, claims_.front().timeout});
    requests_.resumed(from_leader.session);
    if (from_leader.is_valid) clients_.heard(from_leader.session, claims_.front().timeout, now_);
    claims_.pop_front();
  } else {
    violation(from_leader);
  }
}

// ------------------------------------------------------------- transactions

void observer::commit(zxid at, std::string_view transaction) {
  if (at <= last_) return;  // The snapshot has it.
  if (!follows(last_, at)) return mismatch(at, ": it does not follow " + to_string(last_));
  auto applied = replica_.apply(at, transaction);
  if (!applied) return mismatch(at, ": " + applied.error().message);
  last_ = at;
  const bool is_refusal = !applied->errors.empty();
  if (applied->digest != comparison::no_digest || !is_refusal) digest_ = applied->digest;
  // A leader can have older transactions without digests.
  if (digest_ == comparison::no_digest && !is_refusal && state_ >= state::verifying) {
    return refuse("ZooKeeper sends no digests, so no copy can be verified. A trial needs 3.6 or "
                  "later, without zookeeper.digest.enabled=false");
  }
  if (is_verified() && applied->digest == comparison::different)
    return mismatch(at, place_of(applied->converted) + ": ZooKeeper's digest differs");
  if (is_verified() && applied->digest == comparison::equal) ++counters_.verified;
  // NEWLEADER brings a newer list than any transaction before it.
  if (!applied->members.empty() && state_ > state::synchronizing) learn_members(applied->members);
  if (copy_ == copy_state::shared && state_ != state::refused) {
    if (at.counter() % tree_digest_interval == 1)
      tree_digests_.emplace_back(at, replica_.troupe_digest());
    if (state_ < state::flushing) return hold_unconfirmed(*std::move(applied), transaction.size());
    deliver(*std::move(applied));
  }
  if (state_ == state::verifying && digest_ != comparison::no_digest) verify();
}

/// A leader that never gets its quorum may send transactions that the next one drops.
void observer::hold_unconfirmed(applied_txn applied, std::size_t bytes) {
  unconfirmed_.push_back(std::move(applied));
  unconfirmed_bytes_ += sizeof(applied_txn) + bytes;
  if (unconfirmed_bytes_ > settings_.max_buffer_bytes) detach_tree(copy_state::settled);
}

void observer::deliver(applied_txn applied) {
  const auto at = applied.converted.zxid;
  TROUPE_CHECK(follows(delivered_, at), "the tree gets each transaction once, and in order");
  delivered_ = at;
  if (!requests_.committed(std::move(applied), out_.deliveries))
    link_lost(
        formatted("transaction {} is no outcome of the request that it names", to_string(at)));
}

void observer::tree_digested(zxid applied, std::uint64_t digest) {
  if (tree_digests_.empty() || tree_digests_.front().first != applied) return;
  const auto expected = tree_digests_.front().second;
  tree_digests_.pop_front();
  if (digest != expected && state_ != state::refused)
    mismatch(applied, ": Troupe's tree differs from the verified copy; report this as a bug");
}

// ------------------------------------------------------------- verification

nanoseconds observer::probe_interval() const {
  return std::min<nanoseconds>(settings_.sync_limit / 8, milliseconds{500});
}

void observer::probe_if_due() {
  if (state_ < state::flushing || is_probing_) return;
  if (state_ != state::flushing && now_ < probe_at_ + probe_interval()) return;
  is_probing_ = true;
  probe_at_ = now_;
  out_.link.emplace_back(requests_.add(request_queue::own_sync{}));
}

void observer::on_sync() {
  const auto own = requests_.synced(out_.deliveries);
  if (!own) return;
  if (const auto& asked = own->claim) {
    out_.answers.push_back({asked->token, replica_.sessions().contains(asked->session), {}});
    return;
  }
  is_probing_ = false;
  confirmed_at_ = probe_at_;
  probe_time_ = now_ - probe_at_;
  clients_.forget_absent(now_);
  if (state_ != state::flushing || has_foreign_session()) return;
  if (digest_ != comparison::no_digest) return verify();
  state_ = state::verifying;
  // The session component counts its ids upwards.
  const session_id session{std::uint64_t{settings_.self.value} << 56U |
                           std::uint64_t{start_ & start_mask} << 32U | ~own_sessions_++};
  out_.link.emplace_back(requests_.untracked(session, create_session_op{milliseconds{10'000}}));
  out_.link.emplace_back(requests_.untracked(session, close_session_op{}));
}

/// Once this server has served, a newcomer with its id must not stop it.
bool observer::has_foreign_session() {
  if (counters_.verified > 0) return false;
  for (const auto& [session, timeout] : replica_.sessions()) {
    const auto start = static_cast<std::uint32_t>(session.value >> 32U);
    if (session.value >> 56U != settings_.self.value ||
        ((start_ - start) & start_mask) <= max_earlier_starts)
      continue;
    refuse(formatted("the id {} is in use: the live session {} has it, and this data directory has "
                     "not made that session. Choose another id with --set node.id=ID, or wait "
                     "until the session has ended",
                     settings_.self.value, to_string(session)));
    return true;
  }
  return false;
}

void observer::verify() {
  if (digest_ == comparison::different)
    return mismatch(last_, ": ZooKeeper's digest differs from the copy of its snapshot");
  if (copy_ == copy_state::fuzzy) {
    if (const auto problem = replica_.settle()) return mismatch(last_, ": " + problem->message);
    ++counters_.verified;
  }
  requests_.keep_sessions(replica_);
  if (copy_ == copy_state::shared) {
    state_ = state::announcing;
    return;
  }
  if (last_ < delivered_) {
    return refuse(
        formatted("the data directory holds a copy up to zxid {}, but ZooKeeper is at {}: it was "
                  "restored, or is another ensemble. Start with an empty data directory",
                  to_string(delivered_), to_string(last_)));
  }
  out_.events.emplace_back(observer_event::verified, to_string(last_));
  copy_ = copy_state::shared;
  delivered_ = last_;
  state_ = state::loading;
  out_.load_tree = true;
  freeze();
}

void observer::freeze() {
  TROUPE_CHECK(!is_frozen_ && copy_ == copy_state::shared && delivered_ == last_,
               "only a verified replica is converted, and only once at a time");
  is_frozen_ = true;
}

void observer::thaw() {
  TROUPE_CHECK(is_frozen_, "only a frozen replica thaws");
  is_frozen_ = false;
  if (state_ == state::loading) state_ = state::announcing;
  held_bytes_ = 0;
  for (auto& [header, data] : std::exchange(held_, {})) {
    if (state_ < state::flushing) return;
    header.data = data;
    process(header);
  }
}

bool observer::awaits_tree() const {
  return state_ == state::announcing && now_ <= confirmed_at_ + settings_.sync_limit / 2;
}

void observer::tree_caught_up() {
  if (!awaits_tree()) return;
  TROUPE_CHECK(copy_ == copy_state::shared && digest_ == comparison::equal,
               "clients are served only from a copy that has matched its digest");
  state_ = state::serving;
  obstacle_.clear();
  search_.succeeded();
}

// ------------------------------------------------------------------ clients

void observer::submit(write_request request) {
  if (state_ != state::serving) return requests_.drop(request, out_.deliveries);
  const auto* const set = std::get_if<set_data_op>(&request.op);
  if (const auto asked = set ? to_member_request(*set) : std::nullopt;
      asked && asked->what == member_request::kind::list)
    return requests_.answer(request, error_code::ok, search_.member_report(), out_.deliveries);
  if (const auto* const opened = std::get_if<create_session_op>(&request.op))
    clients_.heard(request.session, opened->timeout, now_);
  if (std::holds_alternative<close_session_op>(request.op)) clients_.forget(request.session);
  if (auto forwarded = requests_.add(std::move(request), out_.deliveries)) {
    ++counters_.forwarded;
    out_.link.emplace_back(*std::move(forwarded));
  }
}

void observer::touch(const std::vector<session_id>& sessions) {
  if (state_ < state::flushing) return;
  to_leader::ping heartbeats;
  for (const auto session : sessions) {
    const auto known = replica_.sessions().find(session);
    if (known == replica_.sessions().end()) continue;
    const milliseconds timeout{known->second};
    heartbeats.sessions.emplace_back(session, timeout);
    clients_.heard(session, timeout, now_);
  }
  if (!heartbeats.sessions.empty()) out_.link.emplace_back(std::move(heartbeats));
}

/// The session component asks again when this server serves.
void observer::claim(const session_claim& asked) {
  if (state_ != state::serving) return;
  if (asked.timeout == session_claim::only_asks) {
    // A REVALIDATE would take the session from its server.
    out_.link.emplace_back(requests_.add(request_queue::own_sync{asked}));
    return;
  }
  // Heartbeats name the timeout of the history, so the client must count on that one.
  auto& sent = claims_.emplace_back(asked);
  if (const auto known = replica_.sessions().find(asked.session);
      known != replica_.sessions().end())
    sent.timeout = milliseconds{known->second};
  out_.link.emplace_back(to_leader::revalidate{sent.session, sent.timeout});
}

// ------------------------------------------------------------------- status

std::string observer::waiting_for() const {
  if (state_ == state::serving) return {};
  if (state_ >= state::loading) return "its tree to load the verified copy";
  if (state_ >= state::flushing) return "a digest of ZooKeeper that verifies its copy";
  if (state_ >= state::copying) return "the data of ZooKeeper's leader " + search_.address();
  const bool needs_copy = copy_ == copy_state::none && counters_.snapshots > 0;
  return (needs_copy ? "a new copy of ZooKeeper's data" : "a link to ZooKeeper's leader") +
         (obstacle_.empty() ? "" : ": " + obstacle_);
}

nanoseconds observer::lag_time() const {
  if (confirmed_at_ == monotonic_time{}) return nanoseconds{0};
  if (state_ < state::flushing) return now_ - confirmed_at_;
  return is_probing_ ? std::max(probe_time_, now_ - probe_at_) : probe_time_;
}

}  // namespace troupe::zk_learner
