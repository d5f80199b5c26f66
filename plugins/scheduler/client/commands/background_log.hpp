/// Passes a worker's output through a `line_writer`, so that a reader that stalls cannot delay
/// heartbeats, timeouts or signals.
#pragma once

#include <iosfwd>
#include <memory>
#include <string>

#include <troupe/base/line_writer.hpp>
#include <troupe/commands/printer.hpp>

namespace troupe::cli {

/// Both streams share one backlog, and so keep their order.
class background_log {
public:
  /// No other code may use `show` and `err` while this object exists.
  background_log(printer& show, std::ostream& err);
  /// Waits until the backlog is written.
  ~background_log();
  background_log(const background_log&) = delete;
  background_log& operator=(const background_log&) = delete;

  /// Queues a call of `printer::record`.
  void record(const std::string& json, const std::string& text) {
    writer_->write(json + '\0' + text);
  }
  /// Queues complete lines for stderr.
  void error(const std::string& text) { record({}, text); }

private:
  /// An entry is a record's JSON, a zero byte and its text. Without JSON, it is for stderr.
  const std::shared_ptr<line_writer> writer_;
};

}  // namespace troupe::cli
