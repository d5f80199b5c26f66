#include "core/finding_ledger.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "core/json_text.hpp"

namespace triggers {
namespace {

constexpr std::int64_t settling_ms = 60'000, max_settling_ms = 60 * settling_ms;
constexpr std::int64_t min_update_interval_ms = 15 * settling_ms;
/// After a message about a finding, the changes of its objects gather for this time.
constexpr std::int64_t gathering_ms = 30'000;
constexpr std::int64_t finding_memory_ms = 2 * max_settling_ms;
constexpr std::uint32_t max_returns = 3;
/// These keep the ledger within one znode. Further findings wait, and further objects are counted.
constexpr std::size_t max_ledger_entries = 150, max_episode_bytes = std::size_t{200} << 10U;
constexpr std::size_t max_listing_bytes = 900;

/// The parts of a finding besides its objects, whose paths begin with a slash.
constexpr const char* unnamed_part = "";
constexpr const char* any_part = "any";
constexpr const char* truncated_part = "truncated";
std::string number_part(const seen_finding& found) { return std::to_string(found.more_objects); }

std::size_t episode_bytes(const std::string& path, const std::string& text) {
  return path.size() + text.size() + 80;
}

/// Leaves out numbers and plural endings, so that a growing count is no news.
std::string wording_of(std::string sentence) {
  std::erase_if(sentence, [](char c) { return (c >= '0' && c <= '9') || c == 's'; });
  return sentence;
}

}  // namespace

void finding_sightings::observe(std::int64_t now_ms, const std::vector<seen_finding>& findings) {
  for (const auto& found : findings) {
    const auto note = [&](const std::string& part) {
      const auto [known, is_new] = sightings_.try_emplace({found.key, part});
      auto& seen = known->second;
      const bool continues = !is_new && now_ms - seen.last_ms < settling_ms;
      seen = {now_ms, continues ? seen.present_ms + (now_ms - now_ms_) : 0};
    };
    note(any_part);
    note(number_part(found));
    if (found.objects.empty() || found.more_objects > 0) note(unnamed_part);
    if (found.is_truncated) note(truncated_part);
    for (const auto& object : found.objects)
      note(object.first);
  }
  now_ms_ = now_ms;
  present_ = findings;
  std::erase_if(sightings_,
                [&](const auto& seen) { return now_ms - seen.second.last_ms > max_settling_ms; });
}

bool finding_sightings::lasts(const std::string& key, const std::string& part) const {
  const auto seen = sightings_.find({key, part});
  return seen != sightings_.end() && seen->second.last_ms == now_ms_ &&
         seen->second.present_ms >= settling_ms;
}

std::int64_t finding_sightings::absent_ms(const std::string& key, const std::string& part) const {
  const auto seen = sightings_.find({key, part});
  return now_ms_ - (seen == sightings_.end() ? start_ms_ : seen->second.last_ms);
}

bool finding_ledger::entry::is_open() const {
  return std::ranges::any_of(episodes, [](const auto& told) { return told.second.is_open; });
}

finding_ledger::episode finding_ledger::entry::newest() const {
  const auto found =
      std::ranges::max_element(episodes, {}, [](const auto& told) { return told.second.sent_ms; });
  return found == episodes.end() ? episode{} : found->second;
}

finding_ledger finding_ledger::decode(std::string_view text) {
  const auto episode_in = [](const nlohmann::json& fields) {
    return episode{text_field(fields, "text"), fields.at("open").get<bool>(),
                   std::min(fields.at("returns").get<std::uint32_t>(), max_returns),
                   fields.at("sent_ms").get<std::int64_t>()};
  };
  finding_ledger ledger;
  const auto stored = nlohmann::json::parse(text, nullptr, false);
  if (!stored.is_array()) return ledger;
  try {
    for (const auto& fields : stored) {
      auto& told = ledger.entries_[text_field(fields, "key")];
      told.name = text_field(fields, "name");
      told.severity = text_field(fields, "severity");
      told.severities = fields.at("subjects").get<std::set<std::string>>();
      told.more_objects = fields.value("more", std::size_t{0});
      told.updated_ms = fields.value("updated_ms", std::int64_t{0});
      // An entry of release 0.5 is itself the only episode.
      for (const auto& object : fields.value("objects", nlohmann::json::array({fields})))
        told.episodes[text_field(object, "path")] = episode_in(object);
    }
  } catch (const nlohmann::json::exception&) {
    return {};
  }
  return ledger;
}

std::string finding_ledger::encode() const {
  auto stored = nlohmann::json::array();
  for (const auto& [key, told] : entries_) {
    auto objects = nlohmann::json::array();
    for (const auto& [path, object] : told.episodes) {
      objects.push_back(nlohmann::json{{"path", path},
                                       {"text", object.text},
                                       {"open", object.is_open},
                                       {"returns", object.returns},
                                       {"sent_ms", object.sent_ms}});
    }
    stored.push_back(nlohmann::json{{"key", key},
                                    {"name", told.name},
                                    {"severity", told.severity},
                                    {"subjects", told.severities},
                                    {"objects", objects},
                                    {"more", told.more_objects},
                                    {"updated_ms", told.updated_ms}});
  }
  return json_text(stored);
}

/// Brings one entry up to date with the sightings.
class finding_ledger::round {
public:
  /// `used_bytes` are those of all episodes in the ledger.
  round(const finding_sightings& seen, const std::string& key, entry& told, std::size_t& used_bytes)
      : seen_(seen), told_(told), used_bytes_(used_bytes), found_{key, told.name, told.severity} {
    const auto present = std::ranges::find(seen.present(), key, &seen_finding::key);
    if (present != seen.present().end()) found_ = *present;
  }

