#include "decisions/nodes/backlog_keys.hpp"

namespace scheduler::backlog_keys {
namespace {

constexpr unsigned number_bytes = 8;

}  // namespace

void append(std::string& bytes, std::uint64_t field) {
  for (auto left = number_bytes; left > 0; --left)
    bytes += static_cast<char>(field >> (8U * (left - 1)) & 0xffU);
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
  bytes += static_cast<char>('0' + most_priority - field.value);
}

bool take(std::string_view& bytes, priority& field) {
  if (bytes.empty()) return false;
  field.value = most_priority - (bytes.front() - '0');
  bytes.remove_prefix(1);
  return field.value >= least_priority && field.value <= most_priority;
}

void append(std::string& bytes, const lane& field) {
  append(bytes, field.rank);
  bytes += field.tenant;
  bytes += '\0';
}

bool take(std::string_view& bytes, lane& field) {
  if (!take(bytes, field.rank)) return false;
  const auto end = bytes.find('\0');
  if (end == std::string_view::npos) return false;
  field.tenant = bytes.substr(0, end);
  bytes.remove_prefix(end + 1);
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
