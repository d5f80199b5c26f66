#include "actors/gateway/rpc/core/operation.hpp"

#include <utility>

#include <troupe/base/membership.hpp>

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

bool is_allowed_in_trial(const write_op& op) {
  if (const auto* close = std::get_if<close_session_op>(&op))
    return close->cause == close_cause::client;
  if (const auto* write = std::get_if<set_data_op>(&op)) {
    const auto request = to_member_request(*write);
    return request && request->what == member_request::kind::list;
  }
  return std::holds_alternative<sync_op>(op);
}

}  // namespace troupe::rpc
