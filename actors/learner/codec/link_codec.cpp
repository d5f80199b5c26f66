#include "actors/learner/codec/link_codec.hpp"

#include <utility>
#include <vector>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "actors/gateway/zookeeper/codec/protocol.hpp"

namespace troupe::zk_learner {
namespace {

constexpr std::int64_t sasl_magic = 0x5f2435013501edcc;
constexpr std::int32_t sasl_continues = 0, sasl_succeeded = 1;
constexpr std::int32_t quorum_protocol_version = 0x10000;
constexpr std::size_t max_handshake_bytes = std::size_t{64} << 10U;

/// Encodes a write as a client does. Each call writes the operation's type first.
struct request_writer {
  zk::jute_writer out;
  bool is_in_multi = false;

  void begin(zk::opcode type) {
    out.int32(static_cast<std::int32_t>(type));
    if (!is_in_multi) return;
    out.boolean(false);
    out.int32(-1);
  }
  void data(const blob& bytes) { bytes.is_null() ? out.null_buffer() : out.buffer(bytes.view()); }

  void operator()(const create_op& op) {
    const int sequential = op.sequential ? 1 : 0;
    auto type = zk::opcode::create;
    auto flags = (op.kind == node_kind::ephemeral ? 1 : 0) + (2 * sequential);
    if (op.kind == node_kind::container) {
      type = zk::opcode::create_container;
      flags = 4;
    } else if (op.kind == node_kind::ttl) {
      type = zk::opcode::create_ttl;
      flags = 5 + sequential;
    }
    begin(type);
    out.buffer(op.path);
    data(op.data);
    out.acl(op.acl);
    out.int32(flags);
    if (op.kind == node_kind::ttl) out.int64(op.ttl_ms);
  }
  void operator()(const delete_op& op) {
    begin(zk::opcode::remove);
    out.buffer(op.path);
    out.int32(op.version);
  }
  void operator()(const check_op& op) {
    begin(zk::opcode::check);
    out.buffer(op.path);
    out.int32(op.version);
  }
  void operator()(const set_data_op& op) {
    begin(zk::opcode::set_data);
    out.buffer(op.path);
    data(op.data);
    out.int32(op.version);
  }
  void operator()(const set_acl_op& op) {
    begin(zk::opcode::set_acl);
    out.buffer(op.path);
    out.acl(op.acl);
    out.int32(op.version);
  }
  void operator()(const multi_op& op) {
    begin(zk::opcode::multi);
    is_in_multi = true;
    for (const auto& item : op.items)
      std::visit(*this, item);
    out.int32(zk::multi_error);
    out.boolean(true);
    out.int32(-1);
  }
  void operator()(const sync_op& op) {
    begin(zk::opcode::sync);
    out.buffer(op.path);
  }
  void operator()(const create_session_op& op) {
    begin(static_cast<zk::opcode>(-10));  // Only servers send it.
    out.int32(static_cast<std::int32_t>(op.timeout.count()));
  }
  void operator()(const close_session_op&) { begin(zk::opcode::close_session); }
  template <class Other>
  void operator()(const Other&) {
    TROUPE_CHECK(false, "only ZooKeeper's operations are forwarded");
  }
};

/// ZooKeeper has no other schemes for the identities of a connection.
bool is_zookeeper_scheme(const std::string& scheme) {
  return scheme == "ip" || scheme == "digest" || scheme == "sasl" || scheme == "x509" ||
         scheme == "super";
}

/// A packet is a type, a zxid, a buffer and a list of identities.
struct packet_writer {
  std::string& bytes;
  zk::jute_writer out{bytes};

  template <class Body>
  void write(packet_type type, std::int64_t number, const Body& body, const identities& from = {}) {
    out.int32(static_cast<std::int32_t>(type));
    out.int64(number);
    {
      const zk::frame_writer buffer{bytes};
      body();
    }
    std::vector<const identity*> caller;
    for (std::size_t i = 0; from && i < from->size(); ++i)
      if (is_zookeeper_scheme((*from)[i].scheme)) caller.push_back(&(*from)[i]);
    out.int32(static_cast<std::int32_t>(caller.size()));
    for (const auto* const one : caller) {
      out.buffer(one->scheme);
      out.buffer(one->id);
    }
  }
  void session(session_id id) { out.int64(static_cast<std::int64_t>(id.value)); }
  void session(session_id id, milliseconds timeout) {
    session(id);
    out.int32(static_cast<std::int32_t>(timeout.count()));
  }

