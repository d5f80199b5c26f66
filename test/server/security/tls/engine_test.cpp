#include <algorithm>
#include <string>

#include <troupe/base/prng.hpp>

#include "test/server/security/tls/authority.hpp"

namespace troupe::tls_test {
namespace {

using Catch::Matchers::Contains;
using engine_status = tls::engine::status;

void transfer(tls::engine& from, tls::engine& to, std::size_t max = std::string::npos) {
  const auto bytes = from.output().substr(0, max);
  to.receive(bytes);
  from.consume_output(bytes.size());
}

/// Two ends that have run their handshake as far as it goes.
struct engine_pair {
  engine_pair(const tls::files& of_client, const tls::files& of_server,
              const std::string& host = "a.example", wall_time now = start_time,
              tls::client_certificates policy = tls::client_certificates::required)
      : client(tls::engine::client(*context_of(of_client), host, now)),
        server(tls::engine::server(*context_of(of_server), policy, now)) {
    for (int round = 0; round < 3; ++round) {
      const auto on_client = client.handshake();
      transfer(client, server);
      connected = server.handshake() == engine_status::done && on_client == engine_status::done;
      transfer(server, client);
    }
  }
  tls::engine client, server;
  bool connected = false;
};

struct test_pki {
  authority ca{"ca"};
  credential user = ca.issue("user", "", 5);
  credential host = ca.issue("host", "DNS:a.example,DNS:*.b.example,IP:10.0.0.1,IP:::1");
  tls::files client = files_of(user, ca.pem());
  tls::files server = files_of(host, ca.pem());
};

std::string load_error(const tls::files& files, wall_time now = start_time) {
  const auto loaded = tls::context::load(files, now);
  return loaded ? "" : loaded.error().message;
}

}  // namespace

TEST_CASE("the server's certificate must be valid for the host") {
  const test_pki pki;
  for (const auto* host : {"a.example", "A.Example.", "x.b.example", "10.0.0.1", "::1", "[::1]"}) {
    const engine_pair pair{pki.client, pki.server, host};
    CHECK((pair.connected && pair.client.peer_matches(host)));
  }
  const engine_pair valid{pki.client, pki.server};
  for (const auto* host : {"host", "b.example", "x.y.b.example", "10.0.0.2", ".example", "", "."}) {
    CAPTURE(host);
    CHECK_FALSE(engine_pair{pki.client, pki.server, host}.connected);
    CHECK_FALSE(valid.client.peer_matches(host));
  }
  CHECK(engine_pair{pki.client, pki.server, "c.example"}.client.error() ==
        "the peer's certificate (CN=host) is not valid for c.example; use a name that the "
        "certificate lists, or reissue it");
}

TEST_CASE("a rejected client certificate gives its reason and no identity") {
  test_pki pki;
  authority other{"other"};
  const auto rejection = [](const engine_pair& pair) {
    CHECK_FALSE(pair.connected);
    CHECK(pair.server.peer_subject().empty());
    return pair.server.error();
  };
  const auto stranger = files_of(other.issue("user"), pki.ca.pem());
  const auto anonymous = files_of({}, pki.ca.pem());
  const auto optional = tls::client_certificates::optional;
  CHECK_THAT(rejection({stranger, pki.server}), Contains("not signed by a trusted CA"));
  CHECK_THAT(rejection({stranger, pki.server, "a.example", start_time, optional}),
             Contains("not signed by a trusted CA"));
  CHECK_THAT(rejection({anonymous, pki.server}), Contains("sent no certificate"));
  CHECK_THAT(rejection({pki.client, pki.server, "a.example", days_later(6)}),
             Contains("(CN=user) has expired"));
  CHECK_THAT(rejection({pki.client, files_of(pki.host, pki.ca.pem(), pki.ca.crl(pki.user.serial))}),
             Contains("(CN=user) is revoked"));
  CHECK_THAT(rejection({pki.client, files_of(pki.host, pki.ca.pem(), other.crl(99))}),
             Contains("unable to get certificate CRL"));
  CHECK(engine_pair{pki.client, files_of(pki.host, pki.ca.pem(), pki.ca.crl(99))}
            .server.peer_subject() == "CN=user");
  const engine_pair without{anonymous, pki.server, "a.example", start_time, optional};
  CHECK((without.connected && without.server.peer_subject().empty()));
}

TEST_CASE("an intermediate authority is sent with the certificate and can be revoked") {
  const test_pki pki;
  authority intermediate{"intermediate", &pki.ca};
  auto user = intermediate.issue("user");
  user.certificate += intermediate.pem();
  const auto connects = [&](const std::string& ca, const std::string& crl) {
    return engine_pair{files_of(user, pki.ca.pem()), files_of(pki.host, ca, crl)}.connected;
  };
  CHECK(connects(pki.ca.pem(), ""));
  CHECK(connects(intermediate.pem(), ""));
  CHECK(connects(intermediate.pem(), intermediate.crl(99)));
  CHECK(connects(pki.ca.pem(), intermediate.crl(99)));
  CHECK_FALSE(connects(pki.ca.pem(), intermediate.crl(user.serial)));
  CHECK_FALSE(connects(pki.ca.pem(), intermediate.crl(99) + pki.ca.crl(1001)));
}

TEST_CASE("bytes arrive unchanged however they are cut, and a changed byte is an error") {
  const test_pki pki;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    prng random{seed};
    engine_pair pair{pki.client, pki.server};
    std::string sent, received;
    for (int i = 0; i < 8; ++i) {
      const std::string chunk(random.below(40'000), static_cast<char>('a' + i));
      REQUIRE(pair.client.write(chunk));
      sent += chunk;
    }
    pair.client.close();
    const bool corrupt = seed % 2 == 0;
    std::string wire{pair.client.output()};
    if (corrupt) wire[random.below(wire.size() / 2)] ^= 1;
    auto last = engine_status::wait;
    for (std::string_view rest = wire; !rest.empty();) {
      const auto part = rest.substr(0, 1 + random.below(9000));
      rest.remove_prefix(part.size());
      pair.server.receive(part);
      while (pair.server.has_input() && last <= engine_status::wait) {
        std::string buffer(1 + random.below(5000), '\0');
        const auto got = pair.server.read(buffer);
        received.append(buffer, 0, got.bytes);
        last = got.what;
      }
    }
    CHECK(last == (corrupt ? engine_status::failed : engine_status::end));
    CHECK((corrupt ? sent.starts_with(received) : sent == received));
  }
}

TEST_CASE("loading names the faulty file and the fault") {
  const test_pki pki;
  const auto& [certificate, key, serial] = pki.host;
  CHECK(load_error(pki.server, days_later(31)) ==
        "the certificate 'own.pem' (CN=host) expired at 2023-12-14 22:13:20 UTC; renew it");
  CHECK_THAT(load_error(pki.server, days_later(-2)), Contains("is not valid before 2023-11-13"));
  CHECK_THAT(load_error(files_of({certificate, pki.user.key}, "")),
             Contains("'own.key' does not match"));
  CHECK_THAT(load_error(files_of({certificate, ""}, "")), Contains("name the key file"));
  CHECK_THAT(load_error(files_of({key, certificate}, "")), Contains("contains no certificate"));
  CHECK_THAT(load_error(files_of(pki.host, "text")), Contains("'ca.pem' is neither PEM nor"));
  CHECK_THAT(load_error(files_of(pki.host, pki.ca.pem() + certificate.substr(0, 200))),
             Contains("'ca.pem' is truncated"));
  CHECK_THAT(load_error(files_of(pki.host, pki.ca.pem(), certificate)),
             Contains("'crl.pem' contains no revocation list"));
  const auto with_crl = files_of(pki.host, pki.ca.pem(), pki.ca.crl(serial));
  CHECK_THAT(load_error(with_crl, days_later(21)), Contains("'crl.pem' expired"));
  CHECK(context_of(with_crl)->expiry() == days_later(20));
  CHECK(context_of(pki.server)->expiry() == days_later(30));
}

TEST_CASE("only the certificates between the own one and its CA must be valid") {
  const test_pki pki;
  authority issuer{"issuer", &pki.ca, 10};
  auto own = issuer.issue("host", "DNS:a.example");
  own.certificate += authority{"spare", nullptr, 2}.pem() + issuer.pem();
  const auto files = files_of(own, pki.ca.pem());
  CHECK(load_error(files, days_later(3)).empty());
  CHECK(engine_pair{pki.client, files, "a.example", days_later(3)}.connected);
  CHECK(context_of(files)->expiry() == days_later(10));
  CHECK_THAT(load_error(files, days_later(11)), Contains("(CN=issuer) expired at"));
  CHECK_FALSE(context_of(files)->expiry_error(days_later(9)));
  CHECK_THAT(context_of(files)->expiry_error(days_later(10)).value_or(""),
             Contains("the issuer's certificate in 'own.pem' expired at"));
}

TEST_CASE("an alternative name is an identity only by option, and is escaped") {
  test_pki pki;
  pki.client = files_of(pki.ca.issue("user", "DNS:a,DNS:b,URI:x:a+CN=admin"), pki.ca.pem());
  const auto identity = [&](tls::identity_source source) {
    pki.server.names.identity = source;
    return engine_pair{pki.client, pki.server}.server.peer_identity();
  };
  CHECK(identity(tls::identity_source::subject) == "CN=user");
  CHECK(identity(tls::identity_source::dns) == "DNS=a");
  CHECK(identity(tls::identity_source::uri) == "URI=x:a\\+CN\\=admin");
  CHECK(identity(tls::identity_source::email) == "CN=user");
}

TEST_CASE("a PEM file may hold the key too, and come from an editor on Windows") {
  const test_pki pki;
  std::string edited = "\xEF\xBB\xBF";
  for (const char c : pki.host.key + pki.host.certificate)
    edited += c == '\n' ? std::string{" \r\n"} : std::string{c};
  edited.resize(edited.size() - 3);
  CHECK(engine_pair{pki.client, files_of({edited, ""}, pki.ca.pem())}.connected);
}

}  // namespace troupe::tls_test
