#include <troupe/base/expired_names.hpp>

#include <algorithm>
#include <map>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/text_hash.hpp>

namespace troupe {
namespace {

/// Short enough for a string without an allocation.
constexpr std::size_t expired_hash_digits = 15;

std::string expired_hash(std::string_view name) {
  const auto digits = text_hash(name);
  return digits.substr(digits.size() - expired_hash_digits);
}

}  // namespace

expired_names::expired_names(std::string_view stored) {
  while (!stored.empty() && entries_.size() < capacity) {
    const auto line = stored.substr(0, stored.find('\n'));
    stored.remove_prefix(std::min(line.size() + 1, stored.size()));
    const auto key = line.substr(0, line.find(' '));
    const auto digits = line.substr(std::min(key.size() + 1, line.size()));
    if (key == "@") parse_reading(digits);
    const auto number = parse_number<std::int64_t>(digits).value_or(0);
    if (number < 1) continue;
    if (key == "*") lower_bound_ = number;
    if (key == "*" || key == "^") upper_bound_ = std::max(upper_bound_, number);
    if (key == "<") idle_before_ = number;
    if (key.size() == expired_hash_digits) entries_.push_back({std::string{key}, number});
  }
}

void expired_names::parse_reading(std::string_view text) {
  constexpr std::int64_t max_ms = std::int64_t{1} << 60;  // Differences cannot overflow.
  const auto next = take_number<std::int64_t>(text);
  if (!next || !text.starts_with(':')) return;
  const reading found{*next, parse_number<std::int64_t>(text.substr(1)).value_or(0)};
  const auto last = readings_.empty() ? reading{} : readings_.back();
  if (found.next > last.next && found.at_ms > last.at_ms && found.at_ms < max_ms &&
      readings_.size() < max_readings)
    readings_.push_back(found);
}

void expired_names::add_reading(reading now, std::int64_t period_ms) {
  std::erase_if(readings_, [&now](const reading& earlier) {
    return earlier.next >= now.next || earlier.at_ms >= now.at_ms;
  });
  readings_.push_back(now);
  while (readings_.size() > 1 && now.at_ms - readings_[1].at_ms >= period_ms)
    readings_.erase(readings_.begin());
  if (readings_.size() > max_readings) readings_.erase(readings_.begin() + 2);
}

std::string expired_names::encode() const {
  auto text = lower_bound_ ? formatted("* {}\n", *lower_bound_) : std::string{};
  if (upper_bound_ > lower_bound_.value_or(0)) text += formatted("^ {}\n", upper_bound_);
  if (idle_before_ > 0) text += formatted("< {}\n", idle_before_);
  for (const auto& [next, at_ms] : readings_)
    text += formatted("@ {}:{}\n", next, at_ms);
  for (const auto& [hash, number] : entries_)
    text.append(hash).append(" ").append(std::to_string(number)).append("\n");
  return text;
}

void expired_names::add(std::string_view name, std::int64_t number) {
  TROUPE_CHECK(number > 0, "the number of an expired name must be positive");
  remove(name);
  if (entries_.size() == capacity) make_room();
  if (lower_bound_ != number) entries_.push_back({expired_hash(name), number});
}

bool expired_names::remove(std::string_view name) {
  const auto hash = expired_hash(name);
  return std::erase_if(entries_, [&](const entry& known) { return known.hash == hash; }) > 0;
}

std::optional<expired_names::match> expired_names::find(std::string_view name) const {
  const auto known = std::ranges::find(entries_, expired_hash(name), &entry::hash);
  if (known != entries_.end()) return match{known->number, true, known->number};
  if (lower_bound_) return match{*lower_bound_, false, upper_bound_};
  return std::nullopt;
}

std::optional<expired_names::match> expired_names::find_in(std::string_view stored,
                                                           std::string_view name) {
  const auto key = expired_hash(name) + " ";
  if (const auto at = stored.find(key); at != std::string_view::npos)
    return expired_names{stored.substr(at, stored.find('\n', at) - at)}.find(name);
  // The bounds are in the first two lines.
  return expired_names{stored.substr(0, stored.find('\n', stored.find('\n') + 1))}.find(name);
}

void expired_names::make_room() {
  std::map<std::int64_t, std::size_t> counts;
  for (const auto& known : entries_)
    ++counts[known.number];
  const auto common =
      *std::ranges::max_element(counts, {}, [](const auto& count) { return count.second; });
  lower_bound_ = std::min(lower_bound_.value_or(common.first), common.first);
  upper_bound_ = std::max(upper_bound_, common.first);
  // Entries that equal the bound add nothing. Of others, the newer half stays exact.
  const auto dropped = lower_bound_ == common.first ? common.second : (common.second + 1) / 2;
  std::size_t seen = 0;
  std::erase_if(entries_, [&](const entry& known) {
    return known.number == common.first && seen++ < dropped;
  });
}

}  // namespace troupe
