/// Load balancing over the instances of one service. The server uses it for `pick`, and a C++
/// client can use it over a watched list. The Python package maps keys to the same instances.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/prng.hpp>

namespace troupe::discovery {

struct endpoint {
  std::string id = {}, address = {};
  std::uint16_t port = 0;
  std::uint32_t weight = 1;
  std::string zone = {};
  std::vector<std::string> tags = {};
  std::uint32_t load = 0;  ///< As the instance has reported it, such as requests in flight.
};

/// In the order of `Strategy` in discovery.capnp.
enum class strategy : std::uint8_t { weighted, random, round_robin, least_loaded, hash };

struct pick_options {
  strategy by = strategy::weighted;
  std::string_view key = {};   ///< For `hash`. It also makes the canary and zone choices sticky.
  std::string_view zone = {};  ///< Preferred while it is not overloaded.
  std::string_view tag = {};   ///< Required.
  std::string_view canary_tag = {};
  std::uint32_t canary_percent = 0;  ///< The share of the instances that have `canary_tag`.
  std::vector<std::string_view> exclude = {};  ///< The ids that a retry has already tried.
  std::function<bool(const std::string& id)> admits = {};  ///< If set, it filters the instances.
};

/// Holds the available instances. Not thread-safe. A pick takes time linear in their number.
class picker {
public:
  explicit picker(std::uint64_t seed) : random_(seed) {}
  picker(picker&&) = default;
  picker& operator=(picker&&) = default;

  /// Adds or replaces an instance. A weight of zero removes it.
  void set(endpoint available) {
    if (available.weight == 0) return erase(available.id);
    if (!entries_.contains(available.id)) all_.clear();
    auto& known = entries_[available.id];
    known.hash = hash_of(available.id);
    known.instance = std::move(available);
  }
  void erase(const std::string& id) {
    if (entries_.erase(id) > 0) all_.clear();
  }

  /// Applies the results of the method `list`. Pass `version()` to the next call.
  template <class ListResults>
  void apply(const ListResults& results) {
    if (results.getComplete()) {
      entries_.clear();
      all_.clear();
    }
    for (const auto id : results.getRemoved())
      erase(id);
    for (const auto listed : results.getInstances()) {
      const bool available = listed.getState() == decltype(listed.getState())::AVAILABLE;
      endpoint made{listed.getId(), listed.getAddress(), listed.getPort(),
                    available ? listed.getWeight() : 0, listed.getZone()};
      made.load = listed.getLoad();
      for (const auto tag : listed.getTags())
        made.tags.emplace_back(tag.cStr());
      set(std::move(made));
    }
    version_ = results.getVersion();
  }
  [[nodiscard]] std::uint64_t version() const noexcept { return version_; }

  /// Returns null if no instance qualifies. The result is valid until the next change.
  const endpoint* pick(const pick_options& options) {
    select_candidates(options);
    if (candidates_.empty()) return nullptr;
    switch (options.by) {
    case strategy::weighted:
      return &by_weight().instance;
    case strategy::random:
      return &candidates_[random_.below(candidates_.size())]->instance;
    case strategy::round_robin:
      return &by_turn().instance;
    case strategy::least_loaded:
      return &by_load().instance;
    case strategy::hash:
      return &by_hash(hash_of(options.key)).instance;
    }
    return nullptr;
  }

private:
  struct entry {
    endpoint instance;
    std::uint64_t hash = 0;       ///< Of the id.
    std::int64_t credit = 0;      ///< Of smooth weighted round robin.
    std::uint64_t last_turn = 0;  ///< When round robin chose it last; zero if never.
  };
  struct totals {
    double weight = 0, load = 0;
    void add(const endpoint& instance) {
      weight += instance.weight;
      load += instance.load;
    }
    /// The load that a part with this weight may carry: a quarter above its share.
    [[nodiscard]] double bound(double part) const {
      return std::ceil(1.25 * (load + 1) * part / weight);
    }
  };

