#include "actors/peer/link/handshake.hpp"

#include <algorithm>
#include <utility>

namespace troupe::peer {
namespace {

/// The one that was kept out stays out, also when the other one is gone.
constexpr const char* twins_advice =
    "; stop the wrong one, and follow docs/operate/membership.md#two-servers-with-one-id";

std::string text_of(server_id id) { return std::to_string(id.value); }

std::string versions(std::uint16_t least, std::uint16_t newest) {
  if (least == newest) return "version " + std::to_string(least);
  return "versions " + std::to_string(least) + " to " + std::to_string(newest);
}

std::string text_of(const std::set<server_id>& members) {
  std::string text;
  for (const auto one : members)
    text += (text.empty() ? "" : ", ") + text_of(one);
  return text;
}

std::string frame_of(frame_kind kind, std::string_view payload) {
  std::string frame;
  put_frame(frame, kind, payload);
  return frame;
}

/// A refusal reveals only the ensemble id. Without one, the history counts as having data.
history_info history_in(const refusal& what) {
  history_info history;
  history.ensemble = what.ensemble;
  return history;
}

std::string describe_other_ensemble(const refusal& what, const identity& own) {
  auto verdict = judge_history(evidence::link{own.affiliation.history(), history_in(what)});
  if (!verdict.allows()) return std::move(verdict.reason);
  return "the two servers' histories have different origins; see history_conflict in the log";
}

/// What a refusal by the other end means for whoever reads this server's log.
std::string told(const refusal& what, const identity& own) {
  const auto self = text_of(own.self);
  switch (what.reason) {
  case refusal_reason::version:
    return "the other server supports " + versions(what.least_version, what.newest_version) +
           " of the peer protocol, but this server supports " +
           versions(least_version, newest_version) + "; upgrade the older server";
  case refusal_reason::wrong_server:
    return "the address belongs to server " + text_of(what.server) +
           ", not to the expected server; check the option members";
  case refusal_reason::not_a_member:
    return "the other server does not know server " + self +
           " as a member; its members differ from " + text_of(own.members) +
           "; check the option members on both, and `troupe member list`";
  case refusal_reason::same_id:
    return "another server also has the id " + self + twins_advice;
  case refusal_reason::wrong_secret:
    return "the other server's secret differs from this server's; give all members the same one";
  case refusal_reason::secret_missing:
    return own.secret.empty() ? "the other server has a secret, but this server has none; give all "
                                "members the same one"
                              : "the other server has no secret, but this server has one; give all "
                                "members the same one";
  case refusal_reason::not_ready:
    return "the other server is not ready yet";
  case refusal_reason::other_ensemble:
    return describe_other_ensemble(what, own);
  case refusal_reason::wrong_certificate:
    return "this server's certificate is not valid for the host of server " + self +
           " in the other server's option members; issue one for that host, or correct that option";
  }
  return {};
}

}  // namespace

hello hello_of(const identity& own, std::string nonce) {
  hello first;
  first.from = own.self;
  first.has_secret = !own.secret.empty();
  first.instance = own.instance;
  first.nonce = std::move(nonce);
  first.level = program_level;
  return first;
}

handshake::handshake(const identity& own, const gate& rules, side end, hello first)
    : identity_(own), gate_(rules), side_(end), own_(std::move(first)) {}

server_id handshake::server() const noexcept {
  return side_ == side::dialed ? own_.to : other_.from;
}

/// The affiliation can change between the connection and the hello.
void handshake::add_affiliation() { own_.history = identity_.affiliation.history(); }

std::string handshake::begin() {
  add_affiliation();
  dialers_hello_ = encode(own_);
  return frame_of(frame_kind::hello, dialers_hello_);
}

std::string handshake::step(frame_kind kind, std::string_view payload) {
  if (state_ != state::going_on) return {};
  if (kind == frame_kind::hello && expects_ == expects::hello) return on_hello(payload);
  if (kind == frame_kind::proof && expects_ == expects::proof) return on_proof(payload);
  if (kind == frame_kind::welcome && expects_ == expects::welcome) {
    on_welcome(payload);
  } else if (kind == frame_kind::refusal) {
    on_refusal(payload);
  } else {
    malformed("an unexpected frame arrived during the handshake; check that only Troupe servers "
              "connect to the peer port");
  }
  return {};
}

std::string handshake::on_hello(std::string_view payload) {
  const auto greeting = decode_hello(payload);
  if (!greeting) {
    malformed("the handshake is malformed; check that only Troupe servers connect to the peer "
              "port");
    return {};
  }
  other_ = *greeting;
  if (side_ == side::accepted) {
    own_.channel = other_.channel;
    own_.probe = other_.probe;
  }
  const bool only_asks = is_probe() && !carries_fault();
  if (auto found = only_asks ? objection_to_probe(other_) : objection_to(other_))
    return refuse(found->reason, std::move(found->why));
  if (is_probe() && !other_.probe) {
    // An older release would turn the connection into a link once it has the proof.
    end_probe(false);
    return refuse(refusal_reason::not_ready, "the connection was a probe");
  }
  if (side_ == side::dialed) {
    acceptors_hello_ = payload;
    expects_ = expects::welcome;
    return frame_of(frame_kind::proof, dialer_proofs());
  }
  own_.to = other_.from;
  add_affiliation();
  dialers_hello_ = payload;
  acceptors_hello_ = encode(own_);
  expects_ = expects::proof;
  return frame_of(frame_kind::hello, acceptors_hello_);
}

std::string handshake::on_proof(std::string_view payload) {
  const auto* const secret = proven_secret(side::dialed, payload);
  if (secret == nullptr) {
    return refuse(
        refusal_reason::wrong_secret,
        "the other server's secret differs from this server's; give all members the same one");
  }
  const auto proof = proof_of(*secret, side::accepted, dialers_hello_, acceptors_hello_);
  if (is_probe()) {
    end_probe(true);
    return frame_of(frame_kind::welcome, proof);
  }
  if (auto found = last_objection()) return refuse(found->reason, std::move(found->why));
  state_ = state::done;
  return frame_of(frame_kind::welcome, proof);
}

void handshake::on_welcome(std::string_view payload) {
  // Nobody who could be told why is there if the proof does not hold.
  if (proven_secret(side::accepted, payload) == nullptr) {
    refuse(refusal_reason::wrong_secret,
           "the other server's secret differs from this server's; give all members the same one");
  } else if (is_probe()) {
    end_probe(true);
  } else if (auto found = last_objection()) {
    refuse(found->reason, std::move(found->why));
  } else {
    state_ = state::done;
  }
}

void handshake::on_refusal(std::string_view payload) {
  const auto what = decode_refusal(payload);
  if (!what) return malformed("the other server's rejection is malformed; read its log for the "
                              "reason");
  state_ = state::refused;
  failure_ = {told(*what, identity_), what->reason != refusal_reason::not_ready, true,
              what->reason == refusal_reason::not_a_member,
              what->reason == refusal_reason::same_id && what->server != identity_.self};
  if (is_probe() && side_ == side::dialed) note_refused_probe(*what);
}

void handshake::end_probe(bool proven) {
  state_ = state::refused;
  failure_ = {"the connection was a probe", false, false};
  proven_ = proven;
  const bool is_certified = !certified_ || certified_->contains(other_.from);
  finding_ = {other_.from, evidence::contact::answered, other_.history,
              proven && (!identity_.secret.empty() || is_certified)};
}

/// An older release refuses a probe from a smaller id, and any release one with another secret.
void handshake::note_refused_probe(const refusal& what) {
  if (what.server != own_.to) return;
  const bool is_loading = what.reason == refusal_reason::not_ready;
  finding_.contact = is_loading ? evidence::contact::loading : evidence::contact::answered;
  if (what.ensemble != 0 || what.reason == refusal_reason::other_ensemble)
    finding_.history = history_in(what);
}

std::string handshake::dialer_proofs() const {
  auto proofs = proof_of(identity_.secret, side::dialed, dialers_hello_, acceptors_hello_);
  if (!identity_.next_secret.empty() && other_.level >= feature_level::v0_5)
    proofs += proof_of(identity_.next_secret, side::dialed, dialers_hello_, acceptors_hello_);
  return proofs;
}

const std::string* handshake::proven_secret(side prover, std::string_view proofs) const {
  const bool has_two = prover == side::dialed && proofs.size() == 2 * proof_bytes;
  const auto is_proven = [&](const std::string& secret) {
    const auto expected = proof_of(secret, prover, dialers_hello_, acceptors_hello_);
    if (!has_two) return same_proof(proofs, expected);
    return same_proof(proofs.substr(0, proof_bytes), expected) ||
           same_proof(proofs.substr(proof_bytes), expected);
  };
  if (is_proven(identity_.secret)) return &identity_.secret;
  const auto& next = identity_.next_secret;
  return !next.empty() && is_proven(next) ? &next : nullptr;
}

std::optional<handshake::objection> handshake::objection_to(const hello& greeting) const {
  using reason = refusal_reason;
  const bool common = greeting.least_version <= greeting.newest_version &&
                      greeting.least_version <= own_.newest_version &&
                      greeting.newest_version >= own_.least_version;
  if (!common) {
    return objection{reason::version,
                     "the other server supports " +
                         versions(greeting.least_version, greeting.newest_version) +
                         " of the peer protocol, but this server supports " +
                         versions(own_.least_version, own_.newest_version) +
                         "; upgrade the older server"};
  }
  if (identity_.affiliation.pending) {
    return objection{reason::not_ready, "this server is still reading its history"};
  }
  auto verdict = judge_history(evidence::link{identity_.affiliation.history(), greeting.history});
  if (!verdict.allows()) {
    // Release 0.1.0 cannot decode the newer reason.
    return objection{greeting.level >= feature_level::v0_2 ? reason::other_ensemble
                                                           : reason::not_a_member,
                     std::move(verdict.reason)};
  }
  const auto self = identity_.self;
  if (greeting.from == self) {
    return objection{reason::same_id, "the other server has the same id as this server, " +
                                          text_of(self) + "; correct node.id or members"};
  }
  if (side_ == side::dialed && greeting.from != own_.to) {
    return objection{reason::wrong_server, "the other side is server " + text_of(greeting.from) +
                                               ", not server " + text_of(own_.to) +
                                               "; check the option members"};
  }
  if (greeting.to != self) {
    return objection{reason::wrong_server, "the other server wants to reach server " +
                                               text_of(greeting.to) + ", but this is server " +
                                               text_of(self) + "; check its option members"};
  }
  if (!identity_.members.contains(greeting.from)) {
    return objection{reason::not_a_member, "the other side is server " + text_of(greeting.from) +
                                               ", but the members are " +
                                               text_of(identity_.members) +
                                               "; check the option members on both, and "
                                               "`troupe member list`"};
  }
  if (certified_ && !certified_->contains(greeting.from)) {
    return objection{reason::wrong_certificate,
                     "the other server's certificate is not valid for the host of server " +
                         text_of(greeting.from) +
                         " in the option members; issue one for that host, or correct that option"};
  }
  const bool may_dial =
      side_ == side::dialed || greeting.from > self || dials_both_ways(greeting) || is_probe();
  if (!may_dial || greeting.channel != own_.channel) {
    return objection{reason::wrong_server,
                     "server " + text_of(greeting.from) +
                         " sent a handshake that violates the peer protocol; check that only "
                         "Troupe servers use the peer port"};
  }
  const bool has_secret = !identity_.secret.empty();
  if (greeting.has_secret != has_secret) {
    return objection{reason::secret_missing, has_secret
                                                 ? "the other server has no secret, but this "
                                                   "server has one; give all members the same one"
                                                 : "the other server has a secret, but this server "
                                                   "has none; give all members the same one"};
  }
  if (!is_probe() && !gate_.is_used(greeting.channel)) {
    return objection{reason::not_ready, "this server does not accept this link at the moment"};
  }
  return std::nullopt;
}

/// A server answers probes from former members too, so that they learn of a new ensemble.
std::optional<handshake::objection> handshake::objection_to_probe(const hello& greeting) const {
  if (!identity_.knows_history)
    return objection{refusal_reason::not_ready, "this server is still reading its history"};
  if (greeting.to != identity_.self || greeting.from == identity_.self ||
      (side_ == side::dialed && greeting.from != own_.to))
    return objection{refusal_reason::wrong_server, "a history probe reached a different server "
                                                   "than intended; check the option members on "
                                                   "both servers"};
  return std::nullopt;
}

std::optional<handshake::objection> handshake::last_objection() const {
  // Both ends apply this rule, so they keep the same one of two connections that have crossed.
  if (!is_dialed_by_higher_id() && gate_.has_preferred_link(other_))
    return objection{refusal_reason::not_ready, "the higher id has already dialed this link"};
  if (!gate_.is_superseded(other_.from, other_.instance)) return std::nullopt;
  return objection{refusal_reason::same_id,
                   "two servers have the id " + text_of(other_.from) +
                       ": the older one is still running, although a newer one has connected" +
                       twins_advice};
}

std::string handshake::refuse(refusal_reason reason, std::string why) {
  state_ = state::refused;
  failure_ = {std::move(why), reason != refusal_reason::not_ready, false};
  failure_.is_locked_out = reason == refusal_reason::same_id && other_.from != identity_.self;
  return frame_of(frame_kind::refusal,
                  encode(refusal{reason, own_.least_version, own_.newest_version, identity_.self,
                                 identity_.affiliation.ensemble}));
}

void handshake::malformed(std::string why) {
  state_ = state::refused;
  failure_ = {std::move(why), true, false};
}

}  // namespace troupe::peer
