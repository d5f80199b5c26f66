#include <catch2/catch.hpp>

#include "runtime/client/cpp/login.hpp"

namespace troupe::client {

TEST_CASE("a login stays on this machine without TLS, unless plain text is allowed",
          "[client][token]") {
  const auto login = GENERATE(credential{"token", "secret"}, credential{"digest", "ann:password"});
  for (const char* server : {"localhost", "localhost:2190", "127.0.0.1:2190", "127.8.0.1", "::1",
                             "[::1]:2190", "unix:/run/troupe"}) {
    INFO(server);
    CHECK(credentials_for({.servers = {server}, .credentials = {login}}).ok());
  }
  for (const char* server :
       {"db:2190", "192.0.2.127", "127.0.0.1.example", "localhost.example", "[2001:db8::1]:2190"}) {
    INFO(server);
    settings remote{.servers = {"localhost:2190", server}};
    CHECK(credentials_for(remote).ok());
    remote.credentials = {login};
    CHECK_FALSE(credentials_for(remote).ok());
    auto encrypted = remote;
    encrypted.tls = tls::settings{};
    CHECK(credentials_for(encrypted).ok());
    remote.allow_plain_text = true;
    CHECK(credentials_for(remote).ok());
  }
}

}  // namespace troupe::client
