/// The actor of `peer.tcp`: links with the other servers over one listening port.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <kj/async-io.h>

#include <troupe/base/backoff.hpp>
#include <troupe/roles/peer.hpp>
#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/listener.hpp>
#include <troupe/sdk/log_budget.hpp>

#include "actors/peer/core/duplicate_ids.hpp"
#include "actors/peer/fault_exchange.hpp"
#include "actors/peer/history_guard.hpp"
#include "actors/peer/link_stream.hpp"
#include "actors/peer/peer_metrics.hpp"
#include "actors/peer/report_relay.hpp"
#include "actors/peer/settings.hpp"

namespace troupe::peer {

/// To itself: do now what this turn has collected, so that what all rooms send in one turn of the
/// loop leaves as one write per link, and so that nothing of KJ's is ever destroyed from inside its
/// own callback.
struct turn_due {};
/// To itself: it cannot go on.
struct listening_failed {
  std::string reason;
};

/// As logs and metrics have it.
const char* name_of(channel on) noexcept;

/// Keeps one link per other server and channel. Of two servers, the higher id dials at once. The
/// lower id dials after a pause, because the higher one may know only an outdated address.
class peer_actor final : public sdk::pinned_actor, private gate, private stream_owner {
public:
  peer_actor(caf::actor_config& config, sdk::reactor_unit& home, sdk::component_context& context,
             network on);
  /// KJ's objects are gone by then; only their types could throw.
  ~peer_actor() noexcept override {}

  caf::behavior make_behavior() override;
  void on_exit() override;
  const char* name() const override { return "peer.tcp"; }

private:
  /// Another server on one channel.
  struct route {
    server_id server;
    peer::channel on = peer::channel::election;
    bool is_probe = false;        ///< Its connections only ask for the server's history.
    monotonic_time probed_at;     ///< When its last probe or the server's last link ended.
    std::string fault;            ///< The notice that the running probe carries, if any.
    link_stream* link = nullptr;  ///< that is up
    monotonic_time up_since;
    // Of a server that is dialed from here:
    sdk::address address;
    /// Each retry swaps it with `address`. The two differ if the stored member list and the
    /// deployment file do.
    sdk::address other_address;
    backoff pause;
    std::uint64_t dial = 0;  ///< the attempt that is being made; 0: none
    bool resolving = false;  ///< its name, in a thread that cannot be stopped
    sdk::timer timer;        ///< of the next attempt, or of the end of this one
    kj::Promise<void> dialing = nullptr;

    explicit route(nanoseconds longest_pause) : pause(longest_pause) {}
  };

  // peer_actor.cpp: life, messages, status
  void start();
  void stop();
  void read_secret(const std::string& option, const std::string& file, std::string& into);
  void reload_secrets(const sdk::option_values& options);
  [[nodiscard]] bool authenticates() const;
  /// The deployment's check sees only the file's members, and the stored list may have others.
  [[nodiscard]] bool may_leave_loopback() const;
  [[nodiscard]] bool may_reach(const sdk::address& port) const {
    return may_leave_loopback() || sdk::is_loopback(port);
  }
  [[nodiscard]] std::string members_without_secret() const;
  void attach(const role::peer::attach& m);
  void affiliate(const role::peer::affiliation& own);
  void review_history();
  /// For callers inside a dial or a link's start, which the verdict's effects could destroy.
  void review_history_soon();
  /// Finds out whether this server is no member, and notifies the election of a change.
  void review_exclusion();
  [[nodiscard]] role::peer::links_withheld withheld_on(peer::channel on) const;
  void set_routes(const member_list& members);
  void change_members(const role::peer::membership& members);
  void send(const role::peer::send& m);
  void send_report(const role::members::send& m);
  void send_clients(const role::clients::send& m);
  void read_again(std::uint64_t link);
  void schedule_turn();
  void take_turn();
  [[nodiscard]] bool may_finish() const;
  void start_ticking();
  void tick();
  void report_status(std::uint64_t token);

  // peer_accept.cpp: the listening port
  void listen();
  void accepted(sdk::accepted_connection incoming);
  [[nodiscard]] std::optional<std::set<server_id>>
  certified_members(const sdk::accepted_connection& incoming) const;
  void bound_greetings();

