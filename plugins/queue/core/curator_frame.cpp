#include "core/curator_frame.hpp"

#include <cstddef>

namespace queues {
namespace {

constexpr std::string_view frame_version{"\0\1\0\1", 4};
constexpr char item_mark = 1, end_mark = 2;
constexpr std::size_t length_bytes = 4;

}  // namespace

std::string write_frame(std::span<const std::string_view> items) {
  std::string frame{frame_version};
  for (const auto item : items) {
    frame += item_mark;
    for (std::size_t i = length_bytes; i-- > 0;)
      frame += static_cast<char>(item.size() >> (8 * i));
    frame += item;
  }
  return frame + end_mark;
}

std::optional<std::vector<std::string_view>> read_frame(std::string_view frame) {
  if (!frame.starts_with(frame_version)) return std::nullopt;
  frame.remove_prefix(frame_version.size());
  std::vector<std::string_view> items;
  while (frame.size() > length_bytes && frame.front() == item_mark) {
    std::size_t length = 0;
    for (const char byte : frame.substr(1, length_bytes))
      length = length << 8U | static_cast<unsigned char>(byte);
    frame.remove_prefix(1 + length_bytes);
    if (length > frame.size()) return std::nullopt;
    items.push_back(frame.substr(0, length));
    frame.remove_prefix(length);
  }
  if (frame.size() != 1 || frame.front() != end_mark) return std::nullopt;
  return items;
}

}  // namespace queues
