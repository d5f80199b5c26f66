#include <troupe/sdk/origin_file.hpp>

#include <array>
#include <cerrno>
#include <span>

#include <troupe/sdk/replace_file.hpp>

namespace troupe::sdk {

result<history_origin> read_origin(disk& directory) {
  const auto opened = directory.open(origin_file, disk::mode::read);
  if (!opened && opened.error().code == ENOENT) return history_origin{};
  if (!opened) return failure{opened.error().message};
  std::array<char, 512> text{};
  const auto size = (*opened)->read_at(0, std::as_writable_bytes(std::span{text}));
  if (!size) return failure{size.error().message};
  if (const auto origin = decode_origin({text.data(), *size})) return *origin;
  return failure{directory.full_path(origin_file) +
                 " is corrupt or has a newer format than version 1. If a newer release wrote it, "
                 "run that release. Otherwise remove the file; it holds no znodes, and records how "
                 "the directory got its data"};
}

io_status write_origin(disk& directory, const history_origin& origin) {
  return replace_file(directory, origin_file, encode_origin(origin));
}

}  // namespace troupe::sdk
