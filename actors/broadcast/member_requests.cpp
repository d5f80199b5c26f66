#include "actors/broadcast/member_requests.hpp"

#include <utility>

#include <troupe/sdk/log.hpp>

namespace troupe::broadcast {

role::tree::prepare publish_members(std::string text) {
  role::tree::prepare batch;
  batch.requests.emplace_back().op = to_operation({});
  batch.rulings.emplace_back(
      0, member_ruling{member_ruling::action::publish, error_code::ok, std::move(text), 0});
  return batch;
}

void member_requests::rule(role::tree::prepare& batch, std::uint64_t number,
                           const zab::member& core, monotonic_time now) {
  for (std::size_t index = 0; index < batch.requests.size(); ++index) {
    const auto* write = std::get_if<set_data_op>(&batch.requests[index].op);
    if (write == nullptr || !is_member_request(write->path, write->version)) [[likely]]
      continue;
    const auto request = to_member_request(*write);
    if (!request) continue;
    const auto ensemble = core.look_around();
    const bool uncommitted =
        proposed_.epoch() == ensemble.epoch && core.log().committed() < proposed_;
    const bool busy = preparing_ || uncommitted || core.hands_over();
    auto [ruling, heir] =
        decide_member_request(*request, {self_, core.members(), ensemble, reconfig_enabled_, busy});
    if (ruling.what == member_ruling::action::reconfigure || heir != server_id{})
      preparing_ = change{number, index, heir};
    // A ZooKeeper client receives only the error code.
    if (ruling.error != error_code::ok && rejections_.take(now))
      sdk::log::info("member_request_rejected", {{"reason", ruling.text}});
    batch.rulings.emplace_back(index, std::move(ruling));
  }
}

std::optional<role::tree::prepare> member_requests::publication(const zab::roster& members) const {
  const auto& published = members.record().text;
  if (members.is_dynamic() || (!reconfig_enabled_ && published.empty())) return std::nullopt;
  auto text = members.file().text();
  if (text == published) return std::nullopt;
  return publish_members(std::move(text));
}

server_id member_requests::prepared(const role::tree::prepared& answer, std::uint64_t number) {
  if (!preparing_ || preparing_->batch != number) return {};
  const auto done = *preparing_;
  preparing_.reset();
  if (done.index >= answer.proposals.size()) return {};  // The tree no longer leads.
  const auto& outcome = answer.proposals[done.index];
  if (const auto* txn = std::get_if<encoded_txn>(&outcome)) {
    proposed_ = txn->zxid;
    return {};
  }
  const auto& results = std::get<verdict>(outcome).results;
  return !results.empty() && results.front().error == error_code::ok ? done.heir : server_id{};
}

}  // namespace troupe::broadcast
