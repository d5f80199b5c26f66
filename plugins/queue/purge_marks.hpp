/// The cut-offs of a queue's purges, while their clean-up runs.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include <troupe/sdk/txn.hpp>

#include "message.hpp"

namespace queues {

/// Valid for one transaction. A message is purged if its znode is older than the cut-off of its
/// state. A purged message never changes its state, because its next znode would be new.
///
/// The znode exists while a state has a cut-off. Messages in flight never have one.
class purge_marks {
public:
  /// A missing or corrupt znode has no cut-offs.
  purge_marks(sdk::txn& txn, sdk::znode node);

  [[nodiscard]] const sdk::znode& node() const noexcept { return node_; }
  [[nodiscard]] bool is_active() const noexcept;
  /// A zxid, or zero.
  [[nodiscard]] std::uint64_t cutoff(state of) const { return mark_of(of).cutoff; }
  [[nodiscard]] bool covers(state of, const troupe::stat& znode) const {
    return znode.czxid.value < cutoff(of);
  }
  /// The purged messages that still have a znode. The number is too high if ZooKeeper clients have
  /// consumed some.
  [[nodiscard]] std::size_t remaining(state of) const { return mark_of(of).remaining; }
  [[nodiscard]] std::size_t remaining() const noexcept;

  void begin(state of, std::uint64_t cutoff, std::size_t messages);
  void note_deleted(state of);
  /// The znodes before `cleaned` are gone. The cut-off of a later purge stays.
  void end(state of, std::uint64_t cleaned);
  /// Call this after the three functions above.
  void save(sdk::txn& txn);

private:
  struct mark {
    std::uint64_t cutoff = 0, remaining = 0;
  };

  [[nodiscard]] const mark& mark_of(state of) const {
    return marks_.at(static_cast<std::size_t>(of));
  }
  mark& change(state of);

  sdk::znode node_;
  std::array<mark, 5> marks_{};  ///< By state.
  bool is_changed_ = false;
};

}  // namespace queues
