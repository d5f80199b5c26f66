#include <troupe/base/quantities.hpp>

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <ctime>
#include <limits>
#include <span>

#include <troupe/base/text.hpp>

#include "runtime/base/internal/c_locale.hpp"

namespace troupe {
namespace {

constexpr std::size_t max_quantity_bytes = 80;
constexpr std::int64_t max_quantity = std::numeric_limits<std::int64_t>::max();

struct quantity_unit {
  std::string_view name;
  std::int64_t factor;            ///< In nanoseconds or bytes.
  std::string_view misspellings;  ///< In lower case, with a space before and after each.
};

struct quantity_syntax {
  const char* noun;
  const char* hint;
  std::span<const quantity_unit> units;
};

constexpr quantity_unit units_of_time[] = {
    {"ns", 1, " ns "},
    {"us", 1'000, " us "},
    {"ms", 1'000'000, " ms msec millis "},
    {"s", 1'000'000'000, " s sec secs second seconds "},
    {"m", 60'000'000'000, " m min minute minutes "},
    {"h", 3'600'000'000'000, " h hour hours "},
    {"d", 86'400'000'000'000, " d day days "},
};
constexpr quantity_unit units_of_size[] = {
    {"B", 1, " b byte bytes "},
    {"KiB", std::int64_t{1} << 10, " k kb ki kib "},
    {"MiB", std::int64_t{1} << 20, " m mb mi mib "},
    {"GiB", std::int64_t{1} << 30, " g gb gi gib "},
    {"TiB", std::int64_t{1} << 40, " t tb ti tib "},
};
constexpr quantity_syntax duration_syntax{
    "duration", "write a number with a unit (ns, us, ms, s, m, h or d), such as 200ms or 1h30m",
    units_of_time};
constexpr quantity_syntax size_syntax{
    "size", "write a number with a unit (B, KiB, MiB, GiB or TiB), such as 64MiB", units_of_size};

using quantity = result<std::int64_t, quantity_error>;

quantity_error invalid_quantity(const quantity_syntax& syntax, const std::string& detail = {}) {
  return {formatted("is not a {}{}", syntax.noun, detail.empty() ? "" : ": " + detail),
          syntax.hint};
}

quantity_error excessive_quantity(const quantity_syntax& syntax) {
  return {formatted("is too large for a {}", syntax.noun), {}};
}

/// Removes the first `size` bytes from `text`, or all of them, and returns them.
std::string_view take_front(std::string_view& text, std::size_t size) {
  const auto front = text.substr(0, size);
  text.remove_prefix(front.size());
  return front;
}

std::string_view take_decimal_digits(std::string_view& text) {
  return take_front(text, text.find_first_not_of("0123456789"));
}

/// Suggests `text` with the unit corrected. `name` is a part of `text`.
quantity_error unknown_unit(std::string_view text, std::string_view name,
                            const quantity_syntax& syntax) {
  std::string word;
  for (const char c : name) {
    if (!ascii::is_alpha(c)) return invalid_quantity(syntax);
    word += static_cast<char>(c | 0x20);
  }
  for (const auto& unit : syntax.units) {
    if (unit.misspellings.find(formatted(" {} ", word)) == std::string_view::npos) continue;
    // The suggestion repeats only text that was parsed, so it is safe to print.
    if (name.end() != text.end()) break;
    return {invalid_quantity(syntax, formatted("there is no unit \"{}\"", name)).reason,
            formatted("did you mean {}{}?", std::string{text.begin(), name.begin()}, unit.name)};
  }
  return invalid_quantity(syntax);
}

/// Adds up terms such as `1.5h`. Integer arithmetic keeps the sum exact.
quantity add_terms(std::string_view text, const quantity_syntax& syntax) {
  auto rest = text.substr(text.starts_with('+') ? 1 : 0);
  std::int64_t total = 0;
  do {
    const auto whole = take_decimal_digits(rest);
    if (rest.starts_with('.')) rest.remove_prefix(1);
    const auto fraction = take_decimal_digits(rest);
    if (whole.empty() && fraction.empty()) return invalid_quantity(syntax);
    if (rest.empty()) return invalid_quantity(syntax, "the unit is missing");
    const auto name = take_front(rest, rest.find_first_of(".0123456789"));
    const auto unit = std::ranges::find(syntax.units, name, &quantity_unit::name);
    if (unit == syntax.units.end()) return unknown_unit(text, name, syntax);

    std::int64_t part = 0;
    for (auto digit = fraction.rbegin(); digit != fraction.rend(); ++digit)
      part = (part + (*digit - '0') * unit->factor + 9) / 10;
    const auto count = parse_number<std::int64_t>(whole.empty() ? std::string_view{"0"} : whole);
    if (!count || part > max_quantity - total ||
        *count > (max_quantity - total - part) / unit->factor)
      return excessive_quantity(syntax);
    total += *count * unit->factor + part;
  } while (!rest.empty());
  return total;
}

/// @param bare_factor the unit of a number that has none.
quantity read_quantity(std::string_view text, const quantity_syntax& syntax, bare_number bare,
                       std::int64_t bare_factor) {
  if (text.size() > max_quantity_bytes) return invalid_quantity(syntax, "the text is too long");
  if (bare == bare_number::only_zero && text == "0") return std::int64_t{0};
  const auto negative = [&] { return invalid_quantity(syntax, "it is negative"); };
  if (text.size() > 1 && text[0] == '-' && text[1] >= '0' && text[1] <= '9') return negative();
  if (bare == bare_number::refused || bare == bare_number::only_zero)
    return add_terms(text, syntax);

  // Scripts compute bare numbers, so the notations of C are accepted too: 1e-05, 0x400.
  const std::string word{text};
  char* end = nullptr;
  const auto number = ::strtold_l(word.c_str(), &end, internal::c_locale());
  if (word.empty() || end != word.c_str() + word.size() || std::isnan(number))
    return add_terms(text, syntax);
  if (number < 0) return negative();
  if (bare == bare_number::whole && number != std::floor(number))
    return invalid_quantity(syntax, "the unit is missing");
  const auto scaled = std::round(number * static_cast<long double>(bare_factor));
  if (scaled >= 0x1p63L) return excessive_quantity(syntax);
  return std::max<std::int64_t>(static_cast<std::int64_t>(scaled), number > 0 ? 1 : 0);
}

}  // namespace

std::string quantity_error::message(std::string_view text) const {
  std::string shown{text.substr(0, max_quantity_bytes)};
  std::ranges::replace_if(shown, [](char c) { return c < ' ' || c > '~'; }, '?');
  return '"' + shown + (shown.size() < text.size() ? "...\" " : "\" ") + reason +
         (hint.empty() ? "; write a smaller value" : "; " + hint);
}

result<nanoseconds, quantity_error> read_duration(std::string_view text, bare_number bare) {
  const auto total = read_quantity(text, duration_syntax, bare,
                                   bare == bare_number::seconds ? 1'000'000'000 : 1'000'000);
  if (!total) return total.error();
  return nanoseconds{*total};
}

result<std::int64_t, quantity_error> read_size(std::string_view text, bare_number bare) {
  return read_quantity(text, size_syntax, bare, 1);
}

result<wall_time, quantity_error> read_time(std::string_view text) {
  const quantity_error invalid{"is not a time",
                               "write a date, a time and a zone, such as 2026-11-22T05:00:00Z or "
                               "2026-11-22T07:00:00+02:00"};
  if (text.size() > max_quantity_bytes) return invalid;
  std::string word{text};
  std::ranges::replace(word, 't', 'T');
  std::ranges::replace(word, 'z', 'Z');
  const char* const end = word.c_str() + word.size();
  for (const auto* form : {"%Y-%m-%dT%H:%M:%S", "%Y-%m-%d %H:%M:%S", "%Y%m%dT%H%M%S"}) {
    std::tm local{}, zone{};
    const char* const after_seconds =
        ::strptime_l(word.c_str(), form, &local, internal::c_locale());
    if (after_seconds == nullptr) continue;
    std::string_view rest{after_seconds, end};
    std::string fraction;
    if (rest.starts_with('.') || rest.starts_with(',')) {
      rest.remove_prefix(1);
      fraction = take_decimal_digits(rest);
      if (fraction.empty()) return invalid;
    }
    if (::strptime_l(rest.data(), "%z", &zone, internal::c_locale()) != end ||
        word.ends_with(':') || std::abs(zone.tm_gmtoff) >= 86'400)
      return invalid;
    const int typed_day = local.tm_mday;
    const std::int64_t seconds = ::timegm(&local) - zone.tm_gmtoff;
    // timegm turns February 31 into March 3.
    if (local.tm_mday != typed_day) return invalid;
    fraction.resize(3, '0');
    return wall_time{seconds * 1000 + std::stoi(fraction)};
  }
  return invalid;
}

}  // namespace troupe
