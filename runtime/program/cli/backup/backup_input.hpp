/// The backup that a command reads: a file, or the standard input.
#pragma once

#include <optional>
#include <string>

#include <troupe/base/result.hpp>

#include "runtime/server/offline/pending_file.hpp"

namespace troupe::cli::backup {

/// A backup is read more than once, so the standard input goes into a temporary file without a
/// name.
class backup_input {
public:
  /// Reads all of the standard input if `file` is `-`.
  /// @throws std::runtime_error if that input is a terminal or empty, or cannot be stored.
  explicit backup_input(const std::string& file);

  /// A path under which this process can open the backup.
  [[nodiscard]] const std::string& path() const { return path_; }

  /// Returns `outcome`, with an error that names the standard input instead of the temporary file.
  template <class T>
  [[nodiscard]] result<T> named(result<T> outcome) const {
    if (outcome) return outcome;
    return with_name(outcome.error());
  }

private:
  void store_standard_input();
  [[nodiscard]] failure with_name(failure error) const;

  std::optional<offline::pending_file> stored_;
  std::string path_;
};

}  // namespace troupe::cli::backup
