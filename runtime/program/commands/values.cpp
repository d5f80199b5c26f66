#include <troupe/commands/values.hpp>

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <ostream>
#include <string_view>
#include <utility>

#include <kj/io.h>

#include <troupe/base/text.hpp>
#include <troupe/commands/session.hpp>

#include "runtime/program/commands/invocation.hpp"
#include "runtime/program/commands/line_splitter.hpp"

namespace troupe::cli {
namespace {

/// More than any recipe takes in one znode, so that the server names its own limit.
constexpr std::size_t max_value_bytes = std::size_t{2} << 20U;

/// With its ids and options, a batch fits the smallest `max_message_bytes` of a native port.
constexpr std::size_t max_batch_lines = 50;
constexpr std::size_t max_batch_bytes = std::size_t{24} << 10U;

/// A file or stdin.
class value_input {
public:
  value_input(const value_source& source, std::ostream& err) : path_(source.file.value_or("-")) {
    if (!is_stdin()) {
      const int descriptor = ::open(path_.c_str(), O_RDONLY | O_CLOEXEC);
      if (descriptor < 0) throw_read_error();
      file_ = kj::AutoCloseFd{descriptor};
    } else if (this_invocation().is_shell) {
      throw usage_error{"the shell reads its commands from stdin; give the data as an argument"};
    } else if (source.file && this_invocation().has_stdin_ended) {
      throw usage_error{"stdin has only one value; name a file for the others"};
    } else if (::isatty(STDIN_FILENO) != 0) {
      err << "troupe: reading the data from the terminal; end it with Ctrl-D\n";
    }
  }

  [[nodiscard]] bool is_stdin() const { return path_ == "-"; }
  [[nodiscard]] std::string name() const { return is_stdin() ? "stdin" : path_; }

  /// Returns the bytes that have arrived, and waits only if there are none. An empty result is the
  /// end of the input. The result is valid until the next call.
  std::string_view read_chunk() {
    if (is_stdin() && this_invocation().has_stdin_ended) return {};
    for (;;) {
      const auto count =
          ::read(is_stdin() ? STDIN_FILENO : file_.get(), buffer_.data(), buffer_.size());
      if (count == 0 && is_stdin()) this_invocation().has_stdin_ended = true;
      if (count >= 0) return {buffer_.data(), static_cast<std::size_t>(count)};
      if (errno != EINTR) throw_read_error();
    }
  }

private:
  [[noreturn]] void throw_read_error() const {
    const std::string reason = std::strerror(errno);
    throw usage_error{name() + " cannot be read",
                      reason + (is_stdin() ? "; check what is redirected to it"
                                           : "; check the path after --file")};
  }

  const std::string path_;
  kj::AutoCloseFd file_;
  std::array<char, std::size_t{64} << 10U> buffer_{};
};

void check_value_size(std::size_t bytes, const std::string& subject) {
  if (bytes > max_value_bytes)
    throw usage_error{
        subject + " has more than 2 MiB; store large data elsewhere, and send a reference to it"};
}

/// Sends the lines of one input in order, and knows how far it got.
class line_sender {
public:
  line_sender(std::string input_name, const batch_sender& send)
      : input_name_(std::move(input_name)), send_(send) {}

  void send(std::span<const input_message> lines) {
    while (!lines.empty()) {
      check(lines.front());  // An oversized line is always the first of its batch.
      const auto count = batch_size(lines);
      send_batch(lines.first(count));
      lines = lines.subspan(count);
    }
  }

  [[nodiscard]] std::size_t sent() const { return sent_; }

  void report_stop(std::ostream& err) const {
    if (sent_ > 0)
      err << "troupe: stopped at line " << sent_ + 1 << "; the lines before it were sent\n";
    if (in_doubt_ > 1)
      err << "troupe: lines " << sent_ + 1 << " to " << sent_ + in_doubt_
          << " were sent together; either all of them were stored, or none\n";
  }

private:
  void check(const input_message& line) const {
    check_value_size(line.data.size(), "a line of " + input_name_);
    // Lines may be binary, so only its byte order mark shows that the input is UTF-16.
    if (line.line == 1 && (line.data.starts_with("\xFF\xFE") || line.data.starts_with("\xFE\xFF")))
      throw usage_error{formatted("{}:1: {}", input_name_, encoding_error::message)};
  }

