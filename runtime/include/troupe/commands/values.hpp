/// A value that a command takes from an argument, a file or stdin.
///
///     add_value(command, "DATA", given.data, "The message (default: read from stdin)");
///     ...
///     auto params = data_field(read_value(given.data, client.at.err), client.at);
#pragma once

#include <cstddef>
#include <functional>
#include <iosfwd>
#include <optional>
#include <span>
#include <string>

#include <troupe/commands/command_spec.hpp>

namespace troupe::cli {

struct value_source {
  std::optional<std::string> argument = std::nullopt;
  std::optional<std::string> file = std::nullopt;  ///< "-" is stdin.
  bool has_lines = false;                          ///< Each line is a value.

  [[nodiscard]] bool is_given() const { return argument || file; }
};

/// Declares the positional argument or the option `name`, and `--file` as its alternative.
void add_value(command_spec& command, const std::string& name, value_source& source,
               const std::string& help);
/// Like `add_value`, and also declares `--lines`.
void add_messages(command_spec& command, const std::string& name, value_source& source,
                  const std::string& help);

/// Returns the argument or the file's exact bytes. Reads stdin if neither is given.
/// @throws usage_error if both are given, the argument is `-`, or the input is empty,
/// unreadable or larger than 2 MiB.
[[nodiscard]] std::string read_value(const value_source& source, std::ostream& err);
/// Like `read_value`, but returns an empty value if none is given.
[[nodiscard]] std::string read_optional_value(const value_source& source, std::ostream& err);

struct input_message {
  std::string data;
  std::size_t line = 0;  ///< 0 without `--lines`.
};
/// Stores all of the messages, or none.
using batch_sender = std::function<void(std::span<const input_message> batch)>;
/// Sends the value. With `--lines`, sends each line without its line feed as soon as it arrives,
/// and names the line at which an exception stops the command. If the input begins with a byte
/// order mark or a CRLF line, the mark and the carriage return at each line's end are dropped too.
/// Lines that have already arrived go together. If a recipe refuses such a batch, its lines are
/// sent singly, up to the one that is refused.
void send_batches(const value_source& source, std::ostream& err, const batch_sender& send);

/// Returns "ID-LINE", so that each line has its own `--dedup-id`. An empty id or line 0 gives `id`.
[[nodiscard]] std::string id_of_line(const std::string& id, std::size_t line);

}  // namespace troupe::cli
