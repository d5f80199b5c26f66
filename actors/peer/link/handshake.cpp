#include "actors/peer/link/handshake.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>

namespace troupe::peer {
namespace {

/// The one that was kept out stays out, also when the other one is gone.
constexpr const char* twins_advice =
    "; stop the wrong one, and follow docs/operate/membership.md#two-servers-with-one-id";

constexpr const char* missing_secret_reason =
    "the other server has no secret, but this server has one; give all members the same one";
constexpr const char* held_id_reason = "another process with that server's id still has links";

std::string text_of(server_id id) { return std::to_string(id.value); }

std::string versions(std::uint16_t least, std::uint16_t newest) {
  if (least == newest) return formatted("version {}", least);
  return formatted("versions {} to {}", least, newest);
}

std::string text_of(const std::set<server_id>& members) {
  return joined(members, ", ", &server_id::value);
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
    return formatted("the other server supports {} of the peer protocol, but this server supports "
                     "{}; upgrade the older server",
                     versions(what.least_version, what.newest_version),
                     versions(least_version, newest_version));
  case refusal_reason::wrong_server:
    return formatted(
        "the address belongs to server {}, not to the expected server; check the option members",
        text_of(what.server));
  case refusal_reason::not_a_member:
    return formatted("the other server does not know server {} as a member; its members differ "
                     "from {}; check the option members on both, and `troupe member list`",
                     self, text_of(own.members));
  case refusal_reason::same_id:
    if (!what.proof.empty()) {
      return formatted("server {} refuses this server, because another server with the id {} is "
                       "running and has answered its ping; give this server its own node.id, or "
                       "stop the other one and then restart this one",
                       text_of(what.server), self);
    }
    return formatted("another server also has the id {}{}", self, twins_advice);
  case refusal_reason::wrong_secret:
    return "the other server's secret differs from this server's; give all members the same one";
  case refusal_reason::secret_missing:
    return own.secret.empty() ? "the other server has a secret, but this server has none; give all "
                                "members the same one"
                              : missing_secret_reason;
  case refusal_reason::not_ready:
    return "the other server is not ready yet";
  case refusal_reason::other_ensemble:
    return describe_other_ensemble(what, own);
  case refusal_reason::wrong_certificate:
    return formatted(
        "this server's certificate is not valid for the host of server {} in the other server's "
        "option members; issue one for that host, or correct that option",
        self);
  }
  return {};
}

}  // namespace

