#include "actors/storage/directory_watch.hpp"

#include <cerrno>
#include <chrono>
#include <utility>

#include <troupe/base/text.hpp>

#include "actors/storage/core/file_names.hpp"

namespace troupe::storage {
namespace {

constexpr nanoseconds check_interval = std::chrono::milliseconds{200};

/// Returns the message of an error that proves a loss. Other errors, such as a lack of file
/// descriptors, prove nothing and yield an empty text.
std::string loss_in(const sdk::io_error& error) {
  const bool lost = error.code == ENOENT || error.code == ENOTDIR || error.code == ESTALE;
  return lost ? error.message : std::string{};
}

/// A file that stays open between checks: only an open file can tell that its path now leads to a
/// copy.
class watched_file {
public:
  /// Returns what happened to the file, or an empty text.
  std::string find_loss(sdk::disk& disk, const std::string& path, std::uint64_t min_bytes) {
    auto opened = disk.open(path, sdk::disk::mode::write_existing);
    if (!opened) return loss_in(opened.error());
    if (path != path_) {
      path_ = path;
      file_ = std::move(*opened);
    }
    const auto size = file_->size();
    if (!size) return loss_in(size.error());
    if (*size >= min_bytes) return {};
    return formatted("{} was shortened to {} bytes", disk.full_path(path), *size);
  }

private:
  std::string path_;                 ///< The path of the previous check; empty before the first.
  std::unique_ptr<sdk::file> file_;  ///< The file that `path_` named when it was first checked.
};

}  // namespace

class directory_watch::files {
public:
  std::string find_loss(sdk::disk& disk, position segment) {
    // No start succeeds without these files.
    for (const auto* path : {identity_file, epochs_file}) {
      const auto opened = disk.open(path, sdk::disk::mode::read);
      if (!opened) return loss_in(opened.error());
    }
    auto loss = tail_.find_loss(disk, tail_file, 0);
    if (!loss.empty() || segment.segment == 0) return loss;
    return segment_.find_loss(disk, segment_path(segment.segment), segment.offset);
  }

private:
  watched_file tail_;  ///< The server never replaces it, so it stands for the whole directory.
  watched_file segment_;
};

directory_watch::directory_watch(sdk::ports& ports, segment_source segment, loss_handler on_loss)
    : ports_(ports), lane_(ports.workers.new_lane("troupe-watch", sdk::priority::normal)),
      segment_(std::move(segment)), on_loss_(std::move(on_loss)),
      files_(std::make_shared<files>()) {
  // On a busy machine the first job can run after the first writes, and take a copy for the
  // original. That job reports any loss that this call finds.
  (void)files_->find_loss(ports_.disk, {});
  check();
}

void directory_watch::check() {
  const auto segment = segment_();
  const auto loss = std::make_shared<std::string>();
  ports_.workers.run(
      lane_,
      [&disk = ports_.disk, all = files_, segment, loss] { *loss = all->find_loss(disk, segment); },
      [this, alive = std::weak_ptr{alive_}, segment, loss] {
        if (alive.expired()) return;
        // If the log has moved on meanwhile, the server itself may have removed the segment.
        if (!loss->empty() && segment_() == segment) return on_loss_(std::move(*loss));
        check_at(ports_.clock.now() + (loss->empty() ? check_interval : nanoseconds{0}));
      });
}

void directory_watch::check_at(monotonic_time due) {
  timer_ = ports_.timers.after(due - ports_.clock.now(), [this, due] {
    if (ports_.clock.now() < due) return check_at(due);
    check();
  });
}

}  // namespace troupe::storage
