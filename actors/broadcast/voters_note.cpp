#include "actors/broadcast/voters_note.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <span>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/sdk/replace_file.hpp>

#include "runtime/base/internal/classic_stream.hpp"

namespace troupe::broadcast {
namespace {

constexpr const char* one_vote_each = "majority";
/// Of more voters there are too many sets to look at each.
constexpr std::size_t most_looked_at = 16;

/// One word for how the votes are counted: the same if the same sets of voters are quorums.
std::string way_to_count(const quorum_system& voters) {
  const auto& all = voters.voters();
  if (voters == quorum_system::majority(all)) return one_vote_each;
  if (all.size() > most_looked_at) return "weighted";
  std::uint64_t hash = 14'695'981'039'346'656'037u;  // FNV-1a over whether each set is one
  std::vector<server_id> some;
  for (std::uint32_t set = 0; set < (1U << all.size()); ++set) {
    some.clear();
    for (std::size_t i = 0; i < all.size(); ++i)
      if (((set >> i) & 1U) != 0) some.push_back(all[i]);
    hash = (hash ^ (voters.is_quorum(some) ? 1U : 0U)) * 1'099'511'628'211u;
  }
  return "weighted-" + std::to_string(hash);
}

std::string list_of(const std::vector<server_id>& servers) {
  return joined(servers, " ", &server_id::value);
}

std::string content_of(sdk::disk& disk) {
  const auto file = disk.open(voters_file, sdk::disk::mode::read);
  if (!file) return {};
  // More than the ids of 254 servers.
  std::array<char, 2048> text{};
  const auto got = (*file)->read_at(0, std::as_writable_bytes(std::span{text}));
  return got ? std::string{text.data(), *got} : std::string{};
}

}  // namespace

std::string note_of(const quorum_system& voters) {
  return formatted("{} {}\n", way_to_count(voters), list_of(voters.voters()));
}

std::optional<std::string> objection_to(const std::string& note, const quorum_system& now) {
  if (note.empty() || note == note_of(now)) return {};
  internal::text_input words{note};
  std::string how;
  words >> how;
  std::vector<server_id> before, changed;
  for (std::uint32_t id = 0; words >> id;)
    before.push_back({id});
  std::sort(before.begin(), before.end());
  std::set_symmetric_difference(before.begin(), before.end(), now.voters().begin(),
                                now.voters().end(), std::back_inserter(changed));
  const bool each_has_one = how == one_vote_each && now == quorum_system::majority(now.voters());
  if (each_has_one && changed.size() <= 1) return {};
  return formatted(
      "its voters were {}, and now they are {}{}", list_of(before), list_of(now.voters()),
      each_has_one ? "" : ", and the quorums differ when weights and groups are counted");
}

std::optional<std::string> objection_to_voters(sdk::disk& disk, const quorum_system& now,
                                               bool is_shared) {
  const auto note = content_of(disk);
  if (is_shared) {
    if (const auto why = objection_to(note, now)) {
      return formatted("the history in {} belongs to an ensemble: {}. Members with such different "
                       "quorums can elect two leaders at once and lose acknowledged writes. Add or "
                       "remove one voter at a time, on all members; for larger changes, or with "
                       "weights or groups, see docs/operate/ensembles.md. If this member was only "
                       "offline, and the others already serve with this list, remove {}",
                       disk.full_path(""), *why, disk.full_path(voters_file));
    }
  }
  // A full disk is no reason not to start: then the older note counts.
  if (note != note_of(now)) static_cast<void>(sdk::replace_file(disk, voters_file, note_of(now)));
  return {};
}

}  // namespace troupe::broadcast
