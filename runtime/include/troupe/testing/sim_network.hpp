/// A network in memory, with delays, broken connections and hosts that disappear.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <kj/async-io.h>

#include <troupe/base/prng.hpp>
#include <troupe/sdk/ports.hpp>

namespace troupe::testing {

class network_host;
struct sim_connection;

/// How the network behaves. Delays are uniform between the bounds.
struct sim_network_options {
  nanoseconds shortest_delay{5'000};
  nanoseconds longest_delay{500'000};
  std::size_t window_bytes = 256 * 1024;  ///< unread bytes per direction before a writer waits
};

/// A queue that fills: the later that bytes are sent, the longer they take.
struct sim_congestion {
  double growth = 1;  ///< The delay rises by this many seconds in each second.
  nanoseconds max_delay{0};
};

/// All hosts and the connections between them. Bytes of one direction arrive in order, cut
/// anywhere, each piece after a delay drawn from the seed. Single-threaded.
class sim_network {
public:
  sim_network(sdk::timers& timers, kj::Timer& clock, std::uint64_t seed,
              sim_network_options options = {});
  ~sim_network();

  /// A host's view of the network, to be given to its ports. Lives as long as this object.
  kj::Network& host(const std::string& name);

  /// The host is gone: its listeners close, nothing more leaves it, and its peers' connections
  /// break after what was already on its way has arrived.
  void crash(const std::string& name);

  /// The process of this host stands still: what is sent to it waits, connections to it are made
  /// and find nobody, and it does not learn of those that break.
  void pause(const std::string& name);
  void resume(const std::string& name);

  /// What a host does to reach a port of another; fails if nobody listens there.
  kj::Promise<kj::Own<kj::AsyncIoStream>> connect(const std::string& from, const std::string& to,
                                                  unsigned port);

  /// Nothing that `from` sends reaches `to` until `heal`. What is on its way waits, as TCP's
  /// repetitions would, and new connections between the two, either way, are neither made nor
  /// refused.
  void cut(const std::string& from, const std::string& to);
  /// Cuts both ways.
  void part(const std::string& one, const std::string& other);
  /// The end of what `cut` and `part` did between the two.
  void heal(const std::string& one, const std::string& other);

  /// From now on, bytes between the two hosts take `one_way` longer in each direction.
  void delay(const std::string& one, const std::string& other, nanoseconds one_way);

  /// From now on, the delay from `from` to `to` grows. The other direction is unaffected.
  void congest(const std::string& from, const std::string& to, sim_congestion congestion);
  /// Ends `congest`. Bytes that are on their way keep their delay.
  void decongest(const std::string& from, const std::string& to);

  /// From now on `name` means `host` for those who connect to it, until the next time.
  void rename(const std::string& name, const std::string& host);

  /// Breaks one connection at random; false if there is none.
  bool break_one();
  /// Resets all connections between the two hosts. Bytes that are on their way are lost.
  void break_between(const std::string& one, const std::string& other);

private:
  friend struct sim_connection;
  friend class network_host;
  [[nodiscard]] bool is_cut(const std::string& from, const std::string& to) const;
  void hold_connections();
  /// Fulfilled when neither way between the two is cut.
  kj::Promise<void> when_open(std::string one, std::string other);
  [[nodiscard]] std::string host_of(const std::string& name) const;

  sdk::timers& timers_;
  kj::Timer& clock_;
  prng random_;
  const sim_network_options options_;
  std::map<std::string, std::unique_ptr<network_host>> hosts_;
  std::vector<std::weak_ptr<sim_connection>> connections_;
  std::set<std::pair<std::string, std::string>> cuts_;
  std::map<std::pair<std::string, std::string>, nanoseconds> delays_;  ///< Keys are sorted.
  /// The congested directions, with the time at which each congestion began.
  std::map<std::pair<std::string, std::string>, std::pair<sim_congestion, kj::TimePoint>> queues_;
  std::set<std::string> paused_;
  std::map<std::string, std::string> names_;
  std::vector<kj::Own<kj::PromiseFulfiller<void>>> waiting_for_heal_;
};

}  // namespace troupe::testing
