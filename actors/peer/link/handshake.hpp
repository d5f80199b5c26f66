/// How two servers make sure of each other.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "actors/peer/codec/frames.hpp"
#include "actors/peer/codec/greeting.hpp"
#include "actors/peer/codec/proof.hpp"
#include "actors/peer/core/duplicate_ids.hpp"

namespace troupe::peer {

/// What a server is to the others; all its links share it.
struct identity {
  server_id self;
  std::set<server_id> members;  ///< of the deployment, itself included
  std::string secret;           ///< empty: none
  std::uint64_t instance = 0;
  /// Until the broadcast says otherwise, the server has nothing that could be foreign.
  role::peer::affiliation affiliation = {.empty = true};
  bool knows_history = false;  ///< The broadcast has set `affiliation`, and it is not pending.
  std::string next_secret = {};  ///< Also valid during a rotation; otherwise empty.
  bool trusts_network = false;   ///< The option `trusted_network`: a link needs no secret.

  [[nodiscard]] bool demands_secret() const noexcept { return !secret.empty() && !trusts_network; }
};

/// Returns the fields of a server's hello that are the same on every connection, and the nonce.
hello hello_of(const identity& own, std::string nonce);

/// What decides about a link beside identities.
class gate {
public:
  /// Whether somebody uses this channel here.
  [[nodiscard]] virtual bool is_used(channel on) const = 0;
  /// Whether the process that sent `greeting` may use its server id.
  [[nodiscard]] virtual admission admission_of(const hello& /*greeting*/) const {
    return admission::admitted;
  }
  /// Whether a link to the sender of `greeting`, on its channel, is up and was dialed by the higher
  /// id. A link to another process of that server does not count.
  [[nodiscard]] virtual bool has_preferred_link(const hello& /*greeting*/) const { return false; }

protected:
  ~gate() = default;
};

/// One end of a handshake, as a pure state machine over the payloads of frames. The one who dials
/// greets and proves first, because it is easier to reach a port than to be reached in the place of
/// another:
///
///     dialer                       acceptor
///     hello  -------------------->
///            <--------------------  hello
///     proof  -------------------->
///            <--------------------  welcome (its proof)
///
/// Either may send a refusal instead of its next frame. A *probe* takes the same steps, between any
/// two servers, but ends as `refused`: it only tells each end the other's history. A probe that
/// carries the notice of a fault must pass the same checks of the dialer as a link.
///
/// A link that began without a secret repeats the last two steps once both ends have one. These
/// *late proofs* let an ensemble gain a secret without losing a link.
class handshake {
public:
  /// `own` and `rules` outlive it. `first` is this end's greeting; the one who was dialed fills in
  /// receiver and channel when it knows them.
  handshake(const identity& own, const gate& rules, side end, hello first);

  /// The other end has a TLS certificate, which is valid only for the hosts of these members.
  void restrict_to(std::set<server_id> certified) { certified_ = std::move(certified); }

  enum class state { going_on, done, refused };
  [[nodiscard]] state where() const noexcept { return state_; }

  /// What the one who dials says first. Once.
  std::string begin();
  /// A frame has arrived. Returns the frames to send, possibly none.
  std::string step(frame_kind kind, std::string_view payload);

  /// Returns the frame of a late proof, if one is due. Call it when the handshake is done, and
  /// after each change of this server's secrets.
  std::string late_proof();
  /// A frame has arrived after the handshake. Returns the frames to send, or nothing if it is no
  /// late proof.
  std::optional<std::string> step_late(frame_kind kind, std::string_view payload);
  /// Whether the other end has proven a secret, in the handshake or later.
  [[nodiscard]] bool has_proven_secret() const noexcept { return has_proven_secret_; }
  [[nodiscard]] bool lacks_demanded_secret() const noexcept {
    return identity_.demands_secret() && !has_proven_secret_;
  }

  /// The other end, as it says; proven when the handshake is done.
  [[nodiscard]] const hello& other() const noexcept { return other_; }
  /// Who was meant, or who it says it is; 0 before anything is known.
  [[nodiscard]] server_id server() const noexcept;
  [[nodiscard]] channel on() const noexcept { return own_.channel; }

  [[nodiscard]] bool is_dialed_by_higher_id() const noexcept {
    return (side_ == side::dialed) == (identity_.self > server());
  }

  [[nodiscard]] bool is_probe() const noexcept { return own_.probe; }
  [[nodiscard]] bool carries_fault() const noexcept {
    return is_probe() && !(side_ == side::dialed ? own_ : other_).fault.empty();
  }
  /// Whether such a probe has ended with a valid proof.
  [[nodiscard]] bool has_passed_fault() const noexcept { return carries_fault() && proven_; }
  /// What a probe has found out so far.
  [[nodiscard]] const evidence::member& finding() const noexcept { return finding_; }

  /// Of one that was refused.
  struct failure {
    std::string why;           ///< with both values, for people
    bool worth_a_line = true;  ///< false: what is normal while servers start
    bool by_other_end = false;
    bool is_unlisted = false;  ///< The other end does not list this server as a member.
    /// This end's verdict on a process that has completed its proof.
    admission verdict = admission::admitted;
    /// The other end says that another process has this server's id.
    bool is_duplicate = false;
    /// The other end has also proven itself, and that process has answered its ping.
    bool is_proven_duplicate = false;
  };
  [[nodiscard]] const failure& why() const noexcept { return failure_; }

private:
  enum class expects { hello, proof, welcome, nothing };

  void add_affiliation();
  std::string on_hello(std::string_view payload);
  std::string on_proof(std::string_view payload);
  void on_welcome(std::string_view payload);
  void on_refusal(std::string_view payload);
  void end_probe(bool proven);
  void note_refused_probe(const refusal& what);
  /// Whether the proofs use a secret, if the other end has sent `greeting`.
  [[nodiscard]] bool uses_secret_with(const hello& greeting) const;
  /// One proof for each secret.
  [[nodiscard]] std::string dialer_proofs() const;
  /// Returns a secret of this server for which `proofs` has a valid proof. It is empty in a
  /// handshake that uses none.
  [[nodiscard]] std::optional<std::string> proven_secret(side prover,
                                                         std::string_view proofs) const;
  /// Ends it. Returns the frame that says why.
  std::string refuse(refusal_reason reason, std::string why, std::string proof = {});
  void malformed(std::string why);
  /// Whether the other end is one to talk with; else what to say.
  struct objection {
    refusal_reason reason;
    std::string why;
    admission verdict = admission::admitted;
  };
  /// Like `refuse`, once the other end has completed its proof. `proof` is this end's.
  std::string refuse_proven(objection found, std::string proof);
  [[nodiscard]] std::optional<objection> objection_to(const hello& greeting) const;
  [[nodiscard]] std::optional<objection> objection_to_probe(const hello& greeting) const;
  [[nodiscard]] std::optional<objection> last_objection() const;

  const identity& identity_;
  const gate& gate_;
  const side side_;
  hello own_;
  hello other_;
  std::optional<std::set<server_id>> certified_;  ///< Nothing: the other end may be any member.
  std::string dialers_hello_, acceptors_hello_;  ///< bytes, for the proofs
  expects expects_ = expects::hello;
  state state_ = state::going_on;
  bool proven_ = false;  ///< Of a probe.
  bool uses_secret_ = false;  ///< The proofs are under a secret, and not under the empty key.
  bool has_proven_secret_ = false;
  std::string late_proofs_;  ///< The dialer's latest, kept until the acceptor has the secret too.
  failure failure_;
  evidence::member finding_{own_.to, evidence::contact::unreachable, {}};
};

}  // namespace troupe::peer
