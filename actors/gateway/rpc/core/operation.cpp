#include "actors/gateway/rpc/core/operation.hpp"

#include <utility>

namespace troupe::rpc {

void generalise(finished_batch& batch) {
  for (auto& one : batch.plain) {
    if (one.of == plain_operation::kind::set_data) {
      batch.outcomes.push_back({one.at, std::vector<write_result>{{error_code::ok, {}, one.stat}}});
    } else {
      read_result read;
      read.stat = one.stat;
      read.data = std::move(one.data);
      batch.outcomes.push_back({one.at, std::move(read)});
    }
  }
  batch.plain.clear();
}

}  // namespace troupe::rpc
