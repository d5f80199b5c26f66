/// Members of an ensemble in one thread: only ZAB's core, over links, disks and an election that
/// the test plays. Small steps, so that many thousands of histories can be tried in seconds.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/base/prng.hpp>

#include "actors/broadcast/core/zab/member.hpp"
#include "test/simulation/zab/proof_checks.hpp"

namespace troupe::test::zab {

namespace core = broadcast::zab;

/// A bug that is put where the core meets its surroundings. Each must be found.
enum class bug {
  none,
  acknowledges_before_sync,      ///< the disk says "durable" before it is
  forgets_current_epoch,         ///< a crash takes the claim back
  forgets_accepted_epoch,        ///< a crash takes the promise back
  half_is_a_quorum,              ///< ceil(n/2)
  empty_member_votes,            ///< a lost directory is not noticed
  cut_is_not_done,               ///< the disk keeps what should have been truncated
  applies_uncommitted,           ///< recovery takes the whole log for committed
  acknowledges_cut_before_sync,  ///< a crash brings back what was cut
  late_messages_pass,            ///< of conversations that are over
  commit_ignores_epoch,          ///< only the counter of its zxid is compared
  observer_counts,               ///< as a voter
  link_swallows,                 ///< messages vanish from a link that stays up
  gap_acknowledged,              ///< what follows something that a full disk has discarded
  skipped_for_ever,              ///< by a log that had no space, but lacks nothing
  lease_from_receipt,            ///< counted from when the answer arrives
  restarted_votes_at_once,       ///< it has forgotten that it is bound by a lease
  bound_member_helps,            ///< it does not say that it is bound
  clocks_run_away,               ///< further than a lease allows for
  nobody_vouches,                ///< for a member that lost its directory, at a leader
  change_needs_only_old_quorum,  ///< A reconfiguration takes effect only when it is applied.
  change_needs_only_new_quorum,  ///< A logged reconfiguration counts as committed.
  members_lost_at_start,         ///< A restarted server uses its deployment file.
  sync_counts_observer,          ///< An observer's sync skips the ping like a voter's.
  sync_ignores_weights,          ///< The leader and the sender need only be a majority.
  sync_needs_two_voters,         ///< Any voter's sync skips the ping, also among five.
  sync_uses_first_voters,        ///< The deployment file's voters count after a reconfiguration.
  sync_needs_only_old_quorum,    ///< The voters of an uncommitted reconfiguration do not count.
  sync_answers_ping,             ///< A sync counts as its sender's answer to the newest ping.
  sync_confirms_earlier,         ///< A sync that skips the ping releases the syncs before it.
  proof_from_pong_arrival,       ///< A late pong counts as the answer to the newest ping.
  share_from_ping_arrival,       ///< A learner's proof counts from the ping's arrival.
  share_of_whole_proof,          ///< A learner gets a proof's length, instead of its remainder.
  proof_ignores_drift,           ///< A proof lasts as long as the sessions' extra time.
  heartbeats_known_at_arrival,   ///< The leader knows heartbeats up to the last message's arrival.
  pong_overtakes_heartbeats,     ///< Only pongs are urgent.
  extra_time_from_ping,          ///< The extra time counts from the last answered ping's sending.
  restart_unannounced,           ///< The leader does not learn of a learner's restart.
};
[[nodiscard]] std::string to_text(bug which);

/// Which voters may decide.
enum class quorum_kind {
  majority,
  weighted,      ///< the vote of server 1 counts twice
  hierarchical,  ///< more than half of three groups, each with more than half of its members
  dominant,      ///< Server 1 outweighs all others together.
};

struct ensemble_options {
  std::size_t voters = 3;
  std::size_t observers = 0;
  bug planted = bug::none;
  bool wipes_disks = false;  ///< a member may lose its directory, one at a time
  bool grows = false;        ///< server 1 was alone before, and has a history
  bool flips = false;        ///< one transaction on one disk changes unnoticed; logs stay whole
  bool leases = false;       ///< leaders have leases, and clocks go at different speeds
  bool fills_disks = false;  ///< now and then there is no space for logs and epochs
  quorum_kind quorums = quorum_kind::majority;
  std::uint32_t chosen = 0;  ///< if not zero, nobody else is ever elected
  bool reconfigures = false;
  bool syncs = false;  ///< Clients sync at all servers, and leaders are deposed unawares.
  /// Each answer to a sync needs a quorum's confirmation, also if the answer is not stale.
  bool checks_confirmations = true;
  /// Delays grow, urgent messages overtake others, clocks drift, and all proofs are checked.
  bool proofs = false;
};

/// How often something happened, for the closing report.
struct ensemble_counts {
  std::uint64_t steps = 0, crashes = 0, cuts = 0, elections = 0, established = 0, committed = 0,
                truncations = 0, wipes = 0, ranges = 0, snapshots = 0, installed = 0, refusals = 0,
                handed_over = 0, differences = 0, flips = 0, stalls = 0, distrusted = 0, leased = 0,
                logged_again = 0, reconfigurations = 0, resumed_foundings = 0;
  std::uint64_t syncs = 0;             ///< Syncs that a leader has prepared.
  std::uint64_t unpinged_syncs = 0;    ///< Answered at once to a learner, without a lease.
  std::uint64_t observer_syncs = 0;    ///< Sent by an observer.
  std::uint64_t joint_syncs = 0;       ///< Prepared during a reconfiguration.
  std::uint64_t deposed_syncs = 0;     ///< Begun after a later leader had committed something.
  std::uint64_t overtaken_syncs = 0;   ///< Begun before that, and answered after it.
  std::uint64_t proofs = 0;            ///< How often a member's proof has begun or grown.
  std::uint64_t lapses = 0;            ///< Ticks at which a serving member had no proof.
  std::uint64_t overtaken = 0;         ///< Messages that an urgent one has overtaken.
  ensemble_counts& operator+=(const ensemble_counts& other);
};

inline bool is_same(const encoded_txn& a, const encoded_txn& b) {
  return a.zxid == b.zxid && a.body == b.body;
}

class ensemble {
public:
  ensemble(std::uint64_t seed, ensemble_options options);