  /// The finalizer of splitmix64.
  static std::uint64_t mix(std::uint64_t bits) {
    bits = (bits ^ (bits >> 30U)) * 0xbf58476d1ce4e5b9U;
    bits = (bits ^ (bits >> 27U)) * 0x94d049bb133111ebU;
    return bits ^ (bits >> 31U);
  }
  /// FNV-1a, mixed.
  static std::uint64_t hash_of(std::string_view text) {
    std::uint64_t bits = 0xcbf29ce484222325U;
    for (const char byte : text)
      bits = (bits ^ static_cast<unsigned char>(byte)) * 0x100000001b3U;
    return mix(bits);
  }
  /// Maps to the open interval from 0 to 1.
  static double fraction(std::uint64_t bits) {
    return (static_cast<double>(bits >> 12U) + 0.5) * 0x1p-52;
  }
  static bool has_tag(const entry& known, std::string_view tag) {
    return std::ranges::find(known.instance.tags, tag) != known.instance.tags.end();
  }

  double draw(std::string_view key, std::uint64_t salt) {
    return fraction(key.empty() ? random_() : mix(hash_of(key) + salt));
  }
  /// Keeps the candidates that satisfy `wanted`, unless none does.
  template <class Predicate>
  void prefer(Predicate wanted) {
    if (std::ranges::any_of(candidates_, wanted))
      std::erase_if(candidates_, [&](const entry* known) { return !wanted(known); });
  }

  void select_candidates(const pick_options& options) {
    if (all_.empty()) {
      for (auto& [id, known] : entries_)
        all_.push_back(&known);
    }
    candidates_ = all_;
    if (!options.tag.empty())
      std::erase_if(candidates_, [&](const entry* known) { return !has_tag(*known, options.tag); });
    for (const auto id : options.exclude) {
      if (const auto tried = entries_.find(std::string{id}); tried != entries_.end())
        std::erase(candidates_, &tried->second);
    }
    if (options.admits)
      std::erase_if(candidates_,
                    [&](const entry* known) { return !options.admits(known->instance.id); });
    if (!options.canary_tag.empty()) {
      const bool canary = draw(options.key, 1) * 100 < options.canary_percent;
      prefer([&](const entry* known) { return has_tag(*known, options.canary_tag) == canary; });
    }
    if (options.zone.empty() || candidates_.empty()) return;
    totals all, local;
    for (const auto* known : candidates_) {
      all.add(known->instance);
      if (known->instance.zone == options.zone) local.add(known->instance);
    }
    const bool stays = draw(options.key, 2) * local.load <= all.bound(local.weight);
    prefer([&](const entry* known) { return (known->instance.zone == options.zone) == stays; });
  }

  entry& by_weight() {
    auto* best = candidates_.front();
    std::int64_t total = 0;
    for (auto* known : candidates_) {
      known->credit += known->instance.weight;
      total += known->instance.weight;
      if (known->credit > best->credit) best = known;
    }
    best->credit -= total;
    return *best;
  }

  /// A shared counter would starve instances when picks with different filters alternate.
  entry& by_turn() {
    auto* best = candidates_[random_.below(candidates_.size())];
    for (auto* known : candidates_)
      if (known->last_turn < best->last_turn) best = known;
    best->last_turn = ++turns_;
    return *best;
  }

  /// The better of two, because the exact minimum would get all traffic until its next report.
  entry& by_load() {
    const auto count = candidates_.size();
    const auto index = random_.below(count);
    auto& first = *candidates_[index];
    if (count == 1) return first;
    auto& second = *candidates_[(index + 1 + random_.below(count - 1)) % count];
    return std::uint64_t{first.instance.load} * second.instance.weight <=
                   std::uint64_t{second.instance.load} * first.instance.weight
               ? first
               : second;
  }

  /// Weighted rendezvous hashing. Unlike a ring, it needs no rebuild after a change.
  entry& by_hash(std::uint64_t key) {
    totals all;
    for (const auto* known : candidates_)
      all.add(known->instance);
    auto* best = candidates_.front();
    double best_score = 0;
    for (auto* known : candidates_) {
      const double weight = known->instance.weight;
      const double point = fraction(mix(known->hash ^ key));
      // The score is at most weight / (1 - point), which spares most logarithms.
      if (weight < best_score * (1 - point) || known->instance.load >= all.bound(weight)) continue;
      if (const double score = weight / -std::log(point); score > best_score) {
        best = known;
        best_score = score;
      }
    }
    return *best;
  }

  prng random_;
  std::map<std::string, entry> entries_;
  std::vector<entry*> all_;         ///< All of `entries_`, which is slow to walk; or empty.
  std::vector<entry*> candidates_;  ///< Of the pick in progress.
  std::uint64_t turns_ = 0, version_ = 0;
};

}  // namespace troupe::discovery
