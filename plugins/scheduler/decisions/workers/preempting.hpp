/// Tasks that give way to others with a higher priority.
#pragma once

#include <cstddef>

#include "decisions/nodes/book.hpp"
#include "decisions/workers/assigning.hpp"

namespace scheduler {

/// So often a task may lose its place; then it is left alone.
inline constexpr std::size_t most_preemptions = 3;

/// For waiting tasks that fit no worker as it is: where one with a lower priority is in the way,
/// they get its place at once, and it waits again. Of those in the way the least important priority
/// gives way first, and among equals the one that began last. Ageing does not count here. Where
/// there are many classes or workers, they have their turns. Returns how many gave way.
std::size_t preempt(book& with, const batch_limits& limits);

}  // namespace scheduler
