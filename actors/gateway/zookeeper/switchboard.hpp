/// All connections of a gateway, and which of them every message from the other rooms is for.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <absl/container/btree_map.h>
#include <absl/container/flat_hash_map.h>

#include <troupe/base/client_info.hpp>
#include <troupe/roles/admin.hpp>
#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/session.hpp>
#include <troupe/roles/tree.hpp>

#include "actors/gateway/sessions/admin_use_log.hpp"
#include "actors/gateway/sessions/refusal_log.hpp"
#include "actors/gateway/sessions/session_core.hpp"
#include "actors/gateway/zookeeper/connection/connection.hpp"
#include "actors/gateway/zookeeper/core/read_only_mode.hpp"
#include "actors/gateway/zookeeper/words/admin_command.hpp"
#include "actors/gateway/zookeeper/words/four_letter_word.hpp"
#include "actors/gateway/zookeeper/words/reports.hpp"

namespace troupe::zk {

/// What a gateway is told by its options and by the machine.
struct gateway_settings {
  std::uint32_t lane = 0;
  connection_limits limits;
  std::size_t max_connections = 0;              ///< zero: no limit
  std::size_t max_connections_per_address = 0;  ///< zero: no limit
  std::vector<std::string> four_letter_words;
  std::string read_only_secret;  ///< Key of local sessions' passwords; empty: no read-only mode.
  std::string version;                          ///< of the product, with the date of its build
  std::function<named_values()> configuration;  ///< for conf, without what is measured
  std::function<named_values()> environment;    ///< for envi
  std::function<std::pair<std::uint64_t, std::uint64_t>()> open_and_most_files;
};

/// Everything that one turn of the gateway has for others.
struct gateway_turn : gateways::session_turn {
  std::vector<role::tree::inspect> tree_questions;
  std::vector<role::session::inspect> session_questions;
  std::vector<std::uint64_t> ensemble_questions;  ///< tokens
  std::vector<std::uint64_t> size_questions;      ///< tokens: how large is the data directory?
  std::vector<std::pair<role::admin::asker, role::admin::answer>> admin_answers;
  std::vector<std::pair<std::uint64_t, std::string>> sasl_tokens;  ///< With their connections.
};

/// Why a connection is not taken.
struct refusal {
  enum class limit_of : std::uint8_t { connections, connections_per_address, files };
  limit_of of = limit_of::connections;
  std::string limit;  ///< by name and value
};

/// The gateway without its sockets: no I/O, no clock. Calls say what happened and when; what is to
/// be told to others is collected until `take_turn`, and connections with something to do until
/// `take_marked`.
class switchboard final : private connection_host, private gateways::session_listener {
public:
  /// Numbers of connections and requests begin at `first_number`, which must be larger than any
  /// that a predecessor of this gateway, with the same lane, can have used.
  switchboard(gateway_settings settings, std::uint64_t first_number, monotonic_time now,
              wall_time wall);

  [[nodiscard]] const gateway_settings& settings() const noexcept { return settings_; }
  /// Applies other limits, also to the open connections. None is closed for their number.
  void use(gateway_settings changed) { settings_ = std::move(changed); }

  /// Why a connection from `address` cannot be taken, naming the limit; nothing if it can.
  [[nodiscard]] std::optional<refusal> refuses(const std::string& address) const;
  void refused() noexcept { ++counters_.connections_refused; }
  /// The system gave no connection.
  void accept_failed() noexcept { ++counters_.accepts_failed; }
  connection& accept(std::string peer, std::string address);
  /// Forgets a connection; the reference is invalid from then on.
  void remove(connection& gone);
  [[nodiscard]] connection* find(std::uint64_t number);

  /// Says what time it is in what follows.
  void at(monotonic_time now, wall_time wall) noexcept { now_ = now, wall_ = wall; }
  void at(monotonic_time now) noexcept { now_ = now; }

