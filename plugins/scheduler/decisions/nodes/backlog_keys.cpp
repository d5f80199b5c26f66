#include "decisions/nodes/backlog_keys.hpp"

#include <array>
#include <bit>

#include "core/znodes/stable_hash.hpp"

namespace scheduler::backlog_keys {
namespace {

constexpr unsigned number_bytes = 8;
constexpr char placement_mark = 'P';

}  // namespace

placement_id id_of(const run_placement& placement) {
  if (placement.empty()) return 0;
  auto bytes = encode_fields(static_cast<std::uint64_t>(placement.patience));
  for (const auto& label : placement.labels)
    append(bytes, terminated{label});
  for (const auto& [label, cost] : placement.costs)
    bytes += '=' + encode_fields(terminated{label}, static_cast<std::uint64_t>(cost));
  return stable_hash(bytes) << 2U | 2U | (placement.patience > 0 ? 1U : 0U);
}

void append(std::string& bytes, std::uint64_t field) {
  if constexpr (std::endian::native == std::endian::little) field = std::byteswap(field);
  bytes.append(std::bit_cast<std::array<char, number_bytes>>(field).data(), number_bytes);
}

bool take(std::string_view& bytes, std::uint64_t& field) {
  if (bytes.size() < number_bytes) return false;
  field = 0;
  for (const char byte : bytes.substr(0, number_bytes))
    field = field << 8U | static_cast<unsigned char>(byte);
  bytes.remove_prefix(number_bytes);
  return true;
}

void append(std::string& bytes, const std::string& field) { bytes += field; }

bool take(std::string_view& bytes, std::string& field) {
  field = std::exchange(bytes, {});
  return true;
}

void append(std::string& bytes, priority field) {
  if (field.placement != 0) {
    bytes += placement_mark;
    append(bytes, field.placement);
  }
  bytes += static_cast<char>('0' + most_priority - field.value);
}

bool take(std::string_view& bytes, priority& field) {
  field.placement = 0;
  if (bytes.starts_with(placement_mark)) {
    bytes.remove_prefix(1);
    if (!take(bytes, field.placement) || field.placement == 0) return false;
  }
  if (bytes.empty()) return false;
  field.value = most_priority - (bytes.front() - '0');
  bytes.remove_prefix(1);
  return field.value >= least_priority && field.value <= most_priority;
}

void append(std::string& bytes, const terminated& field) {
  bytes += field.value;
  bytes += '\0';
}

bool take(std::string_view& bytes, terminated& field) {
  const auto end = bytes.find('\0');
  if (end == std::string_view::npos) return false;
  field.value = bytes.substr(0, end);
  bytes.remove_prefix(end + 1);
  return true;
}

void append(std::string& bytes, const lane& field) {
  append(bytes, field.rank);
  append(bytes, terminated{field.tenant});
}

bool take(std::string_view& bytes, lane& field) {
  terminated tenant;
  if (!take(bytes, field.rank) || !take(bytes, tenant)) return false;
  field.tenant = std::move(tenant.value);
  return true;
}

void append(std::string& bytes, age field) {
  append(bytes, static_cast<std::uint64_t>(field.time));
  append(bytes, field.sequence);
}

bool take(std::string_view& bytes, age& field) {
  std::uint64_t time = 0;
  if (!take(bytes, time)) return false;
  field.time = static_cast<instant>(time);
  return take(bytes, field.sequence);
}

void append(std::string& bytes, descending field) { append(bytes, ~field.value); }

bool take(std::string_view& bytes, descending& field) {
  if (!take(bytes, field.value)) return false;
  field.value = ~field.value;
  return true;
}

}  // namespace scheduler::backlog_keys
