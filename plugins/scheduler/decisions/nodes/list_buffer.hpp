/// Lets an entry of a chunked list come and go within one decision without a write.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/decision.hpp>

namespace scheduler {

/// Has the operations of chunked_list.hpp, with the same paths and the same order. Between `open`
/// and `flush`, new entries stay in memory. Their stored ancestors remain meanwhile, even if empty.
class list_buffer {
public:
  explicit list_buffer(troupe::decision_tree& tree) : tree_(tree) {}

  /// The decision must call `flush` before it ends.
  void open() noexcept { is_open_ = true; }
  /// Writes the remaining entries. Later ones are written at once.
  void flush();

  std::string append(const std::string& list, std::string_view name);
  void remove(const std::string& path, std::string_view stop);
  std::vector<std::string> first_of(const std::string& list, std::size_t limit,
                                    std::size_t& accesses);
  /// Returns the names of the lists that are children of `parent`, in order.
  std::vector<std::string> lists_in(const std::string& parent);
  /// Counts the unwritten entries below a path.
  [[nodiscard]] std::size_t unwritten_below(std::string_view path) const;
  /// Returns 0, 1 and so on, for names that keep the order of one decision's entries.
  std::uint64_t next_number() noexcept { return numbers_++; }

private:
  /// The unwritten entries of one list, which all belong to its last chunk.
  struct tail {
    std::string chunk;                              ///< Its path.
    std::size_t room = 0;                           ///< The chunk can take at least so many more.
    std::set<std::string, std::less<>> names = {};  ///< Never empty.
  };

  void write(const std::string& list, const tail& entries);

  troupe::decision_tree& tree_;
  bool is_open_ = false;
  std::uint64_t numbers_ = 0;
  std::map<std::string, tail, std::less<>> tails_;  ///< By the list's path. Empty unless open.
};

}  // namespace scheduler
