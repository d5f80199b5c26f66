#include "actors/tree/core/reading/watch_table.hpp"

#include <algorithm>
#include <cstring>
#include <memory>
#include <new>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/check.hpp>

namespace troupe::tree {
namespace {

constexpr unsigned kind_bits = 4;
constexpr std::size_t most_watchers = (std::size_t{1} << (32 - kind_bits)) - 1;
/// Longer paths are on the heap.
constexpr std::size_t most_inline_path = 1024;
constexpr std::uint8_t all_kinds = watch_data | watch_child | watch_persistent | watch_recursive;

std::uint8_t kinds_of(watch_selector selector) noexcept {
  switch (selector) {
  case watch_selector::children:
    return watch_child;
  case watch_selector::data:
    return watch_data;
  case watch_selector::any:
    return all_kinds;
  case watch_selector::persistent:
    return watch_persistent;
  case watch_selector::persistent_recursive:
    return watch_recursive;
  }
  return 0;
}

/// Entries of ZooKeeper's two tables that these kinds stand for. One-shot and other watches of a
/// connection at one path are entries of their own.
std::uint64_t entries_of(std::uint8_t kinds) noexcept {
  return ((kinds & watch_data) ? 1 : 0) + ((kinds & watch_child) ? 1 : 0) +
         ((kinds & watch_persistent) ? 2 : 0) + ((kinds & watch_recursive) ? 1 : 0);
}

/// The budget charges only present watches, so a container must not keep the room of former ones.
template <class Container>
bool is_oversized(const Container& entries) noexcept {
  return entries.capacity() > 4 * entries.size() + 16;
}

}  // namespace

// ------------------------------------------------------------------ places

std::string_view watch_table::place::path() const noexcept {
  const char* const here = reinterpret_cast<const char*>(this + 1);
  if (path_size <= most_inline_path) return {here, path_size};
  const char* elsewhere = nullptr;
  std::memcpy(&elsewhere, here, sizeof elsewhere);
  return {elsewhere, path_size};
}

watch_table::handle watch_table::find(std::string_view path) const {
  if (places_by_length_[path.size() % length_classes] == 0) return slab_memory::none;
  const auto found = paths_.find(path);
  return found == paths_.end() ? slab_memory::none : *found;
}

watch_table::handle watch_table::make_place(std::string_view path) {
  const bool is_long = path.size() > most_inline_path;
  const auto made = memory_.allocate(sizeof(place) + (is_long ? sizeof(char*) : path.size()));
  auto* const here = ::new (memory_.at(made)) place;
  here->path_size = static_cast<std::uint32_t>(path.size());
  char* text = here->tail();
  if (is_long) {
    char* const elsewhere = new char[path.size()];
    std::memcpy(text, &elsewhere, sizeof elsewhere);
    text = elsewhere;
  }
  path.copy(text, path.size());
  paths_.insert(made);
  ++places_by_length_[path.size() % length_classes];
  return made;
}

void watch_table::remove_place(handle which) {
  auto& gone = at(which);
  paths_.erase(which);
  --places_by_length_[gone.path_size % length_classes];
  if (gone.path_size > most_inline_path) delete[] gone.path().data();
  std::destroy_at(&gone);
  memory_.release(which);
}

watch_table::~watch_table() {
  // Erasing keeps the other iterators valid, whereas each `begin` would scan the emptied slots.
  for (auto next = paths_.begin(); next != paths_.end();)
    remove_place(*next++);
}

// ---------------------------------------------------------------- watchers

std::uint32_t watch_table::number_of(watcher_id watcher) {
  const auto [known, is_new] = numbers_.try_emplace(watcher, 0);
  if (!is_new) return known->second;
  if (free_numbers_.empty()) {
    TROUPE_CHECK(watchers_.size() <= most_watchers,
                 "the number of connections with watches fits into the watch table");
    free_numbers_.push_back(static_cast<std::uint32_t>(watchers_.size()));
    watchers_.emplace_back();
  }
  known->second = free_numbers_.back();
  free_numbers_.pop_back();
  watchers_[known->second].id = watcher;
  return known->second;
}

bool watch_table::add(watcher_id watcher, std::string_view path, watch_kind kind,
                      const identities& who) {
  const auto watchers_before = numbers_.size();
  const auto number = number_of(watcher);
  auto& mine = watchers_[number];
  if (numbers_.size() != watchers_before) mine.who = who;
  if (!std::exchange(mine.has_added, true) && !unlimited_lanes_.contains(watcher.lane))
    budget_.open(mine.account, charged_client(who));
  auto where = find(path);
  const bool is_new = where == slab_memory::none || !mine.places.contains(where);
  if (is_new && !budget_.charge(mine.account, path.size())) return false;
  if (where == slab_memory::none) where = make_place(path);
  auto& here = at(where).watchers;
  const auto found = std::lower_bound(here.begin(), here.end(), entry{number << kind_bits});
  if (is_new) {
    here.insert(found, number << kind_bits | kind);
    if (mine.places.empty()) ++watching_;
    mine.places.insert(where);
  } else if ((*found & kind) != 0) {
    return true;
  } else {
    *found |= kind;
  }
  entries_ += entries_of(kind);
  if (kind == watch_recursive) ++recursive_;
  return true;
}

void watch_table::note_dropped(std::uint8_t kinds) noexcept {
  entries_ -= entries_of(kinds);
  if ((kinds & watch_recursive) != 0) --recursive_;
}

void watch_table::left(std::uint32_t number, handle where) {
  auto& mine = watchers_[number];
  budget_.release(mine.account, at(where).path_size);
  mine.places.erase(where);
  if (mine.places.empty()) --watching_;
  if (!mine.is_leaving && is_oversized(mine.places)) mine.places.rehash(0);
}

std::uint8_t watch_table::drop(handle where, std::uint32_t number, std::uint8_t kinds) {
  auto& here = at(where).watchers;
  const auto found = std::lower_bound(here.begin(), here.end(), entry{number << kind_bits});
  if (found == here.end() || *found >> kind_bits != number) return 0;
  const auto dropped = static_cast<std::uint8_t>(*found & kinds);
  note_dropped(dropped);
  *found &= ~entry{dropped};
  if ((*found & all_kinds) != 0) return dropped;
  here.erase(found);
  left(number, where);
  if (is_oversized(here)) here.shrink_to_fit();
  if (here.empty()) remove_place(where);
  return dropped;
}

bool watch_table::has(watcher_id watcher, std::string_view path, watch_selector selector) const {
  const auto number = numbers_.find(watcher);
  const auto where = find(path);
  if (number == numbers_.end() || where == slab_memory::none) return false;
  const auto& here = at(where).watchers;
  const auto found = std::lower_bound(here.begin(), here.end(), entry{number->second << kind_bits});
  return found != here.end() && *found >> kind_bits == number->second &&
         (*found & kinds_of(selector)) != 0;
}

bool watch_table::has_one_time_watch(std::string_view path) const {
  const auto where = find(path);
  return where != slab_memory::none && std::ranges::any_of(at(where).watchers, [](entry watcher) {
           return (watcher & (watch_data | watch_child)) != 0;
         });
}

std::size_t watch_table::watchers_at(std::string_view path) const {
  const auto where = find(path);
  return where == slab_memory::none ? 0 : at(where).watchers.size();
}

bool watch_table::remove(watcher_id watcher, std::string_view path, watch_selector selector) {
  const auto number = numbers_.find(watcher);
  const auto where = find(path);
  if (number == numbers_.end() || where == slab_memory::none) return false;
  return drop(where, number->second, kinds_of(selector)) != 0;
}

void watch_table::set_identities(watcher_id watcher, identities who) {
  watchers_[number_of(watcher)].who = std::move(who);
}

const identities& watch_table::identities_of(watcher_id watcher) const {
  static const identities nobody;
  const auto found = numbers_.find(watcher);
  return found == numbers_.end() ? nobody : watchers_[found->second].who;
}

void watch_table::remove_all(watcher_id watcher) {
  const auto found = numbers_.find(watcher);
  if (found == numbers_.end()) return;
  const bool has_backlog = needs_sweep();
  watchers_[found->second].is_leaving = true;
  leaving_.push_back(found->second);
  numbers_.erase(found);
  if (!has_backlog) spend_slice();
}

void watch_table::sweep() {
  renew_slice();
  spend_slice();
}

void watch_table::spend_slice() {
  for (; !leaving_.empty(); leaving_.pop_front()) {
    const auto number = leaving_.front();
    const auto& places = watchers_[number].places;
    if (places_to_sweep_.empty()) places_to_sweep_.assign(places.begin(), places.end());
    for (; !places_to_sweep_.empty(); places_to_sweep_.pop_back()) {
      if (slice_left_ == 0) return;
      --slice_left_;
      if (const auto where = places_to_sweep_.back(); places.contains(where))
        drop(where, number, all_kinds);
    }
    TROUPE_CHECK(places.empty(), "a removed watcher has gained a watch");
    places_to_sweep_.shrink_to_fit();
    budget_.close(watchers_[number].account);
    watchers_[number] = {};
    free_numbers_.push_back(number);
  }
}

void watch_table::remove_lane(std::uint32_t lane) {
  std::vector<watcher_id> gone;
  for (const auto& [id, number] : numbers_)
    if (id.lane == lane) gone.push_back(id);
  for (const auto id : gone)
    remove_all(id);
}

// ------------------------------------------------------------------ firing

std::vector<watcher_id> watch_table::consume(std::string_view path, std::uint8_t interested,
                                             std::uint8_t consumed) {
  std::vector<watcher_id> recipients;
  const auto where = find(path);
  if (where == slab_memory::none) return recipients;
  auto& here = at(where).watchers;
  auto kept = here.begin();
  for (const auto one : here) {
    const auto number = one >> kind_bits;
    if ((one & interested) != 0 && !watchers_[number].is_leaving)
      recipients.push_back(watchers_[number].id);
    note_dropped(static_cast<std::uint8_t>(one & consumed));
    const auto rest = one & ~entry{consumed};
    if ((rest & all_kinds) != 0)
      *kept++ = rest;
    else
      left(number, where);
  }
  here.erase(kept, here.end());
  if (here.empty())
    remove_place(where);
  else if (is_oversized(here))
    here.shrink_to_fit();
  std::sort(recipients.begin(), recipients.end());
  return recipients;
}

std::vector<watcher_id> watch_table::take_data(std::string_view path, const reach_test& reaches) {
  auto recipients = consume(path, watch_data | watch_persistent | watch_recursive, watch_data);
  if (recursive_ == 0) return recipients;
  const auto direct = recipients.size();
  for (std::size_t end = 0; path.size() > 1 && end != path.npos; end = path.find('/', end + 1)) {
    const auto above = path.substr(0, std::max<std::size_t>(end, 1));
    if (const auto where = find(above); where != slab_memory::none)
      for (const auto one : at(where).watchers) {
        const auto& watcher = watchers_[one >> kind_bits];
        if ((one & watch_recursive) == 0 || watcher.is_leaving) continue;
        if (!reaches || reaches(watcher.id, watcher.who, above)) recipients.push_back(watcher.id);
      }
  }
  if (recipients.size() == direct) return recipients;
  std::sort(recipients.begin(), recipients.end());
  recipients.erase(std::unique(recipients.begin(), recipients.end()), recipients.end());
  return recipients;
}

std::vector<watcher_id> watch_table::take_child(std::string_view path) {
  return consume(path, watch_child | watch_persistent, watch_child);
}

std::vector<std::pair<watcher_id, std::vector<std::string>>>
watch_table::data_watches(std::size_t most) const {
  std::vector<std::pair<watcher_id, std::vector<std::string>>> all;
  for (const auto& [id, number] : numbers_) {
    if (most == 0) break;
    std::vector<std::string> mine;
    for (const auto where : watchers_[number].places) {
      if (most == 0) break;
      --most;
      const auto& here = at(where);
      const auto found =
          std::lower_bound(here.watchers.begin(), here.watchers.end(), entry{number << kind_bits});
      if ((*found & all_kinds & ~entry{watch_child}) != 0) mine.emplace_back(here.path());
    }
    std::sort(mine.begin(), mine.end());
    if (!mine.empty()) all.emplace_back(id, std::move(mine));
  }
  std::sort(all.begin(), all.end());
  return all;
}

}  // namespace troupe::tree