hello hello_of(const identity& own, std::string nonce) {
  hello first;
  first.from = own.self;
  first.has_secret = own.demands_secret();
  first.offers_secret = !own.secret.empty() && own.trusts_network;
  first.instance = own.instance;
  first.nonce = std::move(nonce);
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
  uses_secret_ = uses_secret_with(other_);
  if (side_ == side::accepted) {
    own_.has_secret = uses_secret_;
    own_.offers_secret = false;
    own_.channel = other_.channel;
    own_.probe = other_.probe;
  }
  const bool only_asks = is_probe() && !carries_fault();
  if (auto found = only_asks ? objection_to_probe(other_) : objection_to(other_))
    return refuse(found->reason, std::move(found->why));
  if (is_probe() && !other_.probe) {
    // The other end has not recognised the probe, and would take the proof for that of a link.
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
  const auto secret = proven_secret(side::dialed, payload);
  if (!secret) {
    return refuse(
        refusal_reason::wrong_secret,
        "the other server's secret differs from this server's; give all members the same one");
  }
  has_proven_secret_ = !secret->empty();
  const auto proof = proof_of(*secret, side::accepted, dialers_hello_, acceptors_hello_);
  if (is_probe()) {
    end_probe(true);
    return frame_of(frame_kind::welcome, proof);
  }
  if (auto found = last_objection()) return refuse_proven(*std::move(found), proof);
  state_ = state::done;
  return frame_of(frame_kind::welcome, proof);
}

void handshake::on_welcome(std::string_view payload) {
  const auto secret = proven_secret(side::accepted, payload);
  has_proven_secret_ = secret && !secret->empty();
  // Nobody who could be told why is there if the proof does not hold.
  if (!secret) {
    refuse(refusal_reason::wrong_secret,
           "the other server's secret differs from this server's; give all members the same one");
  } else if (is_probe()) {
    end_probe(true);
  } else if (auto found = last_objection()) {
    refuse_proven(*std::move(found), {});
  } else {
    state_ = state::done;
  }
}

std::string handshake::late_proof() {
  if (state_ != state::done || has_proven_secret_ || identity_.secret.empty() ||
      other_.level < feature_level::v0_9)
    return {};
  uses_secret_ = true;
  if (side_ == side::dialed) return frame_of(frame_kind::proof, dialer_proofs());
  const auto secret = proven_secret(side::dialed, late_proofs_);
  if (!secret) return {};
  has_proven_secret_ = true;
  return frame_of(frame_kind::welcome,
                  proof_of(*secret, side::accepted, dialers_hello_, acceptors_hello_));
}

std::optional<std::string> handshake::step_late(frame_kind kind, std::string_view payload) {
  const auto expected = side_ == side::accepted ? frame_kind::proof : frame_kind::welcome;
  if (kind != expected || payload.size() > 2 * proof_bytes || other_.level < feature_level::v0_9)
    return std::nullopt;
  if (side_ == side::accepted) {
    late_proofs_ = payload;
    return late_proof();
  }
  if (const auto secret = proven_secret(side::accepted, payload); secret && !secret->empty())
    has_proven_secret_ = true;
  return std::string{};
}

void handshake::on_refusal(std::string_view payload) {
  const auto what = decode_refusal(payload);
  if (!what) return malformed("the other server's rejection is malformed; read its log for the "
                              "reason");
  state_ = state::refused;
  failure_ = {told(*what, identity_), what->reason != refusal_reason::not_ready, true,
              what->reason == refusal_reason::not_a_member};
  failure_.is_duplicate = what->reason == refusal_reason::same_id && what->server != identity_.self;
  // Any host can send a refusal, so only one with a proof may take this server out of service.
  failure_.is_proven_duplicate = failure_.is_duplicate && expects_ == expects::welcome &&
                                 proven_secret(side::accepted, what->proof).has_value();
  if (is_probe() && side_ == side::dialed) note_refused_probe(*what);
}

void handshake::end_probe(bool proven) {
  state_ = state::refused;
  failure_ = {"the connection was a probe", false, false};
  proven_ = proven;
  const bool is_certified = !certified_ || certified_->contains(other_.from);
  finding_ = {other_.from, evidence::contact::answered, other_.history,
              proven && (has_proven_secret_ || is_certified)};
}

/// A server that refuses a probe, for example for its secret, still shows that it runs.
void handshake::note_refused_probe(const refusal& what) {
  if (what.server != own_.to) return;
  const bool is_loading = what.reason == refusal_reason::not_ready;
  finding_.contact = is_loading ? evidence::contact::loading : evidence::contact::answered;
  if (what.ensemble != 0 || what.reason == refusal_reason::other_ensemble)
    finding_.history = history_in(what);
}

bool handshake::uses_secret_with(const hello& greeting) const {
  return identity_.demands_secret() ||
         (!identity_.secret.empty() && (greeting.has_secret || greeting.offers_secret));
}

std::string handshake::dialer_proofs() const {
  if (!uses_secret_) return proof_of({}, side::dialed, dialers_hello_, acceptors_hello_);
  auto proofs = proof_of(identity_.secret, side::dialed, dialers_hello_, acceptors_hello_);
  if (!identity_.next_secret.empty())
    proofs += proof_of(identity_.next_secret, side::dialed, dialers_hello_, acceptors_hello_);
  return proofs;
}

std::optional<std::string> handshake::proven_secret(side prover, std::string_view proofs) const {
  const bool has_two = prover == side::dialed && proofs.size() == 2 * proof_bytes;
  const auto is_proven = [&](const std::string& secret) {
    const auto expected = proof_of(secret, prover, dialers_hello_, acceptors_hello_);
    if (!has_two) return same_proof(proofs, expected);
    return same_proof(proofs.substr(0, proof_bytes), expected) ||
           same_proof(proofs.substr(proof_bytes), expected);
  };
  const auto first = uses_secret_ ? identity_.secret : std::string{};
  if (is_proven(first)) return first;
  const auto& next = identity_.next_secret;
  if (uses_secret_ && !next.empty() && is_proven(next)) return next;
  return std::nullopt;
}

std::optional<handshake::objection> handshake::objection_to(const hello& greeting) const {
  using reason = refusal_reason;
  if (greeting.level < min_level) {
    return objection{reason::version,
                     "the other server runs a release before 0.8.0; upgrade it to 0.8.0 first, or "
                     "stop all members once and start them all with this release"};
  }
  const bool common = greeting.least_version <= greeting.newest_version &&
                      greeting.least_version <= own_.newest_version &&
                      greeting.newest_version >= own_.least_version;
  if (!common) {
    return objection{reason::version,
                     formatted("the other server supports {} of the peer protocol, but this server "
                               "supports {}; upgrade the older server",
                               versions(greeting.least_version, greeting.newest_version),
                               versions(own_.least_version, own_.newest_version))};
  }
  if (identity_.affiliation.pending) {
    return objection{reason::not_ready, "this server is still reading its history"};
  }
  auto verdict = judge_history(evidence::link{identity_.affiliation.history(), greeting.history});
  if (!verdict.allows()) return objection{reason::other_ensemble, std::move(verdict.reason)};
  const auto self = identity_.self;
  if (greeting.from == self) {
    return objection{
        reason::same_id,
        formatted("the other server has the same id as this server, {}; correct node.id or members",
                  text_of(self))};
  }
  if (side_ == side::dialed && greeting.from != own_.to) {
    return objection{
        reason::wrong_server,
        formatted("the other side is server {}, not server {}; check the option members",
                  text_of(greeting.from), text_of(own_.to))};
  }
  if (greeting.to != self) {
    return objection{reason::wrong_server,
                     formatted("the other server wants to reach server {}, but this is server {}; "
                               "check its option members",
                               text_of(greeting.to), text_of(self))};
  }
  if (!identity_.members.contains(greeting.from)) {
    return objection{reason::not_a_member,
                     formatted("the other side is server {}, but the members are {}; check the "
                               "option members on both, and `troupe member list`",
                               text_of(greeting.from), text_of(identity_.members))};
  }
  if (certified_ && !certified_->contains(greeting.from)) {
    return objection{
        reason::wrong_certificate,
        formatted("the other server's certificate is not valid for the host of server {} in the "
                  "option members; issue one for that host, or correct that option",
                  text_of(greeting.from))};
  }
  if (greeting.channel != own_.channel) {
    return objection{reason::wrong_server,
                     formatted("server {} sent a handshake that violates the peer protocol; check "
                               "that only Troupe servers use the peer port",
                               text_of(greeting.from))};
  }
  if (identity_.demands_secret() && !greeting.has_secret && !greeting.offers_secret)
    return objection{reason::secret_missing, missing_secret_reason};
  if (identity_.secret.empty() && greeting.has_secret) {
    return objection{reason::secret_missing, "the other server has a secret, but this server has "
                                             "none; give all members the same one"};
  }
  if (!is_probe() && !gate_.is_used(greeting.channel)) {
    return objection{reason::not_ready, "this server does not accept this link at the moment"};
  }
  // After the dialer's proof, the acceptor would take the link for established.
  if (!is_probe() && side_ == side::dialed) {
    const auto status = gate_.admission_of(greeting);
    if (status == admission::waiting || status == admission::refused)
      return objection{reason::not_ready, held_id_reason};
  }
  return std::nullopt;
}

/// A server answers probes from former members too, so that they learn of a new ensemble. It also
/// answers a program that gets no link, because that server's history still counts.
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
  // A reload may have come between the hello and the proof.
  if (lacks_demanded_secret())
    return objection{refusal_reason::secret_missing, missing_secret_reason};
  const auto verdict = gate_.admission_of(other_);
  if (verdict == admission::admitted) return std::nullopt;
  if (verdict == admission::waiting)
    return objection{refusal_reason::not_ready, held_id_reason, verdict};
  const std::string detail =
      verdict == admission::refused
          ? ": the second one is refused, because the first one has answered a ping"
          : ": the older one is still running, although a newer one has connected";
  return objection{
      refusal_reason::same_id,
      formatted("two servers have the id {}{}{}", text_of(other_.from), detail, twins_advice),
      verdict};
}

std::string handshake::refuse_proven(objection found, std::string proof) {
  if (found.verdict != admission::refused) proof.clear();
  auto frame = refuse(found.reason, std::move(found.why), std::move(proof));
  failure_.verdict = found.verdict;
  return frame;
}

std::string handshake::refuse(refusal_reason reason, std::string why, std::string proof) {
  state_ = state::refused;
  failure_ = {std::move(why), reason != refusal_reason::not_ready, false};
  return frame_of(frame_kind::refusal,
                  encode(refusal{reason, own_.least_version, own_.newest_version, identity_.self,
                                 identity_.affiliation.ensemble, std::move(proof)}));
}

void handshake::malformed(std::string why) {
  state_ = state::refused;
  failure_ = {std::move(why), true, false};
}

}  // namespace troupe::peer
