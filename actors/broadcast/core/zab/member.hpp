/// ZooKeeper's atomic broadcast as a pure state machine.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "actors/broadcast/core/zab/delivery_monitor.hpp"
#include "actors/broadcast/core/zab/epoch_write_watch.hpp"
#include "actors/broadcast/core/zab/follower.hpp"
#include "actors/broadcast/core/zab/leader.hpp"
#include "actors/broadcast/core/zab/overview.hpp"
#include "actors/broadcast/core/zab/slow_leader_watch.hpp"

namespace troupe::broadcast::zab {

/// A server without a leader.
struct looking {
  bool told = false;  ///< the election
};

/// One member. It looks for a leader; follows it, or leads; and begins again when that ends. Its
/// owner tells it what happened and carries out the effects, each destination's in order.
///
/// Total: no message of a peer can break it. What its own server tells it is checked, and a broken
/// promise ends the process.
class member {
public:
  /// `log` as recovered. Transactions known to be committed were delivered to the tree already.
  member(settings fixed, history log, epochs on_disk, monotonic_time now);

  /// The time of what follows.
  void at(monotonic_time now) noexcept { now_ = now; }
  /// The first thing: asks the election for a leader.
  void start();

  /// The newest answer to `look` replaces the ones before. `for_good`: nobody else will ever be
  /// elected, and nobody succeeds a leader that hands over. If that one lacks something that a
  /// voter has, it follows this voter until it has everything, and so do the others.
  void elected(server_id leader, bool for_good = false);
  /// The tree has loaded this record. Call it before `start` and before `installed`.
  void loaded_members(membership_record record) { roster_.learn(std::move(record)); }
  void link_up(server_id peer);
  void link_down(server_id peer);
  void received(server_id from, message what);
  void persisted(zxid through);
  void epochs_written(epochs written);
  void truncated();
  void located(std::uint64_t token, zxid at, std::optional<std::uint64_t> hash);
  void snapshot_read(std::uint64_t token, snapshot_part part);
  void install_progress(bool failed);
  /// The disk had no space for `install_end`. The old history is unchanged.
  void install_end_failed();
  /// The tree has loaded another chunk of the leader's snapshot.
  void load_advanced() noexcept {
    if (auto* const role = std::get_if<follower>(&role_)) role->load_advanced();
  }
  /// The history is now everything up to `base` and nothing else, durably, and the tree has it.
  void installed(zxid base);
  void range(std::uint64_t token, zxid after, std::vector<encoded_txn> txns, bool gone);
  /// The tree's, prepared in `epoch`; dropped if this server does not lead that epoch any more.
  void proposed(std::uint32_t epoch, std::vector<proposal> proposals);
  /// Takes the recovered value before `start`, and what a leading tree's report makes of it before
  /// `proposed`. A leader drops the learners below that level.
  void require_level(feature_level level);
  /// Sends writes to the leader that this server follows. False if it follows nobody, or is not
  /// serving; then nothing is sent.
  [[nodiscard]] bool forward_to_leader(std::vector<write_request>& requests);
  /// Tells the leader which sessions were heard of here, if this server follows one.
  void tell_touched(std::vector<session_id> sessions) {
    auto* const here = std::get_if<follower>(&role_);
    if (here && here->serving()) here->tell_touched(std::move(sessions));
  }
  /// Asks the leader whether these sessions live, if this server follows one and serves; otherwise
  /// nobody is asked.
  void ask_claims(std::vector<session_claim> claims) {
    auto* const here = std::get_if<follower>(&role_);
    if (here && here->serving()) here->ask_claims(std::move(claims));
  }
  /// The leader's session component's answers for the learner `to`, or for this server. That a
  /// session is gone is told when a quorum has confirmed this leader. Lost if `to` is not served
  /// any more, or this server does not lead: then it asks again.
  void answer_claims(server_id to, std::vector<claim_answer> answers);
  /// The session belongs to `to` now: tells `from`, or if that is 0 all learners but `to`.
  void tell_moved(session_id session, server_id from, server_id to);
  /// There is no space for log or epochs, or there is again. Who serves goes on without it: what
  /// is not durable here counts nowhere, and others need not wait for it. Who does not serve yet
  /// looks for a leader when there is space.
  void space_changed(bool available);
  /// Gives up leading or following, and looks for a leader.
  void resign(const std::string& reason);
  /// Gives up leading when all that it has proposed is committed, and names its successor; bounded
  /// by `sync_limit`. It is over when `leader_id` is another one or none.
  /// `heir`, unless it is 0, is the only possible successor.
  void hand_over(const std::string& reason, server_id heir = {});
  /// What this server's tree came to; see `tree_digest`.
  void digested(zxid at, std::uint64_t digest);
  /// Regularly, several times per `ping_interval`, and when `proposes_by` says so.
  void tick();

  [[nodiscard]] effects take_effects();
  /// For people and monitoring.
  [[nodiscard]] overview look_around() const;
  /// Known only to a leader.
  [[nodiscard]] level_status lowest_offer() const {
    const auto* const role = std::get_if<leader>(&role_);
    return role ? role->lowest_offer() : level_status{};
  }

