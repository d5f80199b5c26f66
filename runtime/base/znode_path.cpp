#include <troupe/base/znode_path.hpp>

#include <cstddef>
#include <cstdio>

#include <troupe/base/text.hpp>

namespace troupe {
namespace {

/// ZooKeeper looks at UTF-16 code units and refuses surrogates, so nothing outside the basic
/// plane passes.
bool is_refused(char32_t c) noexcept {
  return c <= 0x1f || (c >= 0x7f && c <= 0x9f) || (c >= 0xd800 && c <= 0xf8ff) || c >= 0xfff0;
}

bool is_valid_component(std::string_view name) noexcept {
  return !name.empty() && name != "." && name != "..";
}

}  // namespace

bool is_valid_path(std::string_view path) noexcept {
  if (path.empty() || path.front() != '/') return false;
  if (path.size() == 1) return true;
  std::size_t start = 1;  // of a component
  for (std::size_t at = 1; at < path.size();) {
    const auto byte = static_cast<unsigned char>(path[at]);
    if (byte > '/' && byte < 0x7f) [[likely]] {
      ++at;
    } else if (byte == '/') {
      if (!is_valid_component(path.substr(start, at - start))) return false;
      start = ++at;
    } else {
      const auto character = decode_utf8(path.substr(at));
      if (character.bytes == 0 || is_refused(character.code_point)) return false;
      at += character.bytes;
    }
  }
  return is_valid_component(path.substr(start));
}

std::string sequence_suffix(std::int32_t counter) {
  char text[16];
  std::snprintf(text, sizeof text, "%010d", counter);
  return text;
}

namespace private_znodes {
namespace {

std::string private_path_of(std::initializer_list<std::string_view> parts) {
  std::size_t size = 0;
  for (const auto part : parts)
    size += part.size();
  std::string path;
  path.reserve(size);
  for (const auto part : parts)
    path += part;
  return path;
}

}  // namespace

std::string root(std::string_view mount) { return private_path_of({mount, "/", root_name}); }

std::string child(std::string_view mount, std::string_view name) {
  return private_path_of({mount, "/", root_name, "/", name});
}

std::string data_child(std::string_view mount, std::string_view name) {
  return private_path_of({mount, "/", root_name, "/", data, "/", name});
}

std::string relative(std::string_view name) { return private_path_of({root_name, "/", name}); }

std::string relative_data(std::string_view name) {
  return private_path_of({root_name, "/", data, "/", name});
}

}  // namespace private_znodes

}  // namespace troupe
