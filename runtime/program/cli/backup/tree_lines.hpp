/// Parses a subtree in JSON lines: one znode per line, each after its parent
/// (docs/operate/backup.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <iosfwd>
#include <string>
#include <vector>

#include <troupe/base/operation.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/stat.hpp>

namespace troupe::cli::backup {

/// Enough for the largest znode that a server accepts, with every byte escaped.
inline constexpr std::size_t max_tree_line_bytes = 200 << 20;

struct tree_line {
  create_op znode;
  std::uint32_t children = 0;  ///< The number of lines whose parent this is.
  /// The number that the next sequential child must get at least. If the line does not state it, it
  /// follows from the names of the children.
  std::uint32_t next_sequence = 0;
};

/// Returns the number that the next sequential child of a znode gets.
[[nodiscard]] std::uint32_t next_sequence_of(const stat& parent);

/// Reads at least one znode. The first is the top; every other follows its parent, and no path
/// occurs twice. An error begins with the number of its line.
result<std::vector<tree_line>> parse_tree_lines(std::istream& input);

}  // namespace troupe::cli::backup
