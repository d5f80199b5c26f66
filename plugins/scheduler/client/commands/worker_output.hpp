/// Prints the events of `troupe worker`: progress on stdout, problems on stderr.
#pragma once

#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "client/commands/background_log.hpp"
#include "client/worker/worker.hpp"

namespace troupe::cli {

class worker_output final : public scheduler::worker::worker_log {
public:
  worker_output(const scheduler::worker::worker_settings& settings, background_log& log)
      : settings_(settings), log_(log) {}

  void registered() override;
  void connection_changed(const std::string& message) override;
  void output_dropped(const std::string& reason) override;
  void started(const scheduler::assignment_text& task, const std::string& key) override;
  void ended(const scheduler::assignment_text& task, const std::string& key,
             const scheduler::report_text* outcome) override;
  /// Reports a request of `shutdown_signals`.
  void signalled(const std::string& event, const std::string& explanation);

private:
  void print(const std::string& event, const nlohmann::ordered_json& fields,
             const std::string& text);
  void print_task(const std::string& event, const scheduler::assignment_text& task,
                  const std::string& key, const std::string& error = {});

  const scheduler::worker::worker_settings& settings_;
  background_log& log_;
};

}  // namespace troupe::cli
