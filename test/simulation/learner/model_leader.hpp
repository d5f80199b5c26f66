/// A ZooKeeper leader without I/O, for faults that a real one cannot have on demand.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/base/prng.hpp>

#include "actors/gateway/zookeeper/codec/jute.hpp"
#include "actors/learner/readers/data_tree.hpp"

namespace troupe::test {

/// Serves one observer at a time. It computes each digest from the whole tree, and writes while it
/// serialises a snapshot. Of a client's writes it knows only creations.
class model_leader {
public:
  explicit model_leader(std::uint64_t seed);

  /// A new connection replaces the old one.
  void accept();
  void receive(std::string_view bytes);
  void ping();
  /// Another client writes below `/r`, or opens or closes a session.
  void write_randomly();
  void open_session(session_id session, std::int32_t xid = 1);
  void create(session_id session, std::int32_t xid, const std::string& path, std::string_view data,
              bool is_ephemeral = false);
  /// The caller ends the connection.
  void elect_again() { epoch_ += 1; }

  [[nodiscard]] const troupe::tree::node_store& nodes() const { return tree_.nodes(); }
  [[nodiscard]] const zk_data::data_tree& data() const { return tree_; }
  [[nodiscard]] zxid last() const { return last_; }

  std::string output;  ///< The caller removes what it has sent.
  std::string configuration = "server.1=zk:2888:3888:participant;0.0.0.0:2181\nversion=0";
  bool has_digests = true;
  bool has_log = true;         ///< Without it, every observer gets a snapshot.
  bool is_busy = true;         ///< It writes during a snapshot.
  bool is_established = true;  ///< Otherwise, it sends no UPTODATE.
  bool truncates = false;
  bool corrupts_next = false;  ///< The observer gets the next transaction with another time.
  unsigned snapshots = 0;
  std::map<zxid, std::uint64_t> digests;
  std::map<session_id, std::int32_t> heartbeats;  ///< With the timeout that each has named.

private:
  void commit(session_id session, std::int32_t xid, std::int32_t type, const std::string& body);
  void refuse(session_id session, std::int32_t xid, error_code error);
  void close_session(session_id session, std::int32_t xid);
  void send(std::int32_t type, zxid at, std::string_view data = {});
  void handle(std::int32_t type, zxid at, zk::jute_reader body);
  void handle_request(zk::jute_reader body);
  void synchronize(zxid observer_at);
  void serialize(zk::jute_writer& out, const std::string& path);
  acl random_acl();

  prng random_;
  zk_data::data_tree tree_;
  std::uint32_t epoch_ = 1;
  zxid last_;
  std::map<zxid, std::string> log_;
  std::string input_;
  bool forwards_ = false;
  unsigned acks_ = 0;
};

}  // namespace troupe::test
