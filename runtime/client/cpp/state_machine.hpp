/// A native session: its connection, what waits, and what is under way.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <kj/async-io.h>
#include <kj/async.h>
#include <kj/timer.h>

#include <troupe/base/backoff.hpp>
#include <troupe/base/prng.hpp>
#include <troupe/base/standing_watches.hpp>
#include <troupe/client/batch_limit.hpp>
#include <troupe/client/settings.hpp>
#include <troupe/client/suspend_meter.hpp>

#include "runtime/client/cpp/codec/connection.hpp"
#include "runtime/client/cpp/connection_race.hpp"
#include "runtime/client/cpp/connection_user.hpp"
#include "runtime/client/cpp/core/liveness.hpp"
#include <troupe/client/codec/recipe_calls.hpp>

namespace troupe::client {

/// Returns the answer for a call that has failed, perhaps because the server lacks `feature`.
answer failed_feature(const kj::Exception& error, const std::string& feature);

/// What `session` promises. Everything of KJ's that may be in use is destroyed in an event of its
/// own (`bury`).
class session_state_machine final : private codec::connection_host,
                                    private codec::recipe_host,
                                    private kj::TaskSet::ErrorHandler {
public:
  session_state_machine(environment around, settings how, listener told);
  ~session_state_machine() noexcept;

  kj::Promise<answer> submit(operation what, freshness how_new);
  kj::Promise<problem> authenticate(credential who);
  kj::Promise<std::vector<identity>> identities();
  kj::Promise<problem> close();
  kj::Promise<void> when_connected();
  kj::Promise<answer> backup(backup_writer write);
  kj::Promise<answer> history(history_request wanted, manifest_reader begin, backup_writer write);
  kj::Promise<answer> top();
  kj::Promise<std::vector<mount>> refresh_mounts();
  kj::Promise<answer> member_reports();
  /// Closes `id`, or lists the sessions after it.
  kj::Promise<answer> manage_sessions(session_id id, bool closes);
  /// Lists the quarantines, or ends those of the recipe `resume`.
  kj::Promise<answer> quarantines(std::optional<std::string> resume);
  kj::Promise<answer> manage_mount(mount_request request);
  [[nodiscard]] const std::shared_ptr<codec::recipe_calls>& recipes() const noexcept {
    return recipes_;
  }

  /// Tells `who` of connections from now on, also of the present one, until it leaves.
  void enter(connection_user& who);
  void leave(connection_user& who) { users_.erase(&who); }
  /// A stream has shown this state: no later connection is to show an older one.
  void streamed(zxid state) noexcept { streamed_ = std::max(streamed_, state); }

  [[nodiscard]] session_state state() const noexcept {
    return is_overdue() ? session_state::lost : state_;
  }
  [[nodiscard]] const std::string& last_failure() const noexcept {
    return is_overdue() ? unconfirmed_.text : why_lost_.text;
  }
  [[nodiscard]] bool is_rejected() const noexcept { return why_lost_.what == fault::auth_failed; }
  [[nodiscard]] session_id id() const noexcept { return wanted_.id; }
  [[nodiscard]] milliseconds timeout() const noexcept { return wanted_.timeout; }
  [[nodiscard]] zxid seen() const noexcept { return std::max(wanted_.seen, streamed_); }
  [[nodiscard]] const std::string& server() const noexcept { return server_; }
  [[nodiscard]] const auto& server_facts() const noexcept { return facts_.all; }
  [[nodiscard]] const auto& mounts() const noexcept { return facts_.mounts; }
  [[nodiscard]] request_limits limits() const noexcept {
    return {facts_.most_operations, facts_.most_bytes};
  }

private:
  using fulfiller = kj::Own<kj::PromiseFulfiller<answer>>;
  struct waiting {
    codec::asked op;
    fulfiller to;  ///< null: nobody waits
  };
  /// What was sent together.
  struct flight {
    std::vector<codec::asked> batch;
    std::vector<fulfiller> to;
    monotonic_time sent;
    bool over = false;      ///< answered, or given up
    bool restores = false;  ///< sets watches again
  };
  using shared_flight = std::shared_ptr<flight>;
  /// Of an operation under way.
  struct place {
    const flight* in;
    std::size_t index;
  };
  /// Answers that show what events tell of that were not told.
  struct held_answers {
    shared_flight of;
    codec::answers answers;
  };

  /// Includes the time in suspend, during which the servers keep counting.
  [[nodiscard]] monotonic_time now() const;
  [[nodiscard]] bool over() const noexcept { return state_ >= session_state::lost; }
  /// Whether the session's deadline has passed before its timer could fire, as after a pause.
  [[nodiscard]] bool is_overdue() const { return !over() && liveness_.has_expired(now()); }
  [[nodiscard]] kj::Exception why_over() const;
  void set_state(session_state next);
  template <class T>
  void bury(T&& remains);
  void taskFailed(kj::Exception&& error) override;

  // connecting.cpp
  kj::Promise<void> keep_connected();
  kj::Promise<void> attempt();
  void probe_port(const std::string& server);
  void report_wrong_addresses();
  kj::Promise<answering_server> send_hello(const std::string& server,
                                           kj::Own<kj::AsyncIoStream> stream);
  kj::Promise<void> open(answering_server winner);
  void opened(const codec::granted_session& session, monotonic_time sent);
  void refused(const problem& why);
  void set_watches_again();
  void disconnect();
  void lose(problem why);
  void finish(session_state how, const problem& why);
  kj::Promise<void> watch_time();
  void look();
  void keep_alive();
  void ended(bool moved) override;
  template <class F>
  void tell_users(F&& tell);

  // state_machine.cpp
  void flush_later();
  void flush();
  [[nodiscard]] bool fits(const flight& batch, std::size_t bytes, const waiting& next) const;
  /// Whether `read_limit_` keeps `next` out of `batch`, which has not been sent yet.
  [[nodiscard]] bool is_held_back(const flight& batch, const waiting& next) const;
  void adapt_read_limit(const flight& batch, const codec::answers& answers);
  void send(shared_flight batch);
  /// The server, or this client, could not make the answers.
  void refused(const shared_flight& batch, const kj::Exception& why);
  void settle(const shared_flight& batch, codec::answers&& answers);
  void settle_one(const codec::asked& asked, fulfiller to, answer&& what);
  void settle_what_was_done(flight& batch, codec::answers& answers, std::size_t count);
  void give_up(flight& batch);
  void close_if_idle();
  void closed(const problem& refused);

  // showing.cpp
  void note_watching_reads(const flight& batch);
  void forget_watching_read(const codec::asked& asked);
  void answered(const shared_flight& batch, codec::answers&& answers);
  void happened(std::vector<event> events) override;
  /// Tells the events and gives the answers whose turn it is.
  void show();
  void settle_held(const flight* end);
  bool is_early(const event& one);
  void all_events_told();

  // For recipes.
  std::uint64_t next_request_id() override { return ++request_ids_; }
  std::uint64_t random() override { return random_(); }
  kj::Promise<void> connected() override { return when_connected(); }
  void look_for_leader() override;
  [[nodiscard]] bool has_told(std::uint64_t events) const override;
  kj::Promise<void> told(std::uint64_t events) override;
  void saw(zxid state) override { wanted_.seen = std::max(wanted_.seen, state); }
  [[nodiscard]] milliseconds session_timeout() const override { return wanted_.timeout; }
  [[nodiscard]] kj::Timer& timer() override { return around_.timer; }
  [[nodiscard]] bool check_deadline() override;

  const problem unconfirmed_{.what = fault::session_lost,
                             .text = "no server confirmed the session within its timeout; check "
                                     "the servers and the network"};
  const environment around_;
  settings how_;
  const listener told_;
  prng random_;
  backoff pause_;
  session_state state_ = session_state::connecting;
  problem why_lost_;

  codec::wanted_session wanted_;  ///< this session, as far as it is known
  server_rotation rotation_;
  bool has_reached_server_ = false;  ///< A server has accepted a connection of the last attempt.
  /// The result of `explain_port` for each server that has failed `hello` before the first session.
  std::map<std::string, std::string> probed_ports_;
  std::string server_;
  codec::server_facts facts_;
  std::size_t leader_tries_ = 0;  ///< so many servers are passed over that do not lead
  liveness liveness_;
  /// Set from a connection that has not answered in time, until the queue is empty. On a slow link,
  /// the answers to all repeated reads would otherwise delay the pings of every later connection.
  std::optional<batch_limit> read_limit_;
  suspend_meter suspended_;
  standing_watches watches_;
  /// Up to which all events were told. Less than `wanted_.seen` after a write whose events were
  /// lost with their connection.
  zxid watches_seen_;
  zxid streamed_;  ///< says nothing about events, so it is kept apart while a connection lasts
  std::size_t restorations_ = 0;  ///< flights that set watches again

  std::deque<waiting> queue_;
  std::uint64_t request_ids_ = 0;
  std::size_t count_ = 0;  ///< in the queue and under way
  std::deque<shared_flight> flights_;
  std::deque<held_answers> held_;
  /// Reads that set watches and are not settled, by path; the oldest first.
  std::multimap<std::string_view, place> watching_reads_;
  std::deque<event> untold_;       ///< they have come, and wait for such a read
  bool lets_answers_run_ = false;  ///< what they were promised to runs before the next event
  std::uint64_t events_seen_ = 0;  ///< told in this connection
  /// Other answers that wait for so many events.
  std::multimap<std::uint64_t, kj::Own<kj::PromiseFulfiller<void>>> waits_for_events_;
  bool flush_due_ = false;
  bool closing_ = false;
  bool close_sent_ = false;
  std::vector<kj::Own<kj::PromiseFulfiller<void>>> connected_wishes_;
  std::vector<kj::Own<kj::PromiseFulfiller<problem>>> close_wishes_;
  std::shared_ptr<codec::recipe_calls> recipes_;
  std::set<connection_user*> users_;

  kj::Own<codec::connection> connection_;  ///< null: none
  kj::Own<kj::PromiseFulfiller<void>> disconnected_;
  kj::TaskSet tasks_;
  kj::Promise<void> time_ = nullptr;
  kj::Promise<void> life_ = nullptr;
};

}  // namespace troupe::client
