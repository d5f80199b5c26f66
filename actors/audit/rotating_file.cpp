#include "actors/audit/rotating_file.hpp"

#include <cerrno>
#include <cstddef>
#include <span>

namespace troupe::audit {
namespace {

/// A crash can leave an incomplete line, which must not merge with the next one.
sdk::io_status end_last_line(sdk::file& file, std::uint64_t& size) {
  if (size == 0) return {};
  constexpr std::byte newline{'\n'};
  std::byte last = newline;
  if (const auto read = file.read_at(size - 1, {&last, 1}); !read) return read.error();
  if (last == newline) return {};
  return file.write_at(size++, {&newline, 1});
}

}  // namespace

sdk::io_result<std::unique_ptr<sdk::file>> rotating_file::open_or_create() const {
  auto existing = disk.open(path, sdk::disk::mode::write_existing);
  if (existing || existing.error().code != ENOENT) return existing;
  const auto slash = path.rfind('/');
  const auto directory = slash == std::string::npos ? "" : path.substr(0, slash == 0 ? 1 : slash);
  if (auto error = disk.make_directory(directory)) return *error;
  auto created = disk.open(path, sdk::disk::mode::create);
  if (!created) return created;
  if (auto error = disk.sync_directory(directory)) return *error;
  return created;
}

sdk::io_status rotating_file::rotate() const {
  const auto name = [this](std::int64_t age) {
    return age == 0 ? path : path + "." + std::to_string(age);
  };
  for (auto age = max_old_files; age > 0; --age) {
    auto error = disk.rename(name(age - 1), name(age));
    if (error && error->code != ENOENT) return error;
  }
  return {};
}

sdk::io_status rotating_file::append(std::string_view lines) const {
  auto opened = open_or_create();
  if (!opened) return opened.error();
  auto& file = **opened;
  auto size = file.size();
  if (!size) return size.error();
  if (lines.empty()) return {};
  if (max_bytes != 0 && *size != 0 && *size + lines.size() > max_bytes) {
    if (auto error = rotate()) return error;
    return rotating_file{disk, path, 0, max_old_files}.append(lines);
  }
  if (auto error = end_last_line(file, *size)) return error;
  auto error = file.write_at(*size, std::as_bytes(std::span{lines}));
  if (!error) error = file.sync();
  // If this fails too, the next call ends the incomplete line.
  if (error) static_cast<void>(file.truncate(*size));
  return error;
}

}  // namespace troupe::audit
