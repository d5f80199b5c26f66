/// Where calls wait for the next term of an election: a state machine without actors, I/O or time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "core/election.hpp"
#include "core/wait_graph.hpp"

namespace locks {

struct observe_ask {
  std::string path;
  troupe::zxid after;         ///< token of the term that the caller knows; zero: none
  std::int32_t version = -1;  ///< of the content that it knows of that term
  bool wait = false;
};

/// The calls that observe elections of one mount, on the leader, and the terms of each election
/// since somebody has asked for it here. Everything must be told in the order of the history, as to
/// the `call_tracker`.
class observers {
public:
  /// Elections that are remembered between the calls of their observers.
  static constexpr std::size_t most_idle = 256;

  /// The leader is to look at this election; the outcome comes back by `looked` or `failed`.
  struct decision {
    std::string path;
    bool with_claims = false;
  };
  using outcome = std::variant<election::news, refusal>;
  struct answer {
    call_number call = 0;
    std::string path;
    observers::outcome result;
  };
  struct effects {
    std::vector<decision> decisions;
    std::vector<answer> answers;
  };

  explicit observers(mount_rules rules) : rules_(std::move(rules)) {}

  void observe(call_number call, observe_ask ask);
  void time_out(call_number call);
  void cancel(call_number call);
  void forget(call_number call);

  /// Something changed at or below the mount.
  void changed(const std::string& path, election::change_kind what, troupe::zxid at);
  void looked(const std::string& path, const answer_or_refusal<election_look>& what,
              troupe::zxid as_of);
  /// The decision did not come to pass.
  void failed(const std::string& path, const refusal& why);
  /// This server leads no more; whoever waits is told by others.
  void clear();

  effects take_effects() { return std::exchange(effects_, {}); }
  [[nodiscard]] std::size_t waiting() const noexcept { return paths_.size(); }
  [[nodiscard]] std::size_t elections() const noexcept { return elections_.size(); }

private:
  struct observed {
    explicit observed(dialect how) : terms(how) {}
    election terms;
    std::map<call_number, observe_ask> calls;
    bool looking = false;
    std::uint64_t asked_at = 0;       ///< when somebody asked last, counted in calls
    std::uint64_t begun_by_then = 0;  ///< terms that had begun
  };
  using elections_by_path = std::map<std::string, observed>;

  void look(elections_by_path::value_type& entry);
  void tell(elections_by_path::value_type& entry);
  void end(call_number call, refusal why);
  void make_room();

  const mount_rules rules_;
  effects effects_;
  elections_by_path elections_;
  std::map<call_number, std::string> paths_;  ///< of the calls that wait
  std::uint64_t asked_ = 0;
};

}  // namespace locks
