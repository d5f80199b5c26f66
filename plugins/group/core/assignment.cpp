#include "core/assignment.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

#include <troupe/base/check.hpp>

namespace groups {
namespace {

/// Rounds each share down. The remaining partitions go first to members that would otherwise lose
/// one, because each such choice saves one move, and then to the largest remainders.
std::vector<std::uint64_t> quotas_of(std::span<const member_index> previous,
                                     std::span<const std::uint32_t> weights, std::uint64_t total) {
  std::vector<std::uint64_t> held(weights.size()), quotas(weights.size());
  for (const auto member : previous) {
    TROUPE_CHECK(member >= no_member && std::cmp_less(member, weights.size()),
                 "the owner of a partition is missing from the list of members");
    if (member != no_member) ++held[static_cast<std::size_t>(member)];
  }
  const auto remainder = [&](std::size_t member) {
    return previous.size() * weights[member] % total;
  };
  std::vector<std::size_t> candidates;
  auto remaining = previous.size();
  for (std::size_t member = 0; member < weights.size(); ++member) {
    quotas[member] = previous.size() * weights[member] / total;
    remaining -= quotas[member];
    if (remainder(member) != 0) candidates.push_back(member);
  }
  std::ranges::stable_sort(candidates, std::ranges::greater{}, [&](std::size_t member) {
    return std::pair{held[member] > quotas[member], remainder(member)};
  });
  for (std::size_t i = 0; i < remaining; ++i)
    ++quotas[candidates.at(i)];
  return quotas;
}

}  // namespace

std::vector<member_index> assign(std::span<const member_index> previous,
                                 std::span<const std::uint32_t> weights) {
  std::vector<member_index> next(previous.size(), no_member);
  const auto total = std::accumulate(weights.begin(), weights.end(), std::uint64_t{0});
  if (total == 0) return next;
  auto room = quotas_of(previous, weights, total);
  for (std::size_t partition = 0; partition < next.size(); ++partition) {
    const auto member = previous[partition];
    if (member == no_member || room[static_cast<std::size_t>(member)] == 0) continue;
    --room[static_cast<std::size_t>(member)];
    next[partition] = member;
  }
  std::size_t receiver = 0;
  for (auto& member : next) {
    if (member != no_member) continue;
    while (room.at(receiver) == 0)
      ++receiver;
    --room[receiver];
    member = static_cast<member_index>(receiver);
  }
  return next;
}

}  // namespace groups
