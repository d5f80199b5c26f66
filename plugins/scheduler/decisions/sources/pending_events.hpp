/// The znodes below `events/JOB`. Each becomes a run when the job can take it: first the events
/// that clients have created, by name, and then the messages of other recipes, by arrival.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// The limit of a job's waiting events and messages.
inline constexpr std::size_t most_events = 1000;

/// Returns the reason why the job takes no further event or message, or nothing.
std::optional<std::string> too_many_events(troupe::tree_view& tree, const layout& paths,
                                           std::string_view job);

/// Whether a child of `events/JOB` holds a message. No client may create such a name.
bool is_stored_message(std::string_view name);

/// Stores a message for the job that it names, or refuses it. It runs in the sender's decision, so
/// it changes no record of `with`, which needs no commit.
void receive_message(book& with, const troupe::recipe_message& message);

/// Offers a run for each event and message, and deletes the znodes that are dealt with.
void offer_events(book& with, const std::string& job);
/// Whether the job's first event or message needs only room.
bool has_admissible_event(book& with, const std::string& job);

}  // namespace scheduler
