#include "client/commands/background_log.hpp"

#include <ostream>

namespace troupe::cli {
namespace {

constexpr std::size_t max_worker_backlog_bytes = 2 << 20;

void print_log_entry(std::string_view entry, printer& show, std::ostream& err) {
  const auto json = entry.substr(0, entry.find('\0'));
  const auto text = entry.substr(json.size() + 1);
  if (json.empty())
    err << text;
  else
    show.record(std::string{json}, std::string{text});
}

void warn_of_dropped_entries(std::uint64_t dropped, std::ostream& err) {
  err << "troupe: warning: " << dropped
      << (dropped == 1 ? " line of this log was" : " lines of this log were")
      << " dropped, because its reader is too slow; redirect the output to a file\n";
}

}  // namespace

background_log::background_log(printer& show, std::ostream& err)
    : writer_(std::make_shared<line_writer>(
          [&show, &err](std::string_view entry) { print_log_entry(entry, show, err); },
          max_worker_backlog_bytes,
          [&err](std::uint64_t dropped) { warn_of_dropped_entries(dropped, err); })) {}

background_log::~background_log() {
  while (!writer_->wait_until_written(std::chrono::hours{1})) {
  }
}

}  // namespace troupe::cli
