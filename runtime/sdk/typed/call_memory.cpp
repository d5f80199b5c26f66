#include "runtime/sdk/typed/call_memory.hpp"

#include <sstream>
#include <string>

namespace troupe::sdk::typed {
namespace {

/// What a remembered call takes beside its results.
constexpr std::uint64_t bytes_per_call = 256;
constexpr std::int64_t min_shed_age_ms = 30'000;

}  // namespace

call_memory::call_memory(txn& in, std::uint64_t request_id)
    : txn_(in), calls_(in.private_root(false) / "calls"),
      name_(std::to_string(in.session().value) + "-" + std::to_string(request_id)) {
  if (const auto found = txn_.find(calls_))
    std::istringstream{std::string{found->data.view()}} >> generation_ >> bytes_;
}

std::optional<blob> call_memory::recall() {
  auto found = txn_.find(calls_ / std::to_string(generation_) / name_);
  if (!found && generation_ > 0)
    found = txn_.find(calls_ / std::to_string(generation_ - 1) / name_);
  if (!found) return std::nullopt;
  return found->data;
}

void call_memory::remember(const blob& results, std::uint64_t generation_bytes) {
  txn_.private_root(true);
  if (bytes_ >= generation_bytes) {
    if (generation_ > 0) txn_.start_batch(forget_calls_batch, std::to_string(generation_ - 1));
    ++generation_;
    bytes_ = 0;
  }
  bytes_ += bytes_per_call + results.size();
  txn_.put(calls_, std::to_string(generation_) + " " + std::to_string(bytes_));
  txn_.put(calls_ / std::to_string(generation_) / name_, results.view());
}

bool call_memory::forget(txn& in, const std::string& generation) {
  return in.remove_some(in.private_root(false) / "calls" / generation);
}

bool call_memory::shed(txn& in) {
  const auto writes = in.writes();
  const auto calls = in.private_root(false) / "calls";
  for (const auto& generation : in.children(calls, 2)) {
    for (const auto& name : in.children(calls / generation, 2000)) {
      const auto result = calls / generation / name;
      if (in.now().ms - in.find(result).value().stat.ctime_ms >= min_shed_age_ms) in.remove(result);
    }
  }
  return in.writes() > writes;
}

}  // namespace troupe::sdk::typed
