#include "actors/peer/link/affiliation.hpp"

#include <iomanip>
#include <sstream>

namespace troupe::peer {
namespace {

std::string describe_ensemble(std::uint64_t id) {
  if (id == 0) return "has data but no ensemble id";
  std::ostringstream text;
  text << "belongs to ensemble " << std::hex << std::setfill('0') << std::setw(16) << id;
  return text.str();
}

/// Protects ensembles that have no id yet, and those whose id file was copied.
bool lineages_differ(const role::peer::affiliation& own, const hello& other) noexcept {
  return !own.empty && !other.empty && own.lineage != 0 && other.lineage != 0 &&
         own.lineage != other.lineage;
}

}  // namespace

bool ids_differ(const role::peer::affiliation& own, const hello& other) noexcept {
  return own.ensemble != 0 && other.ensemble != 0 && own.ensemble != other.ensemble;
}

bool is_foreign(const role::peer::affiliation& own, const hello& other) noexcept {
  return ids_differ(own, other) || lineages_differ(own, other) ||
         (own.strict && other.ensemble == 0 && !other.empty);
}

std::string describe_foreign(std::uint64_t own, std::uint64_t other) {
  const auto difference = own == other ? "the two servers' histories have different origins"
                                       : "the other server " + describe_ensemble(other) +
                                             ", and this server " + describe_ensemble(own);
  return difference +
         ". Correct members or node.data_dir of the misplaced server. To make it a member of the "
         "other ensemble, give it an empty data directory";
}

}  // namespace troupe::peer