  [[nodiscard]] std::size_t batch_size(std::span<const input_message> lines) const {
    std::size_t count = 1;
    for (auto bytes = lines.front().data.size(); count < std::min(lines.size(), max_batch_lines);
         ++count) {
      bytes += lines[count].data.size();
      if (bytes > max_batch_bytes) break;
    }
    return count;
  }

  void send_batch(std::span<const input_message> batch) {
    if (try_batch(batch)) return;
    for (const auto& line : batch) {
      send_({&line, 1});
      ++sent_;
    }
  }

  /// Returns false if nothing was stored, but some of the lines may be accepted on their own.
  bool try_batch(std::span<const input_message> batch) {
    if (batch.size() == 1) return false;
    in_doubt_ = batch.size();
    try {
      send_(batch);
    } catch (const recipe_refusal& refusal) {
      if (may_have_taken_effect(refusal.error)) throw;
      in_doubt_ = 0;
      return false;
    }
    sent_ += std::exchange(in_doubt_, 0);
    return true;
  }

  static bool may_have_taken_effect(error_code error) {
    return error != error_code::bad_arguments && error != error_code::limit_exceeded &&
           error != error_code::quota_exceeded && error != error_code::no_auth;
  }

  const std::string input_name_;
  const batch_sender& send_;
  std::size_t sent_ = 0;
  std::size_t in_doubt_ = 0;  ///< The lines after `sent_` that are in a call without an answer.
};

}  // namespace

void add_value(command_spec& command, const std::string& name, value_source& source,
               const std::string& help) {
  command.add_option(name, source.argument, help);
  command
      .add_option("--file", source.file, formatted("Read {} from this file, or - for stdin", name))
      ->type_name("FILE")
      ->local_path();
}

void add_messages(command_spec& command, const std::string& name, value_source& source,
                  const std::string& help) {
  add_value(command, name, source, help);
  command.add_flag("--lines", source.has_lines, "Send a message for each line of --file or stdin");
}

std::string read_value(const value_source& source, std::ostream& err) {
  if (source.argument) {
    if (source.file) throw usage_error{"give the value as an argument or with --file, not both"};
    if (*source.argument == "-")
      throw usage_error{"- is ambiguous as a value; use --file - to read stdin, also for the "
                        "character itself"};
    return *source.argument;
  }
  value_input input{source, err};
  std::string bytes;
  for (auto chunk = input.read_chunk(); !chunk.empty(); chunk = input.read_chunk())
    check_value_size((bytes += chunk).size(), input.name());
  // An empty input usually means that its writer has failed.
  if (bytes.empty())
    throw usage_error{formatted("{} is empty; check the command that writes to it, or pass '' for "
                                "an empty value",
                                input.name())};
  return bytes;
}

std::string read_optional_value(const value_source& source, std::ostream& err) {
  return source.is_given() ? read_value(source, err) : "";
}

void send_batches(const value_source& source, std::ostream& err, const batch_sender& send) {
  if (!source.has_lines) {
    const input_message value{read_value(source, err), 0};
    return send({&value, 1});
  }
  if (source.argument)
    throw usage_error{"--lines reads stdin or a file; write --file before the file's name"};
  value_input input{source, err};
  line_splitter lines;
  line_sender sender{input.name(), send};
  try {
    for (auto chunk = input.read_chunk(); !chunk.empty(); chunk = input.read_chunk()) {
      sender.send(lines.feed(chunk));
      check_value_size(lines.partial_bytes(), "a line of " + input.name());
    }
    sender.send(lines.finish());
  } catch (...) {
    sender.report_stop(err);
    throw;
  }
  if (sender.sent() == 0)
    err << "troupe: warning: " << input.name() << " is empty, so nothing was sent\n";
}

std::string id_of_line(const std::string& id, std::size_t line) {
  return id.empty() || line == 0 ? id : id + "-" + std::to_string(line);
}

}  // namespace troupe::cli