  void receive(connection& from, std::string_view bytes);
  void input_ended(connection& from);
  void broken(connection& which, std::string_view why);
  void resume_input(connection& which);
  void mark(connection& one);
  /// Counts what the connection holds now, and closes one if all hold too much.
  void count_held(connection& one);

  void on(role::tree::output& message);
  void on(role::tree::inspection& message);
  void on(const role::session::resumed& message) { core_.on(message); }
  void on(const role::session::moved& message) { core_.on(message); }
  void on(role::session::inspection& message);
  void on(role::broadcast::inspection& message);
  void on(const role::broadcast::serving_changed& message);
  void on(role::admin::command& message);
  void on_size(std::uint64_t token, std::uint64_t bytes);
  /// Answers an entry of `gateway_turn::sasl_tokens`.
  void on_sasl(std::uint64_t number, const sasl_result& outcome);

  void sync(std::function<void(bool)> done) { core_.sync(std::move(done)); }
  void abort_syncs() { core_.abort_syncs(); }

  /// Looks at the deadlines of all connections.
  void tick();
  /// Closes connections that ask for a session, now and until the server serves again. With
  /// `sessions`, also closes those that have one, and allows read-only mode to begin. Four-letter
  /// words are still answered.
  void turn_away(std::string_view reason, bool sessions);
  /// Lets every connection finish what it asked for, and no more.
  void drain();
  /// Ends the connections whose answers have not come; with `farewells` also those that have only
  /// not taken their last answers yet.
  void give_up(bool farewells,
               std::string_view reason =
                   "the server is stopping, and the client's requests were not answered in time");

  [[nodiscard]] bool has_turn() const noexcept { return core_.has_turn(); }
  gateway_turn take_turn();
  /// Answers `admission_due` of a turn.
  void admit_backlog() { core_.admit_backlog(); }
  [[nodiscard]] bool has_marked() const noexcept { return !marked_.empty(); }
  std::vector<connection*> take_marked() { return std::exchange(marked_, {}); }

  [[nodiscard]] std::vector<client_info> clients_in(session_range sessions) const;
  [[nodiscard]] std::size_t size() const noexcept { return connections_.size(); }
  [[nodiscard]] bool serving() const noexcept { return core_.server().serving; }
  [[nodiscard]] bool has_proof() const noexcept { return core_.server().serves_at(now_); }
  [[nodiscard]] bool read_only() const noexcept { return read_only_.active(); }
  [[nodiscard]] const gateway_counters& totals() const noexcept { return counters_; }

private:
  /// A first packet that waits until this server serves, or in read-only mode for the next turn.
  struct arrival {
    std::uint64_t connection = 0;
    connect_request request;
  };
  /// A four-letter word, or an administrative command, that waits for what others know.
  struct question {
    std::uint64_t connection = 0;  ///< zero for a command
    std::string_view word;
    const admin_command* kind = nullptr;
    role::admin::command command;
    bool lists_clients = true;  ///< Of `stat`.
    bool needs_tree = false;
    bool needs_sessions = false;
    bool needs_size = false;
    bool needs_ensemble = false;
    role::tree::inspection tree;
    role::broadcast::inspection ensemble;
    role::session::inspection sessions;
    std::uint64_t directory_bytes = 0;
  };

  void connect(connection& from, connect_request request) override;
  void command(connection& from, std::string_view word, std::string_view argument) override;
  std::uint64_t write(connection& from, write_op&& op) override;
  std::uint64_t read(connection& from, read_op&& op) override;
  void flush(connection& to) override;
  void identities_changed(connection& from) override;
  void sasl_step(connection& from, std::string_view token) override;
  void sync_for_login(connection& from) override;
  [[nodiscard]] const access_policy& access() const override { return *core_.access(); }
  [[nodiscard]] zxid applied() const override { return core_.delivered(); }
  [[nodiscard]] bool takes_requests() const override {
    return core_.server().serves_at(now_) || read_only();
  }
  [[nodiscard]] gateway_counters& counters() override { return counters_; }

