#include <troupe/config/scalars.hpp>

#include <algorithm>
#include <array>
#include <span>

#include <troupe/base/quantities.hpp>
#include <troupe/base/text.hpp>
#include <troupe/config/diagnostic.hpp>

namespace troupe::config {

namespace {

/// A unit for formatting; tables go from small to large. Days are not written: a day is 24h.
struct unit {
  std::string_view name;
  std::int64_t factor;
};

constexpr std::array<unit, 5> size_units{{{"B", 1},
                                          {"KiB", std::int64_t{1} << 10},
                                          {"MiB", std::int64_t{1} << 20},
                                          {"GiB", std::int64_t{1} << 30},
                                          {"TiB", std::int64_t{1} << 40}}};

constexpr std::array<unit, 6> duration_units{{{"ns", 1},
                                              {"us", 1'000},
                                              {"ms", 1'000'000},
                                              {"s", 1'000'000'000},
                                              {"m", 60'000'000'000},
                                              {"h", 3'600'000'000'000}}};

bool is_digit(char c) { return c >= '0' && c <= '9'; }

std::string lower(std::string_view text) {
  std::string out(text);
  std::transform(out.begin(), out.end(), out.begin(),
                 [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; });
  return out;
}

complaint complaint_about(std::string_view text, const quantity_error& error) {
  return {formatted("{} {}", quoted(text), error.reason), error.hint};
}

std::string format_quantity(std::int64_t value, std::span<const unit> table) {
  auto best = table.front();
  for (const auto& candidate : table) {
    if (value != 0 && value % candidate.factor == 0) best = candidate;
  }
  return std::to_string(value / best.factor) + std::string(best.name);
}

}  // namespace

parsed<bool> parse_boolean(std::string_view text) {
  if (text == "true" || text == "True" || text == "TRUE") return true;
  if (text == "false" || text == "False" || text == "FALSE") return false;
  const auto word = lower(text);
  std::string hint = "write true or false";
  if (word == "yes" || word == "on" || word == "y" || word == "true" || word == "1") {
    hint = "write true";
  } else if (word == "no" || word == "off" || word == "n" || word == "false" || word == "0") {
    hint = "write false";
  }
  return complaint{quoted(text) + " is not a boolean", hint};
}

parsed<std::int64_t> parse_integer(std::string_view text) {
  auto digits = text;
  // Programs that write YAML or JSON often have only floating-point numbers.
  if (const auto last = text.find_last_not_of('0'); text.ends_with('0') && last < text.size()) {
    if (text[last] == '.') digits = text.substr(0, last);
  }
  const bool negative = digits.starts_with('-');
  if (negative) digits.remove_prefix(1);
  if (digits.empty() || !std::all_of(digits.begin(), digits.end(), is_digit)) {
    return complaint{quoted(text) + " is not a whole number", "write decimal digits only"};
  }
  if (digits.size() > 1 && digits.front() == '0') {
    digits.remove_prefix(std::min(digits.find_first_not_of('0'), digits.size() - 1));
    return complaint{quoted(text) + " begins with a zero, which could be read as octal",
                     (negative ? "write -" : "write ") + std::string(digits)};
  }
  if (const auto number = parse_number<std::int64_t>(text.substr(0, text.find('.'))))
    return *number;
  return complaint{quoted(text) + " does not fit in a 64-bit integer", "write fewer digits"};
}

parsed<std::uint64_t> parse_size(std::string_view text) {
  const auto size = read_size(text);
  if (!size) return complaint_about(text, size.error());
  return static_cast<std::uint64_t>(*size);
}

parsed<std::chrono::nanoseconds> parse_duration(std::string_view text) {
  const auto duration = read_duration(text);
  if (!duration) return complaint_about(text, duration.error());
  return *duration;
}

std::string format_size(std::uint64_t bytes) {
  return format_quantity(static_cast<std::int64_t>(bytes), size_units);
}

std::string format_duration(std::chrono::nanoseconds duration) {
  if (duration.count() == 0) return "0s";
  return format_quantity(duration.count(), duration_units);
}

}  // namespace troupe::config
