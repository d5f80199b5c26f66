/// Reads the list of a job's offers, which is the data of its backlog's parent znode.
#pragma once

#include <set>
#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// The paths of a job's offers.
using offer_set = std::set<std::string>;

offer_set stored_offers(book& with, const std::string& job);

/// Whether the job has offers, and a batch has found for each that no worker matches its class.
bool are_offers_unmatched(book& with, const std::string& job);

}  // namespace scheduler
