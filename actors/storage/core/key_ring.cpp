#include "actors/storage/core/key_ring.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <openssl/evp.h>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/core/little_endian.hpp"

namespace troupe::storage {
namespace {

constexpr std::size_t key_id_size = 8;

std::string_view without_comment_and_spaces(std::string_view line) {
  return trim_blanks(line.substr(0, line.find('#')));
}

std::string in_lower_case(std::string_view digits) {
  std::string lower{digits};
  for (auto& digit : lower) {
    if (digit >= 'A' && digit <= 'F') digit = static_cast<char>(digit - 'A' + 'a');
  }
  return lower;
}

/// The hash covers the key's text, so that an operator can compute the id with sha256sum.
std::uint64_t id_of_digits(std::string_view digits) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> hash{};
  const int done =
      EVP_Digest(digits.data(), digits.size(), hash.data(), nullptr, EVP_sha256(), nullptr);
  TROUPE_CHECK(done == 1, "OpenSSL provides SHA-256");
  std::uint64_t id = 0;
  for (std::size_t i = 0; i < key_id_size; ++i)
    id = id << 8U | hash.at(i);
  return id;
}

}  // namespace

std::uint64_t key_id_of(std::string_view envelope) {
  TROUPE_CHECK(envelope.size() == envelope_size, "a key envelope has the required size");
  return get<std::uint64_t>(envelope, 0);
}

result<shared_keys> key_ring::parse(std::string_view text) {
  if (text.size() > max_key_file_bytes)
    return failure{formatted("it is longer than {} bytes", max_key_file_bytes)};
  const auto decoded = decode_text(text);
  if (!decoded)
    return failure{formatted("line {}: {}", decoded.error().line, encoding_error::message)};
  text = *decoded;
  auto ring = std::make_shared<key_ring>();
  for (std::size_t number = 1; !text.empty(); ++number) {
    const auto end = std::min(text.find('\n'), text.size());
    auto digits = in_lower_case(without_comment_and_spaces(text.substr(0, end)));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (digits.empty()) continue;
    const auto line = formatted("line {}", number);
    if (!is_lower_hex(digits))
      return failure{line + " has a character that is not a hexadecimal digit"};
    if (digits.size() != 2 * key_size)
      return failure{formatted("{} must have 64 digits, but has {}", line, digits.size())};
    ring->keys_.push_back({id_of_digits(digits), from_hex(digits).value()});
    wipe(digits);
  }
  if (ring->keys_.empty()) return failure{"it contains no key"};
  return shared_keys{std::move(ring)};
}

key_ring::~key_ring() {
  for (auto& known : keys_)
    wipe(known.key);
}

const key_ring::entry* key_ring::find(std::uint64_t id) const {
  const auto found = std::ranges::find(keys_, id, &entry::id);
  return found == keys_.end() ? nullptr : &*found;
}

std::string key_ring::list_ids() const {
  return joined(keys_, ", ", [](const entry& known) { return hex16(known.id); });
}

data_key key_ring::make_data_key(std::string_view file_header, const random_source& random) const {
  auto key = random(key_size);
  data_key made{cipher{key}, {}};
  append(made.envelope, current_id());
  cipher{keys_.front().key}.encrypt(made.envelope, random(nonce_size), file_header, key);
  wipe(key);
  return made;
}

std::optional<cipher> key_ring::open_envelope(std::string_view file_header,
                                              std::string_view envelope) const {
  const auto* wrapping = envelope.size() == envelope_size ? find(key_id_of(envelope)) : nullptr;
  if (wrapping == nullptr) return std::nullopt;
  std::string key;
  std::optional<cipher> opened;
  if (cipher{wrapping->key}.decrypt(key, file_header, envelope.substr(key_id_size)))
    opened.emplace(key);
  wipe(key);
  return opened;
}

}  // namespace troupe::storage