  void handshake_done(gateways::session_client& client,
                      const role::tree::session_reply& reply) override;
  void session_moved(gateways::session_client& client, std::size_t dropped) override;
  void session_ended(gateways::session_client& client,
                     const role::tree::session_ended& event) override;

  void recount(connection& one) noexcept;
  void close_largest();
  void close_for_memory(connection& one);
  void admit(connection& from, const connect_request& request);
  void resume_if_logged_in(connection& from);
  void admit_arrivals();
  /// Closes the connection of a client that has seen a newer zxid, and returns whether it did.
  bool refuse_if_ahead(connection& from, const connect_request& request, zxid applied);
  void admit_read_only(connection& from, const connect_request& request);
  void resume_read_only(connection& from, const read_result& listed);
  void close_read_only(std::string_view reason);
  void close_after(const gateways::access_change& change);
  void deliver(role::tree::write_reply& item);
  void deliver(role::tree::session_reply& item) { core_.on(item); }
  void deliver(role::tree::read_reply& item);
  void deliver(role::tree::read_piece& item);
  void deliver(role::tree::watch_event& item);
  void deliver(role::tree::session_ended& item) { core_.on(item); }

  /// Whether the connection may see other clients and their paths, and may reset statistics.
  [[nodiscard]] bool may_inspect(const connection& from) const;
  [[nodiscard]] std::optional<std::string> answer_at_once(std::string_view word,
                                                          std::string_view argument);
  void ask(connection& from, std::string_view word);
  void answer_if_complete(std::uint64_t token);
  [[nodiscard]] std::string answer(const question& asked) const;
  [[nodiscard]] server_facts server(const question& asked) const;
  [[nodiscard]] std::vector<connection_facts>
  connection_list(std::size_t most = std::numeric_limits<std::size_t>::max()) const;
  void reset_statistics() noexcept;
  [[nodiscard]] std::string dump(const question& asked) const;
  [[nodiscard]] paths_by_session watches(const role::tree::inspection& tree) const;
  [[nodiscard]] named_values configuration(const question& asked) const;

  // switchboard_admin.cpp
  void reply(const role::admin::command& to, std::string media_type, std::string body);
  void ask(const admin_command& kind, role::admin::command&& command);
  [[nodiscard]] std::string do_at_once(std::string_view name, const role::admin::command& command);
  [[nodiscard]] document admin_answer(const question& asked, bounded& room) const;
  [[nodiscard]] document dump_document(const question& asked, bounded& room) const;

  gateway_settings settings_;
  const word_list words_;
  gateways::session_core core_;
  monotonic_time now_;
  wall_time wall_;
  const monotonic_time started_;

  // Ordered where it is walked through, so that equal input gives equal effects.
  absl::btree_map<std::uint64_t, std::unique_ptr<connection>> connections_;
  absl::flat_hash_map<std::string, std::size_t> per_address_;
  std::vector<arrival> arrivals_;
  std::map<std::uint64_t, question> questions_;  ///< by token
  std::size_t commands_waiting_ = 0;             ///< of them, administrative ones

  read_only_mode read_only_{settings_.read_only_secret};
  /// By connection: requests to resume a global session in read-only mode, until the tree answers.
  absl::flat_hash_map<std::uint64_t, connect_request> read_only_resumes_;
  std::string turning_away_;  ///< The reason; empty while connections may wait for a leader.
  gateway_counters counters_;
  gateways::admin_use_log admin_uses_;
  gateways::refusal_log refusal_log_;
  std::uint64_t trace_mask_ = 306;  ///< ZooKeeper's default; it can be read and set, no more

  gateway_turn turn_;  ///< Without the core's part.
  std::string event_frame_;  ///< of the event that is being delivered
  std::vector<connection*> marked_;
};

}  // namespace troupe::zk