  // peer_dial.cpp: reaching others
  void dial_all(peer::channel on);
  void dial_now(server_id server);
  [[nodiscard]] bool may_dial(const route& to) const;
  void dial_soon(route& to);
  void dial_later(route& to);
  void dial(route& to);
  kj::Promise<void> connect(route& to, std::uint64_t attempt);
  void dialed(route& to, std::uint64_t attempt, kj::Own<kj::AsyncIoStream> socket);
  void dial_failed(route& to, std::uint64_t attempt, const std::string& why);
  void probe_members();
  void send_stored_fault(server_id server);
  /// Call after a change of the members, the identity or the certificate.
  void update_courier();
  void probe_ended(route& to, const member_survey::sighting& seen);

  // peer_links.cpp: the links
  link_stream& add_stream(kj::Own<kj::AsyncIoStream> socket, side end, hello first,
                          std::uint64_t attempt, const std::optional<sdk::address>& other_end);
  void review_protection(link_stream& stream);
  [[nodiscard]] hello own_hello();
  [[nodiscard]] route* find(server_id server, peer::channel on);
  void link_is_up(link_stream& stream);
  void link_has_ended(link_stream& stream);
  void probe_has_ended(link_stream& stream);
  void note_duplicate(const link_stream& stream, const handshake::failure& why);
  void note_lost_link(server_id server);
  void deliver(link_stream& stream);
  void end_link(link_stream& stream, std::string why);
  void log_link_failure(const link_stream& stream);
  void log_refusal(const link_stream& stream, const handshake::failure& why);
  [[nodiscard]] std::size_t links_up() const;

  bool is_used(peer::channel on) const override;
  admission admission_of(const hello& greeting) const override;
  bool has_preferred_link(const hello& greeting) const override;
  void changed(link_stream& stream) override;
  void mark(link_stream& stream) override;
  std::span<char> read_buffer() override { return read_buffer_; }
  monotonic_time now() const override { return ports_.clock.now(); }

  sdk::ports& ports_;
  const std::string component_;
  const network network_;
  const sdk::address listen_;
  const std::string secret_file_, next_secret_file_;  ///< empty: none
  const nanoseconds dial_retry_;
  const std::size_t most_untaken_bytes_;
  const role::peer::membership file_members_;
  role::peer::membership membership_;  ///< The servers that have links, and the election's voters.
  const link_limits limits_;
  identity identity_;
  duplicate_ids duplicates_{identity_.self, dial_retry_, 3 * limits_.periods.silence};
  std::map<std::pair<server_id, peer::channel>, route> routes_;
  std::map<server_id, route> probes_;
  std::array<role::peer::client, role::peer::channels> clients_;
  std::array<handle<role::peer::links_withheld>, role::peer::channels> on_withheld_;
  /// A server that has refused this one as no member, since the last link came up.
  std::optional<server_id> unlisted_by_;
  std::string exclusion_;  ///< The reason why this server is no member; empty if it is one.
  std::string withdrawal_;  ///< The refusal after which `duplicates_` has withdrawn, or empty.

  bool started_ = false;
  bool stopping_ = false;
  monotonic_time stopped_at_;
  bool turn_scheduled_ = false;
  bool review_due_ = false;
  std::uint64_t last_number_;  ///< of links and attempts
  link_counters counted_;
  peer_metrics metrics_;
  history_guard guard_;
  report_relay reports_;
  fault_exchange faults_;
  tls::shared_context courier_context_;  ///< That which the last `update_courier` found.
  // What strangers can cause at will is logged with measure, apart from what members cause.
  sdk::log_budget strangers_{1, std::chrono::seconds{10}};
  sdk::log_budget refusals_{5, std::chrono::seconds{10}};
  sdk::log_budget failed_dials_{5, std::chrono::seconds{10}};
  sdk::log_budget failed_links_{5, std::chrono::seconds{10}};
  sdk::timer timer_;

  std::vector<char> read_buffer_ = std::vector<char>(128 * 1024);
  std::vector<std::uint64_t> marked_;
  std::map<std::uint64_t, std::unique_ptr<link_stream>> streams_;  ///< by number
  sdk::listener listener_;
};

}  // namespace troupe::peer

TROUPE_MESSAGE(troupe::peer::turn_due)
TROUPE_MESSAGE(troupe::peer::listening_failed)
