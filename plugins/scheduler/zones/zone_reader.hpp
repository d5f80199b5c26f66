/// Reads time zones on a worker, so that the serving thread does not wait for the disk.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <troupe/sdk/ports.hpp>

#include "zones/zone_files.hpp"

namespace scheduler {

class zone_reader {
public:
  struct outcome {
    zone_table zones;
    std::vector<std::string> problems;  ///< One for each zone that cannot be read.
  };
  /// Schedules a callback as a handler of the reader's owner.
  using deferrer = std::function<troupe::sdk::timer(std::function<void()>)>;

  zone_reader(troupe::sdk::workers& workers, deferrer defer);

  void read(std::vector<std::string> names, std::function<void(const outcome&)> done);
  /// No read that has begun calls its `done`.
  void cancel() { reads_.clear(); }

private:
  troupe::sdk::workers& workers_;
  const deferrer defer_;
  std::optional<std::uint32_t> lane_;
  /// One for each read. The timer is set when the worker has finished.
  std::set<std::shared_ptr<troupe::sdk::timer>> reads_;
};

}  // namespace scheduler
