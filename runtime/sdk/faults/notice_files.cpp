#include "runtime/sdk/faults/notice_files.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <span>
#include <string_view>

#include <troupe/sdk/log.hpp>
#include <troupe/sdk/replace_file.hpp>

namespace troupe::sdk::faults {
namespace {

constexpr std::string_view notice_prefix = "handler_fault.";

void log_file_failure(const io_error& error) {
  log::warning("recipe_fault_file_failed",
               {{"reason", error.message},
                {"do", "if the reason names no remedy, check the data directory"}});
}

io_result<std::string> read_notice_file(disk& directory, const std::string& name) {
  auto file = directory.open(name, disk::mode::read);
  if (!file) return file.error();
  std::string bytes(sizeof(notice_buffer), '\0');
  const auto size = (*file)->read_at(0, std::as_writable_bytes(std::span{bytes}));
  if (!size) return size.error();
  bytes.resize(*size);
  return bytes;
}

/// Returns the error number, or 0.
int write_durably(int directory, const char* name, std::string_view bytes) noexcept {
  const int file = ::openat(directory, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (file < 0) return errno;
  errno = ENOSPC;  // A short write sets none.
  const bool stored =
      ::write(file, bytes.data(), bytes.size()) == static_cast<ssize_t>(bytes.size()) &&
      ::fdatasync(file) == 0 && ::fsync(directory) == 0;
  const int error = stored ? 0 : errno;
  ::close(file);
  return error;
}

}  // namespace

std::array<char, 32> notice_file_name(std::uint64_t id) noexcept {
  std::array<char, 32> name{};
  std::array<char, 16> digits{};
  auto* const end = std::to_chars(digits.begin(), digits.end(), id, 16).ptr;
  auto* const padding = std::ranges::copy(notice_prefix, name.data()).out;
  std::copy(digits.begin(), end, std::fill_n(padding, digits.end() - end, '0'));
  return name;
}

std::vector<fault_notice> load_notices(disk& directory, std::size_t max_notices) {
  std::vector<fault_notice> notices;
  const auto names = directory.list("");
  if (!names) return notices;  // A server in memory has no directory; storage reports the rest.
  for (const auto& name : *names) {
    if (!name.starts_with(notice_prefix)) continue;
    const auto bytes = read_notice_file(directory, name);
    if (!bytes) {
      log_file_failure(bytes.error());
      continue;
    }
    auto notice = decode_fault_notice(*bytes);
    if (notice && name == notice_file_name(notice->id).data()) {
      notices.push_back(*std::move(notice));
      continue;
    }
    if (const auto failed = directory.remove(name)) {
      log_file_failure(*failed);
      continue;
    }
    const auto reason = directory.full_path(name) +
                        " held no valid fault notice and was deleted; no action is needed";
    log::warning("recipe_fault_file_failed", {{"reason", reason}});
  }
  std::ranges::stable_sort(notices, {}, &fault_notice::time);
  while (notices.size() > max_notices) {
    remove_notice(directory, notices.front().id);
    notices.erase(notices.begin());
  }
  return notices;
}

io_status store_notice(disk& directory, const fault_notice& notice) {
  return replace_file(directory, notice_file_name(notice.id).data(), encode(notice));
}

int store_notice(const std::string& directory, const notice_view& notice) {
  notice_buffer buffer;
  const auto bytes = encode_into(buffer, notice);
  const int opened = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (opened < 0) return errno;
  const int error = write_durably(opened, notice_file_name(notice.id).data(), bytes);
  ::close(opened);
  return error;
}

void remove_notice(disk& directory, std::uint64_t id) {
  if (const auto failed = directory.remove(notice_file_name(id).data())) log_file_failure(*failed);
}

}  // namespace troupe::sdk::faults