  std::vector<finding_message> run() {
    begin_episodes();
    update();
    update_objects();
    end_episodes();
    TROUPE_CHECK(messages_.empty() || (messages_.back().what != change::ended) == told_.is_open(),
                 "the last message about a finding contradicts the ledger");
    return std::move(messages_);
  }

private:
  using change = finding_message::change;
  using paths = std::vector<std::string>;

  /// Returns false if the episode is open already.
  bool open(const std::string& path, const std::string& text) {
    const auto [known, is_new] = told_.episodes.try_emplace(path);
    auto& told = known->second;
    if (told.is_open) return false;
    told = {text, true, is_new ? 0 : std::min(told.returns + 1, max_returns), seen_.now_ms()};
    used_bytes_ += episode_bytes(path, text);
    return true;
  }

  void begin_episodes() {
    const bool was_open = told_.is_open();
    paths begun;
    for (const auto& [path, text] : found_.objects) {
      if (!seen_.lasts(found_.key, path)) continue;
      if (used_bytes_ >= max_episode_bytes && !told_.episodes.contains(path))
        ++unrecorded_;
      else if (open(path, text))
        begun.push_back(path);
    }
    if (has_unnamed() && open(unnamed_part, found_.text)) {
      begun.emplace_back(unnamed_part);
      told_.more_objects = found_.more_objects + unrecorded_;
    }
    if (begun.empty()) return;
    if (!was_open) told_.severities.clear();
    send(was_open ? change::changed : change::began, "Problem:" + listing(begun));
    std::erase(begun, unnamed_part);
    messages_.back().began = std::move(begun);
  }

  /// Reports a new severity, or a new number of unnamed objects.
  void update() {
    if (!has_unnamed() ||
        (told_.updated_ms != 0 && told_.updated_ms > seen_.now_ms() - min_update_interval_ms))
      return;
    const auto number = found_.more_objects + unrecorded_;
    const bool has_new_number =
        number != told_.more_objects && seen_.lasts(found_.key, number_part(found_));
    if (!has_new_number && told_.severities.contains(found_.severity)) return;
    TROUPE_CHECK(told_.is_open(), "a finding changes before it has begun");
    told_.more_objects = number;
    told_.updated_ms = seen_.now_ms();
    told_.episodes.at(unnamed_part).text = found_.text;
    send(change::changed, "Update: " + found_.text);
  }

