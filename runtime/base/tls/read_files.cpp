#include <array>
#include <cerrno>
#include <system_error>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <troupe/base/text.hpp>
#include <troupe/base/tls.hpp>

#include "runtime/base/path_text.hpp"

namespace troupe::tls {
namespace {

failure system_failure() { return {std::generic_category().message(errno)}; }

result<std::string> read_regular_file(int descriptor) {
  struct ::stat info{};
  if (::fstat(descriptor, &info) != 0) return system_failure();
  if (!S_ISREG(info.st_mode)) return failure{"it is not a regular file"};
  std::string bytes;
  std::array<char, 16384> chunk{};
  while (bytes.size() <= max_file_size) {
    const auto size = ::read(descriptor, chunk.data(), chunk.size());
    if (size == 0) return bytes;
    if (size > 0) bytes.append(chunk.data(), static_cast<std::size_t>(size));
    if (size < 0 && errno != EINTR) return system_failure();
  }
  return failure{"it is larger than 16 MiB"};
}

result<std::string> read_named_file(const std::string& name) {
  // Without O_NONBLOCK, opening a named pipe would wait for a writer.
  const int descriptor = ::open(name.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (descriptor < 0) return system_failure();
  auto bytes = read_regular_file(descriptor);
  ::close(descriptor);
  return bytes;
}

}  // namespace

result<files> read_files(const settings& names) {
  files read{names, {}};
  for (const auto member : {&settings::certificate, &settings::key, &settings::password_file,
                            &settings::ca, &settings::crl}) {
    const auto& name = names.*member;
    if (name.empty()) continue;
    if (name.find("-----BEGIN") != std::string::npos)
      return failure{"PEM text was given in place of a file's name; write it to a file"};
    auto bytes = read_named_file(name);
    if (!bytes && member == &settings::password_file && !looks_like_path(name))
      return failure{formatted("cannot read the password file: {}; check its path, which is not "
                               "shown because it may be the password itself",
                               bytes.error().message)};
    if (!bytes)
      return failure{formatted("cannot read '{}': {}; check the path and the file's permissions",
                               name, bytes.error().message)};
    read.contents.*member = std::move(*bytes);
  }
  return read;
}

}  // namespace troupe::tls
