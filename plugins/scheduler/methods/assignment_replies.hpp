/// Writes assignments and the details of their tasks into the replies to `poll` and `report`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/znodes/text.hpp"
#include "decisions/calls/native.hpp"
#include "decisions/workers/assigning.hpp"
#include "methods/codec/result_fields.hpp"
#include "methods/poll_directory.hpp"

namespace scheduler {

/// The features of a worker that shape its replies.
struct reply_features {
  bool takes_next_tasks = false;
  bool has_brief_polls = false;
};

reply_features reply_features_of(book& with, const std::string& worker);

/// Adds the details that save a worker its call of `describe_task`, up to a limit for each
/// decision.
class details_writer {
public:
  enum class source : std::uint8_t {
    tree,  ///< The records may be corrupt.
    book,  ///< The decision has assigned the tasks, and so has read their records.
  };

  /// For `source::tree`, `with` must have committed its records.
  details_writer(book& with, source records) : with_(with), source_(records) {}

  /// Adds nothing if `describe_task` would refuse the caller. `to` has a field `details`.
  /// Returns the added bytes.
  std::size_t add(const task_name& name, const troupe::identities& caller, auto to) {
    const auto details = read(name, caller);
    if (!details) return 0;
    put_fields(*details, to.initDetails());
    const auto added = to.getDetails().totalSize().wordCount * sizeof(capnp::word);
    bytes_ += added;
    return added;
  }
  [[nodiscard]] bool is_full() const noexcept { return tasks_ >= max_tasks || bytes_ >= max_bytes; }
  /// Returns the assignment of a task that the decision has assigned, and else nothing.
  std::optional<assignment_text> new_assignment(const task_name& name);

private:
  static constexpr std::size_t max_tasks = 128, max_bytes = 64 << 10;

  std::optional<task_details> read(const task_name& name, const troupe::identities& caller);

  book& with_;
  const source source_;
  std::size_t tasks_ = 0, bytes_ = 0;
  std::string visible_job_;  ///< `viewer_` has the right to look at it.
  troupe::identities viewer_;
};

/// Writes the assignments of one reply. With brief polls, a reply delivers only about as much as
/// one large task has, because it delays the session's pings on a slow link.
class assignment_writer {
public:
  assignment_writer(details_writer& details, const troupe::identities& caller,
                    reply_features features)
      : details_(details), caller_(caller), is_limited_(features.has_brief_polls) {}

  /// Whether the reply may deliver a further task.
  [[nodiscard]] bool has_room() const noexcept {
    return !is_limited_ || (bytes_ < max_bytes && !details_.is_full());
  }
  /// The decision has just assigned the task.
  void put_next_task(const task_name& name, wire::NextTask::Builder to);
  /// Lists the whole inbox, and delivers the oldest of the entries whose names are new.
  void put_inbox(const std::vector<inbox_entry>& inbox,
                 const std::function<bool(const std::string&)>& is_new,
                 wire::Scheduler::PollResults::Builder to);

private:
  static constexpr std::size_t max_bytes = 48 << 10;

  void put_new(const assignment_text& assignment, wire::Assignment::Builder to) const;
  void put_stored(const inbox_entry& entry, wire::Assignment::Builder to) const;

  details_writer& details_;
  const troupe::identities& caller_;
  const bool is_limited_;
  std::size_t bytes_ = 0;  ///< Of the delivered tasks.
};

/// A decision's access to the waiting polls.
struct poll_access {
  std::shared_ptr<poll_directory> directory;
  poll_directory::ticket ticket = 0;
};

/// The results of polls by the numbers of their calls. They are valid once the decision commits.
using poll_answers = std::map<std::uint64_t, troupe::blob>;

/// Answers the polls of the workers that got tasks from `batch`, after `with` has committed. It
/// skips a poll that is too large or has to be refused; a decision of its own then serves that.
poll_answers answer_polls(book& with, const batch_reply& batch, const poll_access& polls);

}  // namespace scheduler