  /// Faults and load at random.
  void run(std::size_t steps);
  /// Before `run`: only servers 1 and 2 of three run, and one of them crashes `steps` after server
  /// 2's first promise. They must found the ensemble all the same.
  void found_with_two(std::size_t steps);
  /// Everybody comes back, all links work, and nothing bad happens any more. Says whether all
  /// members serve with one history in the end, within a bound.
  void heal();

  /// What was found; empty if nothing.
  [[nodiscard]] const std::vector<std::string>& violations() const noexcept { return violations_; }
  [[nodiscard]] const ensemble_counts& counts() const noexcept { return counts_; }
  /// The last steps, for a person.
  [[nodiscard]] std::string trace() const;

private:
  using request =
      std::variant<core::effect::append, core::effect::truncate, core::effect::write_epochs,
                   core::effect::read_range, core::effect::locate, core::effect::read_snapshot,
                   core::effect::next_snapshot_chunk, core::effect::install_begin,
                   core::effect::install_chunk, core::effect::install_end,
                   core::effect::install_abandon>;
  /// A sync that a leader has prepared, and not answered yet.
  struct open_sync {
    verdict answer;
    bool confirmed = false;  ///< A quorum has followed the leader since the sync began.
    bool planted = false;    ///< A planted bug answers it, without a ping.
  };
  struct sent_message {
    core::message content;
    std::size_t asked = 0;  ///< The size of `asked_at_` when it was sent.
    nanoseconds due{0};     ///< It does not arrive earlier, until the faults end.
    bool is_urgent = false;
  };
  struct server {
    server_id id;
    bool votes = true;
    monotonic_time clock;           ///< its own
    unsigned speed = 100;           ///< of that, in percent
    std::vector<encoded_txn> disk;  ///< durable, what a snapshot holds included
    std::vector<encoded_txn> lost;  ///< with its last directory
    zxid snapshot_at;               ///< the newest snapshot
    zxid log_after;                 ///< what can be read of the log follows this
    core::snapshot_begin installing;
    int chunks_missing = 0;                    ///< of what is being installed
    std::map<std::uint64_t, int> chunks_left;  ///< of what is read, by token
    std::vector<encoded_txn> before_cut;       ///< for the bug that brings it back
    zxid committed_mark;                       ///< that the log knows of
    core::epochs epochs;                       ///< durable
    std::deque<request> requests;              ///< to the disk, in order
    bool full = false;                         ///< the disk
    bool skips = false;                        ///< the log, whatever comes, since it was full
    bool starved = false;                      ///< the process knows that
    std::unique_ptr<core::member> process;
    std::vector<encoded_txn> tree;  ///< what was delivered to this process
    bool looks = false;
    bool eligible = true;
    server_id avoids;         ///< The slow leader that its newest `look` excludes, or zero.
    std::uint32_t leads = 0;  ///< the epoch in which its tree decides; 0 if none
    std::uint32_t counter = 0;
    zxid changing;  ///< The newest reconfiguration that it has proposed.
    std::deque<origin> unprepared;  ///< Syncs on their way through its tree.
    std::vector<open_sync> open_syncs;
    /// For each learner, how many syncs had begun when it sent the newest message received here.
    std::map<server_id, std::size_t> heard_after;
    std::uint64_t last_ping = 0;
    core::effect::settled leader;  ///< The last one under which it has served.
  };
  struct link {
    bool up = false;
    bool stalls = false;     ///< what is sent arrives later
    bool unnoticed = false;  ///< it is down, and the sender has not heard of it
    nanoseconds congested_since{0}, max_delay{0};
    int growth = 0;  ///< Of the delay, in percent of the time that passes.
    std::deque<sent_message> messages;
  };

