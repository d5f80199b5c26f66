#include "core/party.hpp"

#include <troupe/base/text.hpp>

namespace locks {

namespace {

/// FNV-1a with a final mix. It never changes: names made by one version are found by the next.
class hash {
public:
  hash& add(std::uint64_t number) noexcept {
    for (int i = 0; i < 8; ++i)
      byte(static_cast<unsigned char>(number >> (8 * i)));
    return *this;
  }
  hash& add(std::string_view text) noexcept {
    for (const auto c : text)
      byte(static_cast<unsigned char>(c));
    return *this;
  }
  [[nodiscard]] std::uint64_t value() const noexcept {
    auto mixed = state_;
    mixed = (mixed ^ (mixed >> 33)) * 0xff51afd7ed558ccdull;
    mixed = (mixed ^ (mixed >> 33)) * 0xc4ceb9fe1a85ec53ull;
    return mixed ^ (mixed >> 33);
  }
  [[nodiscard]] std::string digits() const { return troupe::hex_number(value(), 16); }

private:
  void byte(unsigned char c) noexcept { state_ = (state_ ^ c) * 0x100000001b3ull; }
  std::uint64_t state_ = 0xcbf29ce484222325ull;
};

}  // namespace

std::string party_digits(const party& who) {
  auto digits = hash{}.add(who.session.value).add(who.owner).digits();
  digits[12] = '8';
  return digits;
}

std::string claim_id(const party& who, std::uint64_t request, std::uint32_t part) {
  return party_digits(who) + hash{}.add(request).add(part).digits();
}

std::uint64_t stable_hash(std::string_view text) { return hash{}.add(text).value(); }

std::string owner_text(std::string_view id, troupe::session_id session) {
  return is_native(id) ? std::string{id.substr(0, 16)} : to_string(session);
}

std::string ghost_id(std::string_view id) {
  return std::string{ghost_digits} + hash{}.add(id).digits();
}

}  // namespace locks
