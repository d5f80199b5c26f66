/// Records of one kind, as a decision sees and changes them.
#pragma once

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/base/decision.hpp>
#include <troupe/base/text.hpp>

#include "codec/record_codec.hpp"
#include "codec/unknown_fields.hpp"
#include "decisions/nodes/aside.hpp"

namespace scheduler {

/// Throws `decision_refused` if a change of the tree that must succeed did not.
inline void must(troupe::error_code error, std::string_view what, std::string_view path) {
  if (error == troupe::error_code::ok) return;
  throw troupe::decision_refused(
      error, troupe::formatted("the scheduler cannot {} {}: {}; check the quotas and size limits, "
                               "and that no client has changed this path",
                               what, path, to_string(error)));
}

/// Creates a persistent znode. With an empty `list`, it inherits its parent's ACL.
inline void create_node(troupe::decision_tree& tree, const std::string& path, troupe::blob data,
                        troupe::acl list = {}) {
  troupe::create_op op;
  op.path = path;
  op.data = std::move(data);
  op.acl = std::move(list);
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
  /// The names that make up a record's path.
  using names = std::array<std::string_view, 3>;

  table() = default;
  table(const table&) = delete;
  table& operator=(const table&) = delete;

  /// Null if there is no such node. One whose bytes are not ours refuses the decision
  /// (`refuse_unreadable`). Most lookups repeat the previous one, and then need no path.
  template <class MakePath>
  Record* find(troupe::decision_tree& tree, const names& key, MakePath make_path) {
    if (last_slot_ == nullptr || key[2] != last_key_[2] || key[1] != last_key_[1] ||
        key[0] != last_key_[0]) {
      last_slot_ = &load(tree, make_path());
      std::ranges::copy(key, last_key_.begin());
    }
    return last_slot_->record ? &*last_slot_->record : nullptr;
  }

  /// `find` or `add` must have returned the record.
  [[nodiscard]] record_zxids zxids(const troupe::tree_view& tree, const std::string& path) const {
    const auto& found = slots_.at(path);
    return found.is_new ? record_zxids{tree.next_zxid(), tree.next_zxid()} : found.zxids;
  }

  /// One that does not exist yet. `list` is as for `create_node`.
  Record& add(const std::string& path, Record record, troupe::acl list = {}) {
    auto& one = slots_[path];
    one.is_new = true;
    one.is_embedded = false;
    one.list = std::move(list);
    return one.record.emplace(std::move(record));
  }

  /// Keeps a record that another znode stores. `commit` skips it until `give_znode`.
  Record& embed(const std::string& path, Record record) {
    auto& kept = slots_[path];
    kept.is_embedded = true;
    return kept.record.emplace(std::move(record));
  }
  void give_znode(const std::string& path) {
    auto& kept = slots_.at(path);
    kept.is_embedded = false;
    kept.is_new = true;
  }

  /// Whether `find` would read nothing.
  [[nodiscard]] bool has_read(const std::string& path) const { return slots_.contains(path); }

  /// Forgets a record whose node is removed by other means.
  void forget(const std::string& path) { slots_[path].record.reset(); }

  /// Whether the record has been added, and not committed.
  [[nodiscard]] bool is_unwritten(const std::string& path) const {
    const auto found = slots_.find(path);
    return found != slots_.end() && found->second.is_new;
  }

  /// Writes what has changed; parents before children.
  void commit(troupe::decision_tree& tree) {
    for (auto& [path, one] : slots_)
      write(tree, path, one);
  }

  /// The same for the records at or below a path.
  void commit_subtree(troupe::decision_tree& tree, const std::string& root) {
    if (const auto found = slots_.find(root); found != slots_.end())
      write(tree, root, found->second);
    const auto prefix = root + "/";
    for (auto below = slots_.lower_bound(prefix);
         below != slots_.end() && below->first.starts_with(prefix); ++below)
      write(tree, below->first, below->second);
  }

private:
  struct slot {
    std::optional<Record> record;
    troupe::blob was;
    record_zxids zxids;
    troupe::acl list;  ///< For the znode of a new record.
    bool is_new = false, is_embedded = false;
  };

  slot& load(troupe::decision_tree& tree, std::string wanted) {
    const auto [where, is_new] = slots_.try_emplace(std::move(wanted));
    auto& [path, one] = *where;
    const auto facts = is_new ? tree.node(path) : std::nullopt;
    if (!facts) return one;
    one.was = facts->data;
    one.zxids = {facts->stat.czxid, facts->stat.mzxid};
    if (!decode(one.was.view(), one.record.emplace())) refuse_unreadable(path);
    return one;
  }

  static void write(troupe::decision_tree& tree, const std::string& path, slot& one) {
    if (!one.record || one.is_embedded) return;
    const auto bytes = one.is_new ? encode(*one.record) : encode_update(*one.record, one.was);
    if (one.is_new) {
      create_node(tree, path, bytes, std::move(one.list));
      one.zxids = {tree.next_zxid(), tree.next_zxid()};
    } else if (!(bytes == one.was)) {
      must(tree.set_data(path, bytes, troupe::any_version), "write", path);
      one.zxids.written = tree.next_zxid();
    }
    one.is_new = false;
    one.was = bytes;
  }

  std::map<std::string, slot> slots_;  ///< None is ever erased.
  slot* last_slot_ = nullptr;          ///< The result of the last `find`, for `last_key_`.
  std::array<std::string, 3> last_key_;
};

}  // namespace scheduler