  /// Reports the objects whose trouble has changed, such as a topic with another stalled group.
  void update_objects() {
    paths changed;
    for (const auto& [path, text] : found_.objects) {
      const auto known = told_.episodes.find(path);
      if (known == told_.episodes.end()) continue;
      auto& told = known->second;
      if (!told.is_open || told.sent_ms > seen_.now_ms() - min_update_interval_ms ||
          used_bytes_ >= max_episode_bytes || wording_of(text) == wording_of(told.text))
        continue;
      used_bytes_ += text.size();
      told.text = text;
      told.sent_ms = seen_.now_ms();
      changed.push_back(path);
    }
    if (!changed.empty()) send(change::changed, "Update:" + listing(changed));
  }

  [[nodiscard]] bool has_unnamed() const {
    return unrecorded_ > 0 || seen_.lasts(found_.key, unnamed_part);
  }

  [[nodiscard]] bool is_gone(const episode& told, const std::string& part) const {
    return seen_.absent_ms(found_.key, part) >=
           std::min(settling_ms << (2 * told.returns), max_settling_ms);
  }

  void end_episodes() {
    paths ended;
    // The unnamed part comes last, because its end depends on the others.
    for (auto next = told_.episodes.rbegin(); next != told_.episodes.rend(); ++next) {
      auto& [path, told] = *next;
      if (!told.is_open || !is_gone(told, path) || !is_gone(told, truncated_part)) continue;
      told.is_open = false;
      // Unnamed objects may only have got names, so their end is not announced before the
      // finding's.
      if (!path.empty() || is_gone(told, any_part))
        ended.insert(ended.begin(), path);
      else
        told.is_open = unrecorded_ > 0 || !told_.is_open();
      if (!told.is_open) told.sent_ms = seen_.now_ms();
    }
    if (ended.empty()) return;
    found_.advice.clear();
    // An object whose ACL was closed has only lost its name.
    const auto* const opening =
        found_.more_objects > 0 ? "Resolved, or hidden by an ACL:" : "Resolved:";
    send(told_.is_open() ? change::changed : change::ended, opening + listing(ended));
    std::erase(ended, unnamed_part);
    messages_.back().ended = std::move(ended);
  }

  [[nodiscard]] std::string listing(const paths& listed) const {
    std::string text;
    for (std::size_t i = 0; i < listed.size(); ++i) {
      const auto& sentence = told_.episodes.at(listed[i]).text;
      if (i > 0 && text.size() + sentence.size() > max_listing_bytes)
        return troupe::formatted("{} And {} more.", text, listed.size() - i);
      text += " " + sentence;
    }
    return text;
  }

  void send(change what, std::string text) {
    told_.name = found_.name;
    told_.severity = found_.severity;
    told_.severities.insert(found_.severity);
    messages_.push_back(
        {what, {found_.key, found_.name, found_.severity, std::move(text), found_.advice}});
  }

  const finding_sightings& seen_;
  entry& told_;
  std::size_t& used_bytes_;
  seen_finding found_;          ///< Without texts and objects if the finding is absent.
  std::size_t unrecorded_ = 0;  ///< Lasting objects for which the ledger has no room.
  std::vector<finding_message> messages_;
};

std::vector<finding_message> finding_ledger::advance(const finding_sightings& seen) {
  std::size_t used_bytes = 0;
  for (auto& [key, told] : entries_) {
    std::erase_if(told.episodes, [&](const auto& old) {
      return !old.second.is_open && old.second.sent_ms < seen.now_ms() - finding_memory_ms;
    });
    for (const auto& [path, object] : told.episodes)
      used_bytes += episode_bytes(path, object.text);
  }
  for (const auto& found : seen.present())
    if (entries_.size() < max_ledger_entries) entries_.try_emplace(found.key);
  std::vector<finding_message> messages;
  for (auto& [key, told] : entries_) {
    const auto sent_ms = told.newest().sent_ms;
    if (sent_ms > seen.now_ms() - gathering_ms && sent_ms <= seen.now_ms()) continue;
    for (auto& message : round{seen, key, told, used_bytes}.run())
      messages.push_back(std::move(message));
  }
  std::erase_if(entries_, [](const auto& told) { return told.second.episodes.empty(); });
  return messages;
}

}  // namespace triggers
