/// The workers as a decision finds them, and what they have.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/assignment/worker_index.hpp"
#include "core/znodes/text.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Workers that may be given tasks, with the room that they have.
struct roster {
  std::vector<open_worker> workers;
  std::string last;  ///< the name of the last one that was looked at
};

/// The worker as it can be given tasks; nothing if it cannot.
std::optional<indexed_worker> available_worker(book& with, const std::string& id);

/// Looks at most at `most` workers, from the one after `after` on and around.
roster workers_after(book& with, std::string_view after, std::size_t most);
/// The same from any one on.
roster any_workers(book& with, std::size_t most);

/// Any of them comes first, so that all have their turn where there are more than one decision may
/// look at.
template <class One>
void begin_anywhere(book& with, std::vector<One>& all) {
  if (all.empty()) return;
  const auto first = static_cast<std::ptrdiff_t>(with.random() % all.size());
  std::rotate(all.begin(), all.begin() + first, all.end());
}

/// So many of a pool, at most `most`, may still be given out.
std::size_t room_in_pool(book& with, const std::string& pool, std::size_t most);

/// A task that a worker has.
struct held_task {
  task_name name;
  task_record* record = nullptr;
  open_task what;
  bool is_suspect = false;  ///< It has lost a worker, so `what` lacks a demand (suspects.hpp).
  std::shared_ptr<const demand> placed = {};  ///< Owns `what.needs` if the run has a placement.
};

/// Reads what workers have, as much of it as one decision may look at.
class inbox_reader {
public:
  explicit inbox_reader(book& with) : with_(with) {}

  /// Tasks that this worker has, without those that are set aside, and those of which it has said
  /// something that nobody has read. The first one is any of them.
  std::vector<held_task> tasks_of(const std::string& worker);
  [[nodiscard]] bool is_exhausted() const noexcept { return records_ == 0; }

private:
  void read(const task_name& name, std::vector<held_task>& into);

  book& with_;
  std::size_t names_ = 10'000, records_ = 500;  ///< that may still be listed and read
};

}  // namespace scheduler
