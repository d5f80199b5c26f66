/// The commands of the C++ driver that run actors: `work` and `singleton`.
#pragma once

#include <functional>
#include <memory>

#include <nlohmann/json_fwd.hpp>

#include <troupe/client/jobs.hpp>
#include <troupe/client/settings.hpp>

namespace driver {

using emit_function = std::function<void(const char* event, nlohmann::json fields)>;

class work_command {
public:
  /// Starts the pool. Its end is the command's last event.
  work_command(const troupe::client::settings& servers, const troupe::blocking_client& client,
               const nlohmann::json& fields, emit_function emit);

  /// Executes `finish`, `log`, `progress` or `stop`.
  void control(const nlohmann::json& fields);

  struct state;

private:
  std::shared_ptr<state> state_;
};

/// Runs a candidate until the process ends, and emits `held` at the start of each of its terms.
void start_singleton(const troupe::client::settings& servers, const nlohmann::json& fields,
                     emit_function emit);

}  // namespace driver
