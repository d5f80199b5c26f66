/// Prints the difference that `troupe undo` has found.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include <troupe/commands/printer.hpp>

#include "runtime/offline/undo/planner.hpp"

namespace troupe::cli::undo {

struct plan_report {
  std::string path;
  zxid point;
  std::optional<wall_time> point_time;
  const offline::undo::plan& plan;
  std::size_t limit = 0;  ///< The paths to list for each action, and for the skipped ones.

  /// Prints the difference as text. JSON has it in the one object of `print_outcome`.
  void print_difference(printer& show) const;
  void print_outcome(printer& show, bool applied) const;
  /// The command that applies this plan, or the rest of it.
  [[nodiscard]] std::string apply_command() const;
};

}  // namespace troupe::cli::undo
