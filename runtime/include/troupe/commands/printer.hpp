/// The output of commands: text for people, or with `--json` one JSON object per line.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/operation.hpp>
#include <troupe/commands/session.hpp>

namespace troupe::cli {

/// A command prints through this interface, and so supports `--json` without code of its own.
/// Each `name` is the key of the value in the JSON object.
class printer {
public:
  virtual ~printer() = default;

  virtual void text(const std::string& name, const std::string& value) = 0;
  virtual void number(const std::string& name, std::int64_t value) = 0;
  virtual void pairs(const std::vector<std::pair<std::string, std::string>>& facts) = 0;
  /// Prints a table. Each row of `all` has one cell per column.
  virtual void lines(const std::string& name, const std::vector<std::string>& columns,
                     const std::vector<std::vector<std::string>>& all) = 0;
  /// Prints a document that the command has rendered both as JSON and as YAML.
  virtual void document(const std::string& name, const std::string& json,
                        const std::string& yaml) = 0;
  /// Prints one of two renderings unchanged, and flushes the output.
  /// @param json one JSON object without a line break, or empty to print nothing.
  /// @param text complete lines. Pass other users' data through `harmless` first.
  virtual void record(const std::string& json, const std::string& text) = 0;
  /// Reports the success of a command that has no other output.
  virtual void done() = 0;
  /// Whether a write has failed. A command that prints a stream should then stop.
  [[nodiscard]] virtual bool failed() const = 0;

  // Znodes and their changes.
  virtual void node(const std::string& path, const blob& data, const stat* facts) = 0;
  virtual void facts(const std::string& path, const stat& facts) = 0;
  virtual void names(const std::string& path, const std::vector<std::string>& names,
                     const stat* facts) = 0;
  /// Prints one path of a recursive listing; `level` is its depth below the listing's root.
  virtual void descendant(const std::string& path, std::size_t level) = 0;
  virtual void access(const std::string& path, const acl& entries, const stat* facts) = 0;
  virtual void created(const std::string& path) = 0;
  virtual void change(const change_seen& seen) = 0;
  virtual void told(const change_told& change) = 0;
};

/// Replaces control characters with `\xNN`, so that the text cannot forge lines or control a
/// terminal.
std::string harmless(std::string_view text);

using table_rows = std::vector<std::vector<std::string>>;

/// Returns one line for each row, with aligned columns that are two spaces apart. Each cell passes
/// through `harmless`. Without `columns`, the table has no header.
[[nodiscard]] std::string aligned_table(const std::vector<std::string>& columns,
                                        const table_rows& rows);

/// Returns the bytes in base64 if they are not valid UTF-8. JSON output puts such data under the
/// key `NAME_base64` instead of `NAME`.
std::optional<std::string> base64_if_binary(std::string_view bytes);

}  // namespace troupe::cli