  void begin_alone(server& one);
  void start(server& one);
  void crash(server& one);
  void wipe(server& one);
  [[nodiscard]] bool may_lose_directory() const;
  void act(server& one, core::effects&& all);
  void act(server& one);
  void hand_over(server& one);
  void flip(server& one);
  void stall(server& one, server& other);
  void distrust(server& one);

  // ensemble_lease.cpp
  void choose_leases();
  /// Its process as it begins, at the time when it does.
  std::unique_ptr<core::member> process_of(const server& one, core::settings fixed);
  void ask(server& one);
  /// The end of a link is noticed at one side sooner than at the other.
  [[nodiscard]] bool notices_late() const {
    return options_.leases || options_.syncs || options_.proofs;
  }
  bool hears_later(server_id self, server_id peer);
  void hears_now(server& self, server_id peer);
  void forget_what_it_missed(const server& one);
  /// It pings, and the answers come late.
  void answer_late(const server& leader);
  /// All links of a leader are lost, and it is the last to hear of that. The others have all they
  /// need to go on without it, before its lease is over.
  void isolate(server& one);
  void note_sent(const server& from, const core::message& what);
  void falsify(const server& to, core::message& what) const;

  // ensemble_disk.cpp
  [[nodiscard]] bool founded() const;
  core::history recover(server& one, std::size_t keep_bytes);
  void take_snapshot(server& one);
  void do_disk(server& one);
  void carry_out(server& one, core::effect::append& wanted);
  void carry_out(server& one, core::effect::truncate& wanted);
  void carry_out(server& one, core::effect::write_epochs& wanted);
  void carry_out(server& one, core::effect::read_range& wanted);
  void carry_out(server& one, core::effect::locate& wanted);
  void carry_out(server& one, core::effect::read_snapshot& wanted);
  void carry_out(server& one, core::effect::next_snapshot_chunk& wanted);
  void carry_out(server& one, core::effect::install_begin& wanted);
  void carry_out(server& one, core::effect::install_chunk& wanted);
  void carry_out(server& one, core::effect::install_end& wanted);
  void carry_out(server& one, core::effect::install_abandon& wanted);

