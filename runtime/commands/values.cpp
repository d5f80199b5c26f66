#include <troupe/commands/values.hpp>

#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>
#include <ostream>

#include "runtime/commands/invocation.hpp"

namespace troupe::cli {
namespace {

/// More than any recipe takes in one znode, so that the server names its own limit.
constexpr std::size_t max_value_bytes = std::size_t{2} << 20U;

/// A file or stdin. It uses stdio, because std::cin reports a read error as the end of the input.
class value_input {
public:
  value_input(const value_source& source, std::ostream& err) : path_(source.file.value_or("-")) {
    if (!is_stdin()) {
      file_.reset(std::fopen(path_.c_str(), "rbe"));
      if (!file_) throw_read_error();
    } else if (this_invocation().is_shell) {
      throw usage_error{"the shell reads its commands from stdin; give the data as an argument"};
    } else if (source.file && std::feof(stdin) != 0) {
      throw usage_error{"stdin has only one value; name a file for the others"};
    } else if (::isatty(STDIN_FILENO) != 0) {
      err << "troupe: reading the data from the terminal; end it with Ctrl-D\n";
    }
  }

  [[nodiscard]] bool is_stdin() const { return path_ == "-"; }
  [[nodiscard]] std::string name() const { return is_stdin() ? "stdin" : path_; }

  /// Reads up to the byte `delimiter`, which may be EOF. Returns nothing at the end of the input.
  std::optional<std::string> read_until(int delimiter) {
    auto* const stream = is_stdin() ? stdin : file_.get();
    std::string bytes;
    for (int byte = std::getc(stream); byte != EOF; byte = std::getc(stream)) {
      if (byte == delimiter) return bytes;
      if (bytes.size() == max_value_bytes)
        throw usage_error{(delimiter == EOF ? "" : "a line of ") + name() +
                          " has more than 2 MiB; store large data elsewhere, and send a reference "
                          "to it"};
      bytes += static_cast<char>(byte);
    }
    if (std::ferror(stream) != 0) throw_read_error();
    if (bytes.empty()) return std::nullopt;
    return bytes;
  }

private:
  [[noreturn]] void throw_read_error() const {
    const std::string reason = std::strerror(errno);
    throw usage_error{name() + " cannot be read",
                      reason + (is_stdin() ? "; check what is redirected to it"
                                           : "; check the path after --file")};
  }

  const std::string path_;
  std::unique_ptr<std::FILE, int (*)(std::FILE*)> file_{nullptr, std::fclose};
};

}  // namespace

void add_value(command_spec& command, const std::string& name, value_source& source,
               const std::string& help) {
  command.add_option(name, source.argument, help);
  command.add_option("--file", source.file, "Read " + name + " from this file, or - for stdin")
      ->type_name("FILE");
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
      err << "troupe: warning: the value is the character \"-\"; to read stdin, use --file -\n";
    return *source.argument;
  }
  value_input input{source, err};
  auto bytes = input.read_until(EOF).value_or("");
  if (bytes.empty() && input.is_stdin())
    err << "troupe: warning: stdin is empty, so the value is empty; if you mean that, pass ''\n";
  return bytes;
}

std::string read_optional_value(const value_source& source, std::ostream& err) {
  return source.is_given() ? read_value(source, err) : "";
}

void send_messages(const value_source& source, std::ostream& err, const message_sender& send) {
  if (!source.has_lines) return send(read_value(source, err), 0);
  if (source.argument)
    throw usage_error{"--lines reads stdin or a file; write --file before the file's name"};
  value_input input{source, err};
  std::size_t sent = 0;
  try {
    for (; const auto line = input.read_until('\n'); ++sent)
      send(*line, sent + 1);
  } catch (...) {
    if (sent > 0)
      err << "troupe: stopped at line " << sent + 1 << "; the lines before it were sent\n";
    throw;
  }
  if (sent == 0) err << "troupe: warning: " << input.name() << " is empty, so nothing was sent\n";
}

std::string id_of_line(const std::string& id, std::size_t line) {
  return id.empty() || line == 0 ? id : id + "-" + std::to_string(line);
}

}  // namespace troupe::cli
