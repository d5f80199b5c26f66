// Tokens for stores elsewhere. The texts were made by Python's hmac.
#include <catch2/catch.hpp>

#include <stdexcept>
#include <string>

#include <troupe/client/fencing_token.hpp>

#include "token_key.hpp"

using troupe::client::fencing_token;
using troupe::client::sign_token;
using troupe::client::verify_token;

namespace {

const std::string key = "0123456789abcdef0123456789abcdef";
const std::string shown = "f1.4294967342.72057594050510849."
                          "7fc35968da1491e615e9615e786d487b97d796a5d95275031923590b53a5a106";
constexpr fencing_token told{4294967342, 72057594050510849};

TEST_CASE("a signed token is what everybody else makes of the same", "[fencing_token]") {
  CHECK(sign_token(told, "/locks/orders", key) == shown);
  CHECK(sign_token({7, 1}, "/locks/a.b", key) ==
        "f1.7.1.bcb19b77bd144e90ac75a1e28db848c2ccb80bdc28cef135cbf8356452b475a2");
  CHECK(verify_token(shown, "/locks/orders", key) == told);
}

TEST_CASE("a signed token is good for its lock and key only, and as a whole", "[fencing_token]") {
  CHECK_FALSE(verify_token(shown, "/locks/order", key));
  CHECK_FALSE(verify_token(shown, "/locks/orders", key + "0"));
  for (std::size_t i = 0; i < shown.size(); ++i) {
    CHECK_FALSE(verify_token(shown.substr(0, i), "/locks/orders", key));
    auto other = shown;
    other[i] = other[i] == '1' ? '2' : '1';
    CHECK_FALSE(verify_token(other, "/locks/orders", key));
  }
  // Without a key anybody can sign.
  CHECK_FALSE(verify_token(
      "f1.7.1.082bc6b44ab0b6174170de47abb2b4ac8fc9c89fb84dc955388cb7e3503b3fec", "/locks/a", ""));
  // What moves from the token into the path is another text.
  CHECK_FALSE(
      verify_token("f1.7." + sign_token({7, 1}, "/locks/a", key).substr(7), "1./locks/a", key));
}

TEST_CASE("a key that cannot be used is refused with what to do", "[fencing_token]") {
  CHECK_THROWS_WITH(locks::read_token_key("/nowhere/lock.key"),
                    Catch::Contains("cannot read /nowhere/lock.key") &&
                        Catch::Contains("openssl rand -hex 32"));
  CHECK_THROWS_AS(locks::read_token_key("/"), std::runtime_error);
}

}  // namespace