  // ensemble_members.cpp
  void allow_reconfiguration();
  void reconfigure(server& leader);
  void propose_members(server& leader, std::string text);
  /// Reports the reconfigurations among `txns` to the process as committed.
  static void load_members(server& machine, const std::vector<encoded_txn>& txns);
  void commit_members(const encoded_txn& txn);

  // ensemble_syncs.cpp
  void sync_step();
  void begin_sync(server& machine);
  void take_syncs(server& leader, const std::vector<write_request>& requests);
  void prepare_sync(server& leader);
  /// The other servers lose `leader` and up to one companion, which notice nothing.
  void depose(server& leader);
  void cut_unnoticed(server_id deposed, server& other);
  /// Notes the first message of `way`. Returns false if it is lost, because the receiver knows that
  /// the link is down.
  [[nodiscard]] bool note_arrival(server& receiver, server_id from, const link& way);
  static void note_confirmations(server& leader);
  void check_sync(server& machine, const verdict& answer);
  [[nodiscard]] bool wrongly_skips_ping(const server& leader, server_id sender) const;
  void answer_planted_syncs(server& leader);

  // ensemble_proofs.cpp
  static constexpr milliseconds proof_sync_limit{2000};
  void choose_proofs();
  void enqueue(link& way, core::effect::send&& sent);
  void congest(server& slow);
  /// Returns false if it has done nothing.
  bool begin_slow_fault(server& victim);
  void check_proof(server& machine, const core::any_effect& effect);
  [[nodiscard]] core::overview view_of_sessions(const server& leader) const;
  void exchange_heartbeats(server& machine);
  void falsify_proof(const server& to, core::message& message) const;
  [[nodiscard]] drifting_clock clock_of(const server& machine) const {
    return {machine.clock, machine.speed, now_};
  }
  void report(const std::string& violation) {
    if (!violation.empty()) violated(violation);
  }

  // ensemble_space.cpp
  void change_space(server& one);
  void run_out_of_space(server& one);
  void log_again_if_possible(server& one);
  void append_what_was_skipped(server& one);

  void propose(server& one);
  void elect();
  void elect_chosen();
  void set_link(server_id a, server_id b, bool up);
  void deliver_message();
  void deliver_next(const std::pair<server_id, server_id>& ends, link& way);
  void pass_time(nanoseconds length);
  void random_step();
  void fault();

  void check_leader(const server& one, std::uint32_t epoch);
  verdict refusal(const server& one);
  void check_refusal(const server& one, const verdict& told);
  void check_delivery(server& one, const std::vector<core::proposal>& committed);
  void violated(const std::string& what);
  void say(std::string what);

  server& at(server_id id) { return servers_[id.value - 1]; }
  server& any() { return servers_[random_.below(servers_.size())]; }

  prng random_;
  const ensemble_options options_;
  core::settings settings_;
  quorum_system voters_;  ///< what is right, whatever bug the members have
  member_list members_;   ///< The committed list; empty without `reconfigures`.
  std::vector<server> servers_;
  std::map<std::pair<server_id, server_id>, link> links_;
  std::map<std::pair<server_id, server_id>, std::uint64_t> conversations_;  ///< for late messages
  std::map<std::uint64_t, monotonic_time> pinged_;  ///< by number and server, by its clock
  nanoseconds now_{0};  ///< The true time.
  proof_checks proofs_{2 * proof_sync_limit};
  bool faults_ = true;
  server_id congested_;  ///< By the last fault.
  server_id late_;       ///< it hears of nothing now
  server_id isolated_;   ///< nobody writes there while nothing else goes wrong
  int undisturbed_ = 0;  ///< for so many steps nothing else goes wrong
  bool flipped_ = false, distrusted_ = false;
  bool hasty_ = false;  ///< time passes quickly

  std::map<std::uint32_t, server_id> leaders_;  ///< of each epoch
  std::vector<encoded_txn> committed_;          ///< the one history
  std::uint64_t last_body_ = 0;
  std::vector<zxid> asked_at_;  ///< what was committed when each refusal was asked for
  std::vector<std::string> violations_;
  std::deque<std::string> steps_;
  ensemble_counts counts_;
};

}  // namespace troupe::test::zab
