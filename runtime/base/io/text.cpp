#include <troupe/base/text.hpp>

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <system_error>

#include <kj/encoding.h>
#include <kj/io.h>

namespace troupe {

namespace {

kj::ArrayPtr<const char> text_array(std::string_view text) { return {text.data(), text.size()}; }

failure unreadable_file(const std::string& path) {
  return {formatted("{}: cannot read the file: {}", path, std::generic_category().message(errno))};
}

}  // namespace

std::string detail::format_erased(const char* pattern, std::format_args arguments) {
  return std::vformat(pattern, arguments);
}

std::string hex_number(std::uint64_t value, std::size_t min_digits) {
  std::array<char, 16> digits{};
  const auto* const end =
      std::to_chars(digits.data(), digits.data() + digits.size(), value, 16).ptr;
  const auto size = static_cast<std::size_t>(end - digits.data());
  std::string text(std::max(min_digits, size) - size, '0');
  text.append(digits.data(), size);
  return text;
}

// kj::encodeHex allocates memory for each byte, which is too slow for the hash of a request's
// token.
std::string to_hex(std::string_view bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text(2 * bytes.size(), '0');
  auto next = text.begin();
  for (const char byte : bytes) {
    const auto value = static_cast<unsigned char>(byte);
    *next++ = digits[value / 16U];
    *next++ = digits[value % 16U];
  }
  return text;
}

// kj::decodeHex would leave a copy of an encryption key in freed memory.
std::optional<std::string> from_hex(std::string_view text) {
  if (text.size() % 2 != 0) return std::nullopt;
  std::string bytes(text.size() / 2, '\0');
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    const auto byte = parse_number<std::uint8_t>(text.substr(2 * i, 2), 16);
    if (!byte) return std::nullopt;
    bytes[i] = static_cast<char>(*byte);
  }
  return bytes;
}

std::string to_base64(std::string_view bytes) {
  return std::string{as_chars(kj::encodeBase64(text_array(bytes).asBytes()))};
}

std::optional<std::string> from_base64(std::string_view text) {
  const auto bytes = kj::decodeBase64(text_array(text));
  if (bytes.hadErrors) return std::nullopt;
  return std::string{as_chars(bytes)};
}

result<std::string_view, encoding_error> decode_text(std::string_view bytes) {
  const auto text = without_byte_order_mark(bytes);
  std::size_t line = 1;
  for (auto rest = text; !rest.empty();) {
    const auto character = decode_utf8(rest);
    if (character.code_point == 0) return encoding_error{line};
    if (character.code_point == '\n') ++line;
    rest.remove_prefix(character.bytes);
  }
  return text;
}

result<std::string> read_text_file(const std::string& path, std::size_t max_bytes) {
  const kj::AutoCloseFd file{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  if (file.get() < 0) return unreadable_file(path);
  std::string bytes;
  for (std::string chunk(16384, '\0');;) {
    const auto size = ::read(file.get(), chunk.data(), chunk.size());
    if (size == 0) break;
    if (size < 0 && errno == EINTR) continue;
    if (size < 0) return unreadable_file(path);
    bytes.append(chunk, 0, static_cast<std::size_t>(size));
    if (without_byte_order_mark(bytes).size() > max_bytes)
      return failure{formatted("{}: the file is larger than {} bytes", path, max_bytes)};
  }
  const auto text = decode_text(bytes);
  if (!text)
    return failure{formatted("{}:{}: {}", path, text.error().line, encoding_error::message)};
  return std::string{*text};
}

}  // namespace troupe
