/// The requests that have not ended at this member.
#pragma once

#include <map>

#include "effects.hpp"

namespace troupe::groups::routing {

enum class place : std::uint8_t {
  router,     ///< Only during an event.
  partition,  ///< It waits for its partition's owner.
  key,        ///< This member serves its partition, and it waits for its entity.
  entity,
  peer,
};

struct request {
  std::string key;
  std::uint32_t partition = 0;
  std::uint64_t token = 0;  ///< Under which it was last forwarded.
  duration deadline{0};
  caller_kind caller = caller_kind::outside;
  bool is_from_peer = false;
  std::uint64_t alarm = 0;      ///< Set for a wake.
  place where = place::router;  ///< Changes only through `request_table::move`.
  member_id peer = 0;           ///< Valid in `place::peer`.

  [[nodiscard]] bool is_call() const noexcept { return caller != caller_kind::outside; }
};

class request_table {
public:
  explicit request_table(environment& shared) : shared_(shared) {}

  void add(request_id id, request added);
  [[nodiscard]] request& at(request_id id) { return requests_.at(id); }
  [[nodiscard]] bool contains(request_id id) const { return requests_.contains(id); }
  void move(request& moved, place target);
  void erase(request_id id);
  /// The request must have left the queue of its partition or key.
  void reject(request_id id, failure reason, const std::string& detail = {});

  /// Returns the requests whose deadlines have passed. The caller must end them.
  [[nodiscard]] std::vector<request_id> take_expired();
  template <class Predicate>
  [[nodiscard]] std::vector<request_id> select(Predicate matches) const {
    std::vector<request_id> ids;
    for (const auto& [id, entry] : requests_)
      if (matches(entry)) ids.push_back(id);
    return ids;
  }

  [[nodiscard]] bool is_empty() const noexcept { return requests_.empty(); }
  /// Counts the requests that wait for a partition or a key, apart from wakes.
  [[nodiscard]] std::size_t buffered() const noexcept { return buffered_; }
  [[nodiscard]] std::size_t wakes() const noexcept { return wakes_; }

private:
  environment& shared_;
  std::map<request_id, request> requests_;
  duration next_expiry_ = duration::max();  ///< No deadline is earlier.
  std::size_t buffered_ = 0, wakes_ = 0;
};

}  // namespace troupe::groups::routing
