#include "runtime/server/offline/downloaded_history.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <span>
#include <string>
#include <system_error>
#include <utility>

#include <troupe/base/text.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/log_walk.hpp"

namespace troupe::offline {
namespace {

sdk::io_error download_is_read_only() {
  return {EROFS, "downloaded files cannot be changed; report this as a bug"};
}

std::string download_directory() {
  const char* named = std::getenv("TMPDIR");  // NOLINT(concurrency-mt-unsafe): never set here.
  return named != nullptr && *named != '\0' ? named : "/tmp";
}

failure download_not_stored() {
  const auto reason = std::generic_category().message(errno);
  return {formatted("the server's files cannot be stored in {}: {}; set TMPDIR to a writable "
                    "directory with more space",
                    download_directory(), reason)};
}

int open_unnamed_file() {
  const auto directory = download_directory();
  const int unnamed = ::open(directory.c_str(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
  if (unnamed >= 0) return unnamed;
  auto name = directory + "/troupe-XXXXXX";
  const int named = ::mkostemp(name.data(), O_CLOEXEC);
  if (named >= 0) ::unlink(name.c_str());
  return named;
}

/// A range of the download.
class downloaded_file final : public sdk::file {
public:
  downloaded_file(int fd, std::uint64_t begin, std::uint64_t size,
                  const downloaded_history::progress_callback& progress)
      : fd_(fd), begin_(begin), size_(size), progress_(progress) {}

  sdk::io_result<std::size_t> read_at(std::uint64_t offset, std::span<std::byte> into) override {
    if (offset >= size_) return std::size_t{0};
    if (progress_) progress_(begin_ + offset);
    const auto got = ::pread(fd_, into.data(), std::min<std::uint64_t>(into.size(), size_ - offset),
                             static_cast<off_t>(begin_ + offset));
    if (got >= 0) return static_cast<std::size_t>(got);
    const int code = errno;
    return sdk::io_error{code,
                         formatted("the download in {} cannot be read: {}; check that disk, or set "
                                   "TMPDIR to another directory",
                                   download_directory(), std::generic_category().message(code))};
  }
  sdk::io_result<std::uint64_t> size() override { return size_; }

  sdk::io_status write_at(std::uint64_t, std::span<const std::byte>) override {
    return download_is_read_only();
  }
  sdk::io_status write_zeros(std::uint64_t, std::uint64_t) override {
    return download_is_read_only();
  }
  sdk::io_status sync() override { return download_is_read_only(); }
  sdk::io_status write_back(std::uint64_t, std::uint64_t) override {
    return download_is_read_only();
  }
  sdk::io_status truncate(std::uint64_t) override { return download_is_read_only(); }

private:
  const int fd_;
  const std::uint64_t begin_, size_;
  const downloaded_history::progress_callback& progress_;
};

}  // namespace

/// Shows the download as a read-only data directory.
class downloaded_history::files final : public sdk::disk {
public:
  files(int descriptor, history_manifest listed) : fd(descriptor), manifest(std::move(listed)) {}
  ~files() override { ::close(fd); }
  files(const files&) = delete;
  files& operator=(const files&) = delete;

  sdk::io_result<std::unique_ptr<sdk::file>> open(const std::string& path, mode) override {
    std::uint64_t begin = 0;
    for (const auto& file : manifest.files) {
      if (file.path == path) {
        return std::unique_ptr<sdk::file>{
            std::make_unique<downloaded_file>(fd, begin, file.size, progress)};
      }
      begin += file.size;
    }
    return sdk::io_error{ENOENT, formatted("the server has not sent its file {}; connect to "
                                           "another ensemble member, or use a backup",
                                           path)};
  }
  sdk::io_result<std::vector<std::string>> list(const std::string& path) override {
    std::vector<std::string> names;
    for (const auto& file : manifest.files) {
      if (file.path.starts_with(path + "/")) names.push_back(file.path.substr(path.size() + 1));
    }
    return names;
  }
  [[nodiscard]] std::string full_path(const std::string& path) const override {
    return "the server's " + path;
  }

  sdk::io_status make_directory(const std::string&) override { return download_is_read_only(); }
  sdk::io_status rename(const std::string&, const std::string&) override {
    return download_is_read_only();
  }
  sdk::io_status remove(const std::string&) override { return download_is_read_only(); }
  sdk::io_status sync_directory(const std::string&) override { return download_is_read_only(); }
  sdk::io_result<std::unique_ptr<sdk::directory_lock>> lock() override {
    return download_is_read_only();
  }
  std::uint64_t free_bytes() override { return 0; }

  const int fd;
  const history_manifest manifest;
  progress_callback progress;
};

downloaded_history::downloaded_history(std::unique_ptr<files> stored, storage::shared_keys keys)
    : files_(std::move(stored)), keys_(std::move(keys)) {}
downloaded_history::downloaded_history(downloaded_history&&) noexcept = default;
downloaded_history& downloaded_history::operator=(downloaded_history&&) noexcept = default;
downloaded_history::~downloaded_history() = default;

result<downloaded_history> downloaded_history::create(history_manifest manifest,
                                                      storage::shared_keys keys) {
  const int fd = open_unnamed_file();
  if (fd < 0) return download_not_stored();
  return downloaded_history{std::make_unique<files>(fd, std::move(manifest)), std::move(keys)};
}

std::optional<failure> downloaded_history::append(std::string_view bytes) {
  while (!bytes.empty()) {
    const auto written = ::write(files_->fd, bytes.data(), bytes.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return download_not_stored();
    bytes.remove_prefix(static_cast<std::size_t>(written));
  }
  return {};
}

const history_manifest& downloaded_history::manifest() const noexcept { return files_->manifest; }

std::uint64_t downloaded_history::total_bytes() const noexcept {
  std::uint64_t total = 0;
  for (const auto& file : manifest().files)
    total += file.size;
  return total;
}

void downloaded_history::on_progress(progress_callback callback) {
  files_->progress = std::move(callback);
}

result<stored_tree> downloaded_history::load_tree() {
  const auto& listed = manifest().files;
  const bool has_snapshot = !listed.empty() && listed.front().path.ends_with(".snapshot");
  auto tree = has_snapshot ? stored_tree::load_snapshot(*files_, listed.front().path, keys_)
                           : stored_tree{};
  if (!tree) return tree;
  const auto point = manifest().point;
  const auto apply = [&](const txn& decided, std::uint64_t hash) -> result<bool> {
    if (auto bad = tree->apply(decided, hash)) return *bad;
    return decided.zxid < point;
  };
  if (tree->last() < point) {
    if (auto bad = read_log(tree->last(), apply)) return *bad;
  }
  if (tree->last() == point) return tree;
  return failure{formatted("the server's files do not contain transaction {}; connect to another "
                           "ensemble member, or use a backup",
                           storage::to_text(point))};
}

std::optional<failure> downloaded_history::read_log(zxid after, const visitor& visit) const {
  if (after >= manifest().newest) return {};
  storage::log_extent extent{{}, {}, manifest().newest};
  for (const auto& file : manifest().files) {
    const auto name = std::string_view{file.path}.substr(file.path.find('/') + 1);
    const auto number = storage::number_in(name, ".log");
    if (!number) continue;
    if (auto bad = check_key(*files_, file.path, keys_)) return bad;
    auto reader = storage::segment_reader::open(*files_, 0, *number);
    const auto found = reader ? reader->header() : reader.error();
    if (!found) return failure{found.error().message};
    const auto& header = found->header;
    if (!header)
      return failure{files_->full_path(file.path) +
                     " has a corrupt header; connect to another ensemble member, or use a backup"};
    if (header->previous <= after) extent.segments.clear();
    extent.segments.push_back({*number, {header->previous, header->history_hash}});
    extent.end = {*number, file.size};
  }
  if (extent.segments.empty() || extent.segments.front().before.zxid > after)
    return failure{formatted("the server has not sent the log after {}; connect to another "
                             "ensemble member, or use a backup",
                             storage::to_text(after))};
  storage::log_walk walk{*files_, manifest().instance, std::move(extent), keys_};
  return decode_log(*files_, walk, after, visit);
}

}  // namespace troupe::offline
