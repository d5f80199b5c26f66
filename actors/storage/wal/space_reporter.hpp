/// Notifies the broadcast and the operator when the disk becomes full, or has space again.
#pragma once

#include <troupe/sdk/log.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/wal/context.hpp"

namespace troupe::storage {

/// Space is available only while both the log and the epochs can be written.
class space_reporter {
public:
  enum class source { log, epochs };

  explicit space_reporter(wal_context& context) : context_(context) {}

  /// `reason` is the disk's error, if `from` has no space.
  void update(source from, bool has_space, const std::string& reason = {}) {
    const bool before = log_has_space_ && epochs_have_space_;
    (from == source::log ? log_has_space_ : epochs_have_space_) = has_space;
    const bool available = log_has_space_ && epochs_have_space_;
    if (available == before) return;
    const auto path = context_.ports.disk.full_path(log_directory);
    if (available)
      sdk::log::info("space_available", {{"path", path}});
    else
      sdk::log::error("no_space", {{"path", path},
                                   {"reason", reason},
                                   {"do", "see \"Full disk\" in docs/operate/troubleshooting.md"}});
    context_.log_client.send(messages::space_changed{available, path});
  }

private:
  wal_context& context_;
  bool log_has_space_ = true;
  bool epochs_have_space_ = true;
};

}  // namespace troupe::storage
