#include "test/simulation/learner/model_leader.hpp"

#include <vector>

#include <troupe/base/check.hpp>
#include <troupe/base/znode_path.hpp>

#include "actors/learner/readers/transaction.hpp"
#include "actors/learner/readers/znodes.hpp"

namespace troupe::test {
namespace {

constexpr session_id model_session{0x0100'0000'0000'0001};

std::int64_t as_long(std::uint64_t value) { return static_cast<std::int64_t>(value); }

}  // namespace

model_leader::model_leader(std::uint64_t seed) : random_(seed) {
  tree_.add_built_in_nodes();
  open_session(model_session);
  create(model_session, 1, "/r", "");
}

void model_leader::accept() {
  input_.clear();
  output.clear();
  forwards_ = false;
  acks_ = 0;
}

void model_leader::send(std::int32_t type, zxid at, std::string_view data) {
  zk::jute_writer out{output};
  out.int32(type);
  out.int64(as_long(at.value));
  out.buffer(data);
  out.int32(-1);
}

void model_leader::ping() {
  if (forwards_) send(5, last_);
}

// -------------------------------------------------------------------- writes

void model_leader::commit(session_id session, std::int32_t xid, std::int32_t type,
                          const std::string& body) {
  last_ = last_.epoch() == epoch_ ? last_.next() : zxid::of(epoch_, 1);
  std::string bytes{zk::fixed_bytes<32>{session.value, xid, last_.value,
                                        1'600'000'000'000 + as_long(log_.size()), type}
                        .view()};
  bytes += body;
  zk_data::apply_transaction(bytes, tree_);
  digests[last_] = zk_data::zookeeper_digest(nodes(), zk_data::path_encoding::utf8);
  if (has_digests && type != -1) bytes += zk::fixed_bytes<12>{2, digests[last_]}.view();
  log_[last_] = bytes;
  if (std::exchange(corrupts_next, false)) bytes[27] ^= 1;
  if (forwards_) send(8, last_, bytes);
}

void model_leader::refuse(session_id session, std::int32_t xid, error_code error) {
  commit(session, xid, -1,
         std::string{zk::fixed_bytes<4>{static_cast<std::int32_t>(error)}.view()});
}

void model_leader::open_session(session_id session, std::int32_t xid) {
  commit(session, xid, -10, std::string{zk::fixed_bytes<4>{6000}.view()});
}

void model_leader::close_session(session_id session, std::int32_t xid) {
  std::vector<std::string> paths;
  zk_data::node_walk walk{nodes()};
  while (const auto* const node = walk.next())
    if (node->owner() == session) paths.emplace_back(walk.path());
  std::string body;
  zk::jute_writer out{body};
  out.int32(static_cast<std::int32_t>(paths.size()));
  for (const auto& path : paths)
    out.buffer(path);
  commit(session, xid, -11, body);
}

acl model_leader::random_acl() {
  return {{permission_all, {"world", "anyone"}},
          {permission_read, {"sasl", std::to_string(random_.below(1000))}}};
}

void model_leader::create(session_id session, std::int32_t xid, const std::string& path,
                          std::string_view data, bool is_ephemeral) {
  const auto* const parent = nodes().find(parent_path(path));
  if (!tree_.sessions().contains(session)) return refuse(session, xid, error_code::session_expired);
  if (parent == nullptr || parent->owner()) return refuse(session, xid, error_code::no_node);
  if (nodes().find(path) != nullptr) return refuse(session, xid, error_code::node_exists);
  std::string body;
  zk::jute_writer out{body};
  out.buffer(path);
  out.buffer(data);
  out.acl(random_acl());
  out.boolean(is_ephemeral);
  out.int32(nodes().children_created(*parent) + 1);
  commit(session, xid, 1, body);
}

void model_leader::write_randomly() {
  std::string path = "/r";
  for (auto depth = 1 + random_.below(3); depth > 0; --depth)
    path += random_.chance(1, 2) ? "/a" : "/\xc3\xa9";
  const session_id session{model_session.value + 1 + random_.below(2)};
  if (!tree_.sessions().contains(session)) return open_session(session);
  if (random_.chance(1, 12)) return close_session(session, 0);
  const auto* const node = nodes().find(path);
  if (node == nullptr) return create(session, 1, path, "new", random_.chance(1, 4));
  std::string body;
  zk::jute_writer out{body};
  out.buffer(path);
  if (nodes().num_children(*node) == 0 && random_.chance(1, 2)) return commit(session, 1, 2, body);
  const bool sets_acl = random_.chance(1, 2);
  sets_acl ? out.acl(random_acl()) : out.buffer(std::string(random_.below(200), 'x'));
  out.int32((sets_acl ? node->aversion : node->version) + 1);
  commit(session, 1, sets_acl ? 7 : 5, body);
}

// ---------------------------------------------------------------------- link

void model_leader::receive(std::string_view bytes) {
  for (input_ += bytes;;) {
    zk::jute_reader in{input_};
    const auto type = in.int32();
    const zxid at{in.uint64()};
    const auto body = in.buffer().value_or("");
    for (auto strings = 2 * in.count(8); strings > 0; --strings)
      in.buffer();
    if (!in.ok()) return;
    handle(type, at, zk::jute_reader{body});
    input_.erase(0, input_.size() - in.remaining());
  }
}

void model_leader::handle(std::int32_t type, zxid at, zk::jute_reader body) {
  if (type == 16) return send(17, zxid::of(epoch_, 0), zk::fixed_bytes<4>{0x10000}.view());
  if (type == 18) return synchronize(at);
  if (type == 3) {
    TROUPE_CHECK(at.counter() == 0, "an observer acknowledges no proposal");
    if (++acks_ == 1 && is_established) send(12, {});
    return;
  }
  TROUPE_CHECK(acks_ > 0, "a leader drops a learner that sends anything before its ACK");
  if (type == 1) return handle_request(body);
  while (body.remaining() > 0) {
    const session_id session{body.uint64()};
    heartbeats[session] = body.int32();
    if (type != 6) continue;
    std::string answer{zk::fixed_bytes<8>{session.value}.view()};
    send(6, {}, answer + (tree_.sessions().contains(session) ? '\1' : '\0'));
  }
}

void model_leader::handle_request(zk::jute_reader body) {
  const session_id session{body.uint64()};
  const auto xid = body.int32();
  const auto type = body.int32();
  if (type == 9) return send(7, {});
  if (type == -10) return open_session(session, xid);
  if (type == -11) return close_session(session, xid);
  TROUPE_CHECK(type == 1, "the model gets only creations");
  const auto path = body.string();
  create(session, xid, path, body.string_or_empty());
}

void model_leader::synchronize(zxid observer_at) {
  forwards_ = true;
  if (has_log && log_.contains(observer_at)) {
    send(truncates ? 14 : 13, last_);
    for (auto next = log_.upper_bound(observer_at); next != log_.end(); ++next) {
      send(2, next->first, next->second);
      send(4, next->first);
    }
  } else {
    ++snapshots;
    send(15, last_);
    auto snapshot = std::exchange(output, {});
    zk::jute_writer out{snapshot};
    out.int32(static_cast<std::int32_t>(tree_.sessions().size()));
    for (const auto& [session, timeout] : tree_.sessions())
      out.raw(zk::fixed_bytes<12>{session.value, timeout}.view());
    out.int32(static_cast<std::int32_t>(tree_.acls().size()));
    for (std::size_t key = 0; key < tree_.acls().size(); ++key) {
      out.int64(as_long(key));
      out.acl(tree_.acls()[key]);
    }
    serialize(out, "");
    out.buffer("/");
    out.buffer("BenWasHere");
    output = snapshot + output;
  }
  ping();
  send(10, zxid::of(epoch_, 0), configuration);
}

void model_leader::serialize(zk::jute_writer& out, const std::string& path) {
  while (is_busy && random_.chance(2, 3))
    write_randomly();
  const auto* const node = nodes().find(path.empty() ? "/" : path);
  if (node == nullptr) return;
  out.buffer(path);
  out.buffer(nodes().data(*node));
  out.raw(zk::fixed_bytes<68>{std::uint64_t{node->acl}, node->czxid.value, node->mzxid.value,
                              node->ctime_ms, node->mtime_ms, node->version,
                              nodes().children_created(*node), node->aversion,
                              zk_data::stored_owner(*node), nodes().pzxid(*node).value}
              .view());
  std::vector<std::string> children;
  for (const auto* child = nodes().first_child(*node); child != nullptr;
       child = nodes().next_sibling(*child))
    children.push_back(path + "/" + std::string{child->name()});
  for (const auto& child : children)
    serialize(out, child);
}

}  // namespace troupe::test
