#include "decimal.hpp"

#include <algorithm>
#include <iterator>

#include <troupe/base/text.hpp>

#include "validation_limits.hpp"

namespace configuration {
namespace {

constexpr std::size_t max_number_bytes = 512;

std::int64_t parse_exponent(std::string_view text) {
  if (text.starts_with('+')) text.remove_prefix(1);
  const auto exponent = troupe::take_number<std::int32_t>(text);
  if (!exponent)
    throw validation_error{
        troupe::formatted("a number has the exponent {}; write an exponent of at most 9 digits",
                          excerpt(text)),
        true};
  return *exponent;
}

/// Long division of two strings of digits.
bool divides(std::string divisor, std::string_view dividend) {
  divisor.insert(0, 1, '0');  // With equal lengths, strings compare as their numbers do.
  std::string remainder(divisor.size(), '0');
  for (const char next : dividend) {
    remainder.erase(0, 1).push_back(next);
    while (remainder >= divisor) {
      int borrow = 0;
      for (auto place = remainder.size(); place-- > 0;) {
        const int digit = remainder[place] - divisor[place] - borrow;
        borrow = digit < 0 ? 1 : 0;
        remainder[place] = static_cast<char>('0' + digit + 10 * borrow);
      }
    }
  }
  return remainder.find_first_not_of('0') == std::string::npos;
}

}  // namespace

decimal::decimal(std::string_view text) {
  if (text.size() > max_number_bytes)
    throw validation_error{"a number has more than 512 characters; write it with fewer digits",
                           true};
  const auto mark = std::min(text.find_first_of("eE"), text.size());
  if (mark < text.size()) exponent_ = parse_exponent(text.substr(mark + 1));
  bool in_fraction = false;
  for (const char character : text.substr(0, mark)) {
    if (character >= '0' && character <= '9') {
      if (character != '0' || !digits_.empty()) digits_ += character;
      if (in_fraction) --exponent_;
    } else if (character != '-') {
      in_fraction = true;  // The JSON parser passes the decimal point of the process's locale.
    }
  }
  for (; digits_.ends_with('0'); digits_.pop_back())
    ++exponent_;
  if (digits_.empty())
    exponent_ = 0;
  else
    sign_ = text.starts_with('-') ? -1 : 1;
}

bool decimal::is_multiple_of(const decimal& divisor) const {
  if (sign_ == 0) return true;
  // The digits do not end in zero, so they are no multiple of any power of ten.
  if (exponent_ < divisor.exponent_) return false;
  // A divisor has fewer than four factors 2 or 5 for each digit, so further zeros change nothing.
  const auto zeros =
      std::min<std::int64_t>(exponent_ - divisor.exponent_, 4 * std::ssize(divisor.digits_));
  return divides(divisor.digits_, digits_ + std::string(static_cast<std::size_t>(zeros), '0'));
}

std::optional<std::uint64_t> decimal::as_count() const {
  if (sign_ < 0 || !is_integer()) return std::nullopt;
  if (std::ssize(digits_) + exponent_ > 18) return 1'000'000'000'000'000'000U;
  return std::stoull("0" + digits_ + std::string(static_cast<std::size_t>(exponent_), '0'));
}

std::strong_ordering operator<=>(const decimal& left, const decimal& right) {
  if (left.sign_ != right.sign_) return left.sign_ <=> right.sign_;
  // The larger magnitude is the smaller negative number.
  const auto& first = left.sign_ < 0 ? right : left;
  const auto& second = left.sign_ < 0 ? left : right;
  const auto by_length =
      std::ssize(first.digits_) + first.exponent_ <=> std::ssize(second.digits_) + second.exponent_;
  return std::is_neq(by_length) ? by_length : first.digits_ <=> second.digits_;
}

}  // namespace configuration
