#include "core/finding_ledger.hpp"

#include <algorithm>

#include "core/json_text.hpp"

namespace triggers {
namespace {

constexpr std::int64_t settling_ms = 60'000, max_settling_ms = 60 * settling_ms;
constexpr std::int64_t min_growth_interval_ms = 15 * settling_ms;
constexpr std::int64_t finding_memory_ms = 2 * max_settling_ms;
constexpr std::uint32_t max_returns = 3;
/// These keep the ledger within one znode. Further findings wait for a free entry.
constexpr std::size_t max_ledger_entries = 150, max_subjects = 200;

}  // namespace

void finding_sightings::observe(std::int64_t now_ms, const std::vector<seen_finding>& findings) {
  for (const auto& found : findings) {
    auto& seen = sightings_[found.key];
    const bool continues = !seen.finding.key.empty() && now_ms - seen.last_ms < settling_ms;
    seen = {found, now_ms, continues ? seen.present_ms + (now_ms - now_ms_) : 0};
  }
  now_ms_ = now_ms;
  std::erase_if(sightings_,
                [&](const auto& seen) { return now_ms - seen.second.last_ms > max_settling_ms; });
}

std::vector<seen_finding> finding_sightings::lasting() const {
  std::vector<seen_finding> findings;
  for (const auto& [key, seen] : sightings_)
    if (seen.last_ms == now_ms_ && seen.present_ms >= settling_ms) findings.push_back(seen.finding);
  return findings;
}

std::int64_t finding_sightings::absent_ms(const std::string& key) const {
  const auto seen = sightings_.find(key);
  return now_ms_ - (seen == sightings_.end() ? start_ms_ : seen->second.last_ms);
}

finding_ledger finding_ledger::decode(std::string_view text) {
  finding_ledger ledger;
  const auto stored = nlohmann::json::parse(text, nullptr, false);
  if (!stored.is_array()) return ledger;
  try {
    for (const auto& fields : stored) {
      const seen_finding found{.key = text_field(fields, "key"),
                               .name = text_field(fields, "name"),
                               .severity = text_field(fields, "severity"),
                               .text = text_field(fields, "text"),
                               .subjects = fields.at("subjects").get<std::set<std::string>>()};
      ledger.entries_[found.key] = {
          found, fields.at("open").get<bool>(),
          std::min(fields.at("returns").get<std::uint32_t>(), max_returns),
          fields.at("sent_ms").get<std::int64_t>()};
    }
  } catch (const nlohmann::json::exception&) {
    return {};
  }
  return ledger;
}

std::string finding_ledger::encode() const {
  auto stored = nlohmann::json::array();
  for (const auto& [key, told] : entries_) {
    stored.push_back({{"key", key},
                      {"name", told.finding.name},
                      {"severity", told.finding.severity},
                      {"text", told.finding.text},
                      {"subjects", told.finding.subjects},
                      {"open", told.is_open},
                      {"returns", told.returns},
                      {"sent_ms", told.sent_ms}});
  }
  return json_text(stored);
}

std::vector<finding_message> finding_ledger::advance(const finding_sightings& seen) {
  std::erase_if(entries_, [&](const auto& told) {
    return !told.second.is_open && told.second.sent_ms < seen.now_ms() - finding_memory_ms;
  });
  std::vector<finding_message> messages;
  for (const auto& found : seen.lasting())
    note_present(found, seen.now_ms(), messages);
  for (auto& [key, told] : entries_) {
    const auto required_ms = std::min(settling_ms << (2 * told.returns), max_settling_ms);
    if (!told.is_open || seen.absent_ms(key) < required_ms) continue;
    told.is_open = false;
    told.sent_ms = seen.now_ms();
    messages.push_back({finding_message::change::ended, told.finding});
  }
  return messages;
}

void finding_ledger::note_present(const seen_finding& found, std::int64_t now_ms,
                                  std::vector<finding_message>& messages) {
  const bool is_known = entries_.contains(found.key);
  if (!is_known && entries_.size() >= max_ledger_entries) return;
  auto& told = entries_[found.key];
  if (!told.is_open) {
    told = {found, true, is_known ? std::min(told.returns + 1, max_returns) : 0, now_ms};
    messages.push_back({finding_message::change::began, found});
    return;
  }
  auto subjects = told.finding.subjects;
  subjects.insert(found.subjects.begin(), found.subjects.end());
  if (subjects == told.finding.subjects || told.sent_ms > now_ms - min_growth_interval_ms) return;
  told = {found, true, told.returns, now_ms};
  if (subjects.size() <= max_subjects) told.finding.subjects = subjects;
  messages.push_back({finding_message::change::grew, found});
}

}  // namespace triggers
