#include <catch2/catch.hpp>

#include <array>

#include <troupe/base/prng.hpp>
#include <troupe/base/text.hpp>

#include "test/secret_property.hpp"

namespace {

using triggers::webhook_signer;

std::string secret_of(const std::string& key) { return "whsec_" + troupe::to_base64(key); }

}  // namespace

TEST_CASE("a secret has its prefix, and from 24 to 64 bytes") {
  for (std::size_t size = 0; size < 70; ++size) {
    CAPTURE(size);
    CHECK(webhook_signer::parse(secret_of(std::string(size, 'k'))).ok() ==
          (size >= 24 && size <= 64));
  }
  const auto valid = secret_of(std::string(30, 'k'));
  for (const auto& invalid : {valid.substr(6), valid + "!", valid + "=A", "# note\n" + valid}) {
    CAPTURE(invalid);
    CHECK_FALSE(webhook_signer::parse(invalid));
  }
}

TEST_CASE("no secret of a mutated file is skipped or quoted") {
  constexpr std::string_view alphabet{"\r\n =_-+/#aZ0\0\xff", 14};
  troupe::prng random{1};
  int accepted = 0;
  for (int round = 0; round < 2000; ++round) {
    std::string file;
    for (auto lines = random.below(6); lines > 0; --lines) {
      file += secret_of(std::string(22 + random.below(45), static_cast<char>(random.below(256))));
      file += std::array{"\n", "\r\n", "\n\n"}.at(random.below(3));
    }
    for (auto changes = random.below(3); changes > 0 && !file.empty(); --changes)
      file[random.below(file.size())] = alphabet[random.below(alphabet.size())];
    CAPTURE(file);
    REQUIRE(triggers::test::uses_every_secret(file));
    accepted += webhook_signer::parse(file) ? 1 : 0;
  }
  CHECK(accepted > 200);
}
