#include "decisions/calls/backlog_position.hpp"

#include <algorithm>

#include "decisions/nodes/backlog_orders.hpp"
#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/job_state.hpp"

namespace scheduler {
namespace {

class position_estimator {
public:
  position_estimator(book& with, const std::string& job) : index_(index_of_backlog(with, job)) {}

  /// @param in_line the number of the job's runs in line
  std::optional<std::size_t> runs_ahead(const backlog_run& run, std::size_t in_line) {
    constexpr std::size_t max_lanes = 20;
    const auto own = key_of(run);
    if (!own) return std::nullopt;
    const auto before = count(start_of(own->owner), backlog_keys::encode_key(*own));
    std::size_t lanes = 0, sampled = 0, ahead = 0;
    auto head = first_from({line_key::tag});
    for (; head && lanes < max_lanes; head = first_from(end_of(head->owner)), ++lanes) {
      if (head->owner == own->owner) continue;
      const auto size = size_of(head->owner);
      const auto turns = head->since < own->since ? before + 1 : before;
      sampled += size;
      if (head->owner.rank.value > run.rank) ahead += size;
      if (head->owner.rank.value == run.rank) ahead += std::min(size, turns);
    }
    // The remaining lanes count like the sampled ones.
    if (head && sampled > 0)
      ahead = ahead * (in_line - std::min(in_line, size_of(own->owner))) / sampled;
    return std::min(before + ahead, in_line - 1);
  }

private:
  using line_key = backlog_keys::in_line;

  static std::string start_of(const backlog_keys::lane& owner) {
    return line_key::tag + backlog_keys::encode_fields(owner);
  }
  static std::string end_of(const backlog_keys::lane& owner) {
    auto key = start_of(owner);
    ++key.back();  // The zero that ends the tenant.
    return key;
  }

  std::optional<line_key> first_from(const std::string& key) {
    const auto found = index_.untyped().scan({}, 1, key);
    return found.empty() ? std::nullopt : backlog_keys::parse_key<line_key>(found.front().first);
  }

  /// Tries the run's priority and tenant in each placement.
  std::optional<line_key> key_of(const backlog_run& run) {
    for (auto key = first_from({line_key::tag}); key; key = first_from(end_of(key->owner))) {
      key->owner.rank.value = run.rank;
      key->owner.tenant = run.inputs.tenant;
      key->since = {run.time, run.sequence};
      if (index_.find(*key)) return key;
      key->owner.rank.value = least_priority;
      key->owner.tenant.assign(max_tenant_bytes + 1, '\xff');  // The end of this placement.
    }
    return std::nullopt;
  }

  std::size_t count(const std::string& from, const std::string& until) {
    return index_.untyped().estimate(from, until, allowance_);
  }
  std::size_t size_of(const backlog_keys::lane& owner) {
    return count(start_of(owner), end_of(owner));
  }

  backlog_keys::typed_index index_;
  std::size_t allowance_ = 3'000;  ///< The chunks that may still be listed.
};

}  // namespace

std::optional<std::uint32_t> runs_ahead_of(book& with, const std::string& job,
                                           const std::string& run) {
  const auto found = find_in_backlog(with, job, run);
  if (!found || found->state != backlog_state::in_line) return std::nullopt;
  const auto in_line = std::max<std::size_t>(trigger_of(with, job).backlog.in_line, 1);
  const auto ahead = position_estimator{with, job}.runs_ahead(*found, in_line);
  return ahead.transform([](std::size_t runs) { return static_cast<std::uint32_t>(runs); });
}

}  // namespace scheduler
