/// Takes exclusive use of the data directory.
#pragma once

#include "actors/storage/directory_watch.hpp"
#include "actors/storage/wal/context.hpp"

namespace troupe::storage {

/// Locks and recovers the directory, and from then on watches it for lost files.
class directory_opener {
public:
  using open_handler = std::function<void(std::shared_ptr<recovery>)>;

  directory_opener(wal_context& context, server_id server, open_handler on_open)
      : context_(context), server_(server), on_open_(std::move(on_open)) {}

  /// Calls `on_open` or fails the server. A member of an ensemble first waits for free space.
  void open();
  /// Fails the server if the directory, or the segment that `segment` names, loses a file.
  void watch(directory_watch::segment_source segment);
  void release();
  /// The format of new files. Constant after `open`.
  [[nodiscard]] const file_format& format() const noexcept { return format_; }

private:
  /// Fails unless the keys can decrypt every file.
  std::optional<failure> choose_format();
  void recover(std::uint64_t new_instance);
  void wait_for_space(std::uint64_t new_instance, const sdk::io_error& error);

  wal_context& context_;
  const server_id server_;
  const open_handler on_open_;
  file_format format_;
  std::unique_ptr<sdk::directory_lock> lock_;
  std::optional<directory_watch> watch_;
  sdk::timer retry_timer_;  ///< Null until an attempt has found no space.
};

}  // namespace troupe::storage
