/// Records of one kind, as a decision sees and changes them.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/base/decision.hpp>

#include "codec/record_codec.hpp"
#include "codec/unknown_fields.hpp"
#include "decisions/nodes/aside.hpp"

namespace scheduler {

/// Throws `decision_refused` if a change of the tree that must succeed did not.
inline void must(troupe::error_code error, std::string_view what, std::string_view path) {
  if (error == troupe::error_code::ok) return;
  throw troupe::decision_refused(
      error, "the scheduler cannot " + std::string{what} + " " + std::string{path} + ": " +
                 std::string{to_string(error)} +
                 "; check the quotas and size limits, and that no client has changed this path");
}

/// A persistent node that anybody may use; mounts guard themselves otherwise.
inline void create_node(troupe::decision_tree& tree, const std::string& path, troupe::blob data) {
  troupe::create_op op;
  op.path = path;
  op.data = std::move(data);
  op.acl = {{troupe::permission_all, {"world", "anyone"}}};
  must(tree.create(std::move(op), {}).error, "create", path);
}

/// The transactions that have created a record and have last written it.
struct record_zxids {
  troupe::zxid created, written;
};

/// Reads each record once and writes it at most once, at the end. Pointers stay valid as long as
/// the table.
template <class Record>
class table {
public:
  /// Null if there is no such node. One whose bytes are not ours refuses the decision
  /// (`refuse_unreadable`).
  Record* find(troupe::decision_tree& tree, const std::string& path) {
    const auto [where, is_new] = slots_.try_emplace(path);
    auto& one = where->second;
    if (!is_new) return one.record ? &*one.record : nullptr;
    const auto facts = tree.node(path);
    if (!facts) return nullptr;
    one.was = facts->data;
    one.zxids = {facts->stat.czxid, facts->stat.mzxid};
    if (!decode(one.was.view(), one.record.emplace())) {
      refuse_unreadable(path);
    }
    return &*one.record;
  }

  /// `find` or `add` must have returned the record.
  [[nodiscard]] record_zxids zxids(const troupe::tree_view& tree, const std::string& path) const {
    const auto& found = slots_.at(path);
    return found.is_new ? record_zxids{tree.next_zxid(), tree.next_zxid()} : found.zxids;
  }

  /// One that does not exist yet.
  Record& add(const std::string& path, Record record) {
    auto& one = slots_[path];
    one.is_new = true;
    return one.record.emplace(std::move(record));
  }

  /// Forgets a record whose node is removed by other means.
  void forget(const std::string& path) { slots_[path].record.reset(); }

  /// Writes what has changed; parents before children.
  void commit(troupe::decision_tree& tree) {
    for (auto& [path, one] : slots_) {
      if (!one.record) continue;
      const auto bytes = one.is_new ? encode(*one.record) : encode_update(*one.record, one.was);
      if (one.is_new) {
        create_node(tree, path, bytes);
        one.zxids = {tree.next_zxid(), tree.next_zxid()};
      } else if (!(bytes == one.was)) {
        must(tree.set_data(path, bytes, troupe::any_version), "write", path);
        one.zxids.written = tree.next_zxid();
      }
      one.is_new = false;
      one.was = bytes;
    }
  }

private:
  struct slot {
    std::optional<Record> record;
    troupe::blob was;
    record_zxids zxids;
    bool is_new = false;
  };
  std::map<std::string, slot> slots_;
};

}  // namespace scheduler
