/// Hides the values of an attempt's secrets in its output.
#pragma once

#include <cstddef>
#include <deque>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/runs/job.hpp"

namespace scheduler::worker {

struct masked_text {
  std::string text;
  bool is_masked = false;
};

/// Returns the values to hide: each secret as it is, without the white space around it, and with
/// single spaces between its words, as `echo $SECRET` prints it; and each of its lines that is not
/// trivial (docs/reference/workers.md). None is empty.
[[nodiscard]] std::set<std::string> printed_forms(const variables& secrets);

/// Masks one stream. A byte is hidden if it is part of any occurrence of any value, and each run of
/// hidden bytes becomes `***`. The output does not depend on how the stream is split into chunks,
/// and the time is linear in its length.
class secret_masker {
public:
  explicit secret_masker(const variables& secrets);

  /// Returns the output so far. It holds back a tail that may be the start of a value.
  [[nodiscard]] std::string add(std::string_view bytes);
  /// Ends the stream, and returns the output for that tail.
  [[nodiscard]] std::string finish() { return emit(pending_.size()); }
  [[nodiscard]] bool has_masked() const { return has_masked_; }

private:
  /// The Knuth-Morris-Pratt automaton of one value.
  struct matcher {
    std::string value;
    /// `border[n]` is the length of the longest proper prefix of value[0, n) that also ends it.
    std::vector<std::size_t> border;
    std::size_t matched = 0;  ///< The stream ends with this many bytes of `value`.

    void advance(char byte);
  };
  /// Offsets in the stream.
  struct range {
    std::size_t begin = 0, end = 0;
  };

  /// Takes the byte that ends at the offset `end`.
  void advance(char byte, std::size_t end);
  void hide(range occurrence);
  /// Removes `count` bytes from `pending_`, and returns their output.
  std::string emit(std::size_t count);

  std::vector<matcher> matchers_;  ///< Sorted by value. A key has one for each of its lines.
  std::string first_bytes_;        ///< Of the values, in the same order.
  /// The indexes of the matchers whose `matched` is not zero.
  std::vector<std::size_t> active_;
  bool has_masked_ = false;
  std::string pending_;
  std::size_t offset_ = 0;       ///< The offset of `pending_` in the stream.
  std::deque<range> hidden_;     ///< Sorted and disjoint; each ends after `offset_`.
  bool ends_with_mask_ = false;  ///< The byte before `offset_` was hidden.
};

/// Masks a complete text.
[[nodiscard]] masked_text masked(std::string_view text, const variables& secrets);

}  // namespace scheduler::worker