  [[nodiscard]] feature_level required_level() const noexcept { return required_level_; }
  [[nodiscard]] bool leads() const noexcept {
    const auto* const one = std::get_if<leader>(&role_);
    return one && one->established();
  }
  [[nodiscard]] bool hands_over() const noexcept {
    const auto* const role = std::get_if<leader>(&role_);
    return role && role->hands_over();
  }
  [[nodiscard]] const roster& members() const noexcept { return roster_; }
  [[nodiscard]] bool serves() const noexcept {
    const auto* const one = std::get_if<follower>(&role_);
    return leads() || (one && one->serving());
  }
  /// While this server serves: until when it may take clients' requests (see `quorum_proof`).
  [[nodiscard]] monotonic_time proof_until() const noexcept {
    if (const auto* const role = std::get_if<leader>(&role_)) return role->proof_until();
    if (const auto* const role = std::get_if<follower>(&role_)) return role->proof_until();
    return {};
  }
  [[nodiscard]] nanoseconds proof_length() const noexcept { return fixed_.proof_length(); }
  [[nodiscard]] std::optional<server_id> leader_id() const noexcept {
    if (std::holds_alternative<leader>(role_)) return fixed_.self;
    if (const auto* const one = std::get_if<follower>(&role_)) return one->leader();
    return std::nullopt;
  }
  /// Writes wait for others, and are to leave at this time at the latest.
  [[nodiscard]] std::optional<monotonic_time> proposes_by() const {
    const auto* const role = std::get_if<leader>(&role_);
    return role ? role->proposes_by() : std::nullopt;
  }
  [[nodiscard]] const history& log() const noexcept { return log_; }
  [[nodiscard]] const epochs& on_disk() const noexcept { return epochs_; }

private:
  /// Applies `step` to the role if it is a `Role`, and ends the role if `step` returns `over`.
  template <class Role, class Step>
  void with(Step step);
  void end_role();
  void start_role(server_id leader);
  void refuse(const std::map<server_id, message>& joins);
  void refuse_joins_that_waited();
  /// The election is told once the disk is at rest, so that the history that is told to others is
  /// the durable one.
  void look_when_at_rest();
  void elect_if_succession_stalls();
  void tell_election();
  void stand_down_if_held_up();
  void withdraw_if_epoch_write_hangs();
  [[nodiscard]] slow_leader_watch::standing standing() const;
  void watch_leader();
  void leave_slow_leader();
  /// Whether this server and the linked ones are a quorum without `gone`, which may be this server.
  [[nodiscard]] bool has_quorum_without(server_id gone) const;
  [[nodiscard]] bool at_rest() const noexcept {
    return has_space_ && writes_ == 0 && log_.durable() == log_.last();
  }
  void watch_disk();
  void check_invariants() const;
  void count_writes();
  void note_appended(const std::vector<encoded_txn>& txns);
  /// Lets the role and the other servers know what has changed in the roster.
  void follow_members();
  void tell_members(server_id peer);
  void note_fruit(bool served);

  const settings fixed_;
  history log_;
  delivery_monitor deliveries_{log_.committed()};
  epochs epochs_;
  monotonic_time now_;
  grant granted_;
  roster roster_;
  std::uint64_t roster_revision_ = 0;  ///< The one that `follow_members` saw last.
  monotonic_time roster_changed_at_ = now_;
  zxid told_members_;                  ///< The record that all linked servers have been sent.
  feature_level required_level_ = feature_level::none;
  founding_evidence founding_;
  effects out_;
  std::size_t counted_ = 0;  ///< effects whose disk writes are in `writes_`
  common shared_;
  std::variant<looking, follower, leader> role_;
  std::set<server_id> links_;
  slow_leader_watch slow_leader_{shared_, links_};
  std::map<server_id, message> early_joins_;  ///< of those who know sooner than we that we lead
  bool joins_waited_ = false;                 ///< for a tick, while this server cannot lead
  /// Counted from another number on each server: of two that follow each other in turn, neither
  /// takes what is late for what belongs to the present conversation.
  std::uint64_t conversations_ = std::uint64_t{fixed_.self.value} << 32U;
  std::uint64_t last_token_ = 0;
  doubt doubts_ = doubt::none;
  bool has_served_ = false;  ///< In an earlier role of this process.
  unsigned fruitless_ = 0;  ///< roles in a row that ended before this server served
  monotonic_time look_after_;
  std::optional<server_id> successor_;  ///< whom to follow next, or itself, without an election
  std::optional<server_id> for_good_;   ///< is elected, and nobody else ever will be
  std::size_t writes_ = 0;              ///< of epochs, and cuts, that are not durable yet
  epoch_write_watch epoch_write_{fixed_};
  bool has_space_ = true;
  zxid committed_at_tick_;
  /// The last tick at which a commit had come, or none was due.
  std::optional<monotonic_time> commits_flowed_at_;
  bool stands_ = false;         ///< the election offers this server, or says that it leads
  monotonic_time withdraw_at_;  ///< if the disk still holds this server up then
  bool successor_is_unelectable_ = false;  ///< An election would only undo the succession.
  bool predecessor_stays_ = false;  ///< The last leader takes part in its successor's quorum.
  /// Of a role that began without an election: when that is asked after all, unless it serves.
  std::optional<monotonic_time> elect_after_;
  zxid due_;                  ///< was committed at `due_since_`, and is to become durable here
  monotonic_time due_since_;  ///< when that was noted
  bool disk_lags_ = false;    ///< it has not for `sync_limit`
};

}  // namespace troupe::broadcast::zab
