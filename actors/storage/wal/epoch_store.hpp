/// Makes promised and claimed epochs durable, and only then acknowledges them.
#pragma once

#include "actors/storage/wal/space_reporter.hpp"

namespace troupe::storage {

class epoch_store {
public:
  epoch_store(wal_context& context, journal& log, space_reporter& space, const epoch_facts& stored)
      : context_(context), log_(log), space_(space), stored_(stored) {}

  /// Answers with `epochs_written`. Retries for as long as space or file descriptors are lacking.
  void write(const messages::epochs& wanted);
  [[nodiscard]] const epoch_facts& stored() const noexcept { return stored_; }

private:
  void attempt();
  void on_written(const epoch_facts& written);
  void on_error(const sdk::io_error& error);

  wal_context& context_;
  journal& log_;
  space_reporter& space_;
  epoch_facts stored_;                       ///< Durable.
  std::optional<messages::epochs> pending_;  ///< The unanswered request.
  sdk::timer retry_timer_;
};

}  // namespace troupe::storage