  void operator()(const to_leader::connect&) {}
  void operator()(const to_leader::disconnect&) {}
  // The epoch 0, the configuration version 0 and the epoch -1 cannot influence a new leader.
  void operator()(const to_leader::observer_info& info) {
    write(packet_type::observer_info, 0, [&] {
      out.int64(info.sid);
      out.int32(quorum_protocol_version);
      out.int64(0);
    });
  }
  void operator()(const to_leader::ack_epoch& ack) {
    // A leader without transactions would answer the zxid 0 with DIFF.
    const auto last = ack.last == zxid{} ? -1 : static_cast<std::int64_t>(ack.last.value);
    write(packet_type::ack_epoch, last, [&] { out.int32(-1); });
  }
  void operator()(const to_leader::ack& ack) {
    write(packet_type::ack, static_cast<std::int64_t>(zxid::of(ack.epoch, 0).value), [] {});
  }
  void operator()(const to_leader::ping& ping) {
    write(packet_type::ping, 0, [&] {
      for (const auto& [id, timeout] : ping.sessions)
        session(id, timeout);
    });
  }
  void operator()(const to_leader::revalidate& claim) {
    write(packet_type::revalidate, -1, [&] { session(claim.session, claim.timeout); });
  }
  void operator()(const to_leader::request& request) {
    const auto body = [&] {
      session(request.session);
      out.int32(request.xid);
      std::visit(request_writer{out}, request.op);
    };
    write(packet_type::request, -1, body, request.caller);
  }
};

}  // namespace

link_codec::link_codec(observer& core, live_copy& copy, std::optional<digest_login> login)
    : core_(core), copy_(copy), login_(std::move(login)) {
  if (login_)
    send_token("");
  else
    core_.link_opened();
}

void link_codec::send(const link_action& action) { std::visit(packet_writer{output_}, action); }

void link_codec::send_token(std::string_view token) {
  zk::jute_writer out{output_};
  out.int64(sasl_magic);
  out.int32(sasl_continues);
  out.buffer(token);
}

void link_codec::receive(std::string_view bytes) {
  using state = observer::state;
  core_.heard();
  input_ += bytes;
  std::string_view rest = input_;
  while (core_.current() >= state::connecting) {
    zk::jute_reader input{rest};
    if (core_.current() == state::connecting)
      read_login(input);
    else if (core_.current() == state::copying)
      read_snapshot(input);
    else
      read_packet(input);
    if (!input.ok()) break;
    rest.remove_prefix(rest.size() - input.remaining());
  }
  input_.erase(0, input_.size() - rest.size());
  const auto limit =
      core_.current() < state::copying ? max_handshake_bytes : zk_data::max_record_bytes;
  if (input_.size() > limit)
    core_.link_lost("a record is invalid or too long; check that this is a quorum port");
}

void link_codec::read_login(zk::jute_reader& input) {
  const auto magic = input.int64();
  const auto status = input.int32();
  const auto token = input.buffer().value_or("");
  if (!input.ok()) return;
  if (magic == sasl_magic && status == sasl_continues && server_proof_.empty()) {
    const auto response = answer_challenge(*login_, token);
    if (!response) return core_.link_lost(response.error().message);
    server_proof_ = response->server_proof;
    send_token(response->token);
  } else if (magic != sasl_magic || status != sasl_succeeded) {
    core_.link_lost(formatted("the leader has refused the SASL login of {}; check the user and the "
                              "password. Kerberos between members is not supported",
                              login_->user));
  } else if (server_proof_.empty() || token != server_proof_) {
    core_.link_lost("the leader has not proven that it knows the SASL password");
  } else {
    core_.link_opened();
  }
}

void link_codec::read_snapshot(zk::jute_reader& input) {
  if (!snapshot_) snapshot_.emplace(copy_.data());
  try {
    if (!snapshot_->is_complete()) {
      snapshot_->read(input);
      return;
    }
  } catch (const zk_data::read_error& problem) {
    return core_.link_lost(formatted("the snapshot is invalid: {}", problem.what()));
  }
  const auto signature = input.buffer();
  if (!input.ok()) return;
  if (signature != "BenWasHere") return core_.link_lost("the snapshot lacks its signature");
  core_.snapshot_received();
}

void link_codec::read_packet(zk::jute_reader& input) {
  packet next{static_cast<packet_type>(input.int32()), {input.uint64()}};
  next.data = input.buffer().value_or("");
  for (auto strings = 2 * input.count(8); strings > 0; --strings)
    input.buffer();
  if (!input.ok()) return;
  zk::jute_reader body{next.data};
  if (next.type == packet_type::inform_and_activate) {
    body.int64();  // The designated leader.
    next.data.remove_prefix(next.data.size() - body.remaining());
  } else if (next.type == packet_type::revalidate) {
    next.session = {body.uint64()};
    next.is_valid = body.boolean();
  } else if (next.type == packet_type::leader_info && body.int32() != quorum_protocol_version) {
    body.fail();
  }
  if (!body.ok()) return core_.link_lost("a packet is not of version 1 of the quorum protocol");
  core_.received(next);
}

}  // namespace troupe::zk_learner
