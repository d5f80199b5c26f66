/// The znode of a run as bytes.
#pragma once

#include <string>
#include <string_view>

#include <troupe/base/blob.hpp>
#include <troupe/base/ids.hpp>

#include "core/znodes/records.hpp"

namespace scheduler {

/// All that runs/<job>/<run> stores. The same bytes also decode as a `run_record`.
struct run_znode {
  run_record run;
  std::string task_name = {};      ///< Empty if the run's tasks have znodes of their own.
  troupe::blob task = {};          ///< That task's record, which only its readers decode.
  troupe::zxid task_written = {};  ///< The last change of that task.
  std::string parameters = {};     ///< Empty if the run has none, or has the znode `~params`.
};

troupe::blob encode(const run_znode& znode);
bool decode(std::string_view bytes, run_znode& to);

}  // namespace scheduler
