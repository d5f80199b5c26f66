#include <algorithm>
#include <array>
#include <utility>

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <troupe/base/text.hpp>

#include "runtime/base/tls/openssl.hpp"

namespace troupe::tls {

/// A queue of bytes that releases a large allocation when it becomes empty.
class byte_queue {
public:
  void append(std::string_view more) {
    if (start_ > bytes_.size() / 2) bytes_.erase(0, std::exchange(start_, 0));
    bytes_.append(more);
  }
  [[nodiscard]] std::string_view view() const noexcept {
    return {bytes_.data() + start_, bytes_.size() - start_};
  }
  void consume(std::size_t count) {
    TROUPE_CHECK(count <= view().size(), "only queued bytes can be consumed");
    start_ += count;
    if (start_ < bytes_.size()) return;
    start_ = 0;
    bytes_.clear();
    if (bytes_.capacity() > max_idle_capacity) bytes_.shrink_to_fit();
  }

private:
  static constexpr std::size_t max_idle_capacity = 4096;
  std::string bytes_;
  std::size_t start_ = 0;  ///< The bytes before this offset are consumed.
};

struct engine::state {
  byte_queue input;
  byte_queue output;
  std::string host;  ///< The name that the server's certificate must have; empty on a server.
  std::string error;
  identity_source identity = identity_source::subject;
  bool crl_expired = false;      ///< The handshake failed for this side's own revocation list.
  std::string rejected_subject;  ///< The subject of the certificate that failed verification.
  std::optional<status> final;   ///< `end` or `failed`, once the input has reached either.
  owner<SSL, SSL_free> ssl;
  std::shared_ptr<peer_chain> chain;  ///< Null until `verified_chain` is called.
};

namespace {

constexpr unsigned host_check_flags = X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS;

engine::state& state_of(BIO* bio) { return *static_cast<engine::state*>(BIO_get_data(bio)); }

int read_from_queue(BIO* bio, char* to, std::size_t capacity, std::size_t* size) {
  auto& input = state_of(bio).input;
  BIO_clear_retry_flags(bio);
  *size = input.view().copy(to, capacity);
  input.consume(*size);
  if (*size == 0) BIO_set_retry_read(bio);
  return *size > 0 ? 1 : 0;
}

int write_to_queue(BIO* bio, const char* bytes, std::size_t size, std::size_t* written) {
  state_of(bio).output.append({bytes, size});
  *written = size;
  return 1;
}

/// OpenSSL's own memory BIO never shrinks, and has no view of its contents that can be consumed.
const BIO_METHOD* queue_bio_method() {
  static const BIO_METHOD* const method = [] {
    auto* made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "troupe memory");
    TROUPE_CHECK(made != nullptr, "OpenSSL must allocate a BIO method");
    BIO_meth_set_read_ex(made, read_from_queue);
    BIO_meth_set_write_ex(made, write_to_queue);
    BIO_meth_set_ctrl(
        made, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return made;
  }();
  return method;
}

int on_verification(int valid, X509_STORE_CTX* store) {
  if (valid == 1) return 1;
  // The issuer of the peer's own certificate needs a revocation list; those above it may have one.
  if (X509_STORE_CTX_get_error(store) == X509_V_ERR_UNABLE_TO_GET_CRL &&
      X509_STORE_CTX_get_error_depth(store) > 0) {
    X509_STORE_CTX_set_error(store, X509_V_OK);
    return 1;
  }
  const auto* ssl =
      static_cast<SSL*>(X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
  // OpenSSL's alert would tell the peer that its certificate has expired.
  if (X509_STORE_CTX_get_error(store) == X509_V_ERR_CRL_HAS_EXPIRED) {
    state_of(SSL_get_rbio(ssl)).crl_expired = true;
    X509_STORE_CTX_set_error(store, X509_V_ERR_UNSPECIFIED);
  }
  constexpr std::size_t max_logged_size = 256;
  if (const auto* certificate = X509_STORE_CTX_get_current_cert(store))
    state_of(SSL_get_rbio(ssl)).rejected_subject =
        java_name(X509_get_subject_name(certificate)).substr(0, max_logged_size);
  return 0;
}

bool is_ip_address(const std::string& host) {
  std::array<unsigned char, 16> bytes{};
  return ::inet_pton(AF_INET, host.c_str(), bytes.data()) == 1 ||
         ::inet_pton(AF_INET6, host.c_str(), bytes.data()) == 1;
}

/// Removes the brackets and zone of an IPv6 address, and the dot that ends an absolute DNS name.
std::string certificate_name(std::string host) {
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  if (host.find(':') != std::string::npos) host.resize(std::min(host.size(), host.find('%')));
  if (host.ends_with('.')) host.pop_back();
  return host;
}

std::string verification_error(const engine::state& of, long code) {
  const auto certificate = formatted("the peer's certificate ({}) ", of.rejected_subject);
  switch (code) {
  case X509_V_ERR_HOSTNAME_MISMATCH:
  case X509_V_ERR_IP_ADDRESS_MISMATCH:
    return formatted("{}is not valid for {}; use a name that the certificate lists, or reissue it",
                     certificate, of.host);
  case X509_V_ERR_CERT_HAS_EXPIRED:
    return certificate + "has expired; renew it";
  case X509_V_ERR_CERT_REVOKED:
    return certificate + "is revoked; replace it";
  case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
  case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
  case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
  case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    return certificate +
           "is not signed by a trusted CA; add its issuer to the CA file if you trust it";
  default:
    return formatted(
        "{}was rejected: {}; check the certificate, its chain, the clock, and any tls_crl",
        certificate, X509_verify_cert_error_string(code));
  }
}

std::string connection_error(const engine::state& of) {
  const int reason = ERR_GET_REASON(ERR_peek_error());
  auto text = take_openssl_error();
  if (of.crl_expired)
    return "the revocation list in tls_crl has expired, so no certificate of its CA is accepted; "
           "renew the list";
  const bool verifies = SSL_get_verify_mode(of.ssl.get()) != SSL_VERIFY_NONE;
  if (const auto code = SSL_get_verify_result(of.ssl.get()); verifies && code != X509_V_OK)
    return verification_error(of, code);
  if (reason == SSL_R_WRONG_VERSION_NUMBER || reason == SSL_R_HTTP_REQUEST)
    return "the peer does not use TLS; check the port, and enable TLS on both sides";
  if (reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE)
    return "the peer sent no certificate; configure one on the peer";
  if (reason > SSL_AD_REASON_OFFSET && reason < SSL_AD_REASON_OFFSET + 256)
    return formatted(
        "the peer rejected the connection: {}; check this side's certificate, and the peer's log",
        text);
  return text;
}

engine::status fail(engine::state& of, std::string error) {
  of.error = std::move(error);
  of.final = engine::status::failed;
  return engine::status::failed;
}

/// Interprets the result of an OpenSSL call that did not succeed.
engine::status status_after(engine::state& of, int result) {
  const int error = SSL_get_error(of.ssl.get(), result);
  if (error == SSL_ERROR_WANT_READ) return engine::status::wait;
  if (error != SSL_ERROR_ZERO_RETURN) return fail(of, connection_error(of));
  of.final = engine::status::end;
  return engine::status::end;
}

/// SSL_get_error needs an empty error queue. Looking is cheaper than clearing.
void clear_stale_errors() {
  if (ERR_peek_error() != 0) ERR_clear_error();
}

X509* verified_peer(const engine::state& of) {
  const auto* ssl = of.ssl.get();
  const bool verified = SSL_is_init_finished(ssl) && SSL_get_verify_result(ssl) == X509_V_OK;
  return verified ? SSL_get0_peer_certificate(ssl) : nullptr;
}

}  // namespace

engine::engine(const context& with, std::optional<wall_time> now)
    : state_(std::make_unique<state>()) {
  state_->identity = with.state_->identity;
  state_->ssl.reset(SSL_new(with.state_->ssl.get()));
  auto* const bio = BIO_new(queue_bio_method());
  TROUPE_CHECK(state_->ssl && bio, "OpenSSL must allocate a connection");
  BIO_set_data(bio, state_.get());
  BIO_set_init(bio, 1);
  SSL_set_bio(state_->ssl.get(), bio, bio);
  if (now) X509_VERIFY_PARAM_set_time(SSL_get0_param(state_->ssl.get()), now->ms / 1000);
}

engine::engine(engine&&) noexcept = default;
engine& engine::operator=(engine&&) noexcept = default;
engine::~engine() = default;

engine engine::client(const context& with, const std::string& host, std::optional<wall_time> now) {
  engine made{with, now};
  auto* const ssl = made.state_->ssl.get();
  auto& name = made.state_->host = certificate_name(host);
  SSL_set_connect_state(ssl);
  SSL_set_verify(ssl, SSL_VERIFY_PEER, on_verification);
  auto* const checks = SSL_get0_param(ssl);
  X509_VERIFY_PARAM_set_hostflags(checks, host_check_flags);
  // To OpenSSL, an empty name means no check, and a leading dot means any subdomain.
  bool checked = !name.empty() && !name.starts_with('.');
  if (checked && is_ip_address(name)) {
    checked = X509_VERIFY_PARAM_set1_ip_asc(checks, name.c_str()) == 1;
  } else if (checked) {
    checked = X509_VERIFY_PARAM_set1_host(checks, name.data(), name.size()) == 1 &&
              SSL_ctrl(ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data());
  }
  if (!checked)
    fail(*made.state_,
         formatted("'{}' is not a host name or an IP address; correct the address", host));
  return made;
}

engine engine::unverified_client(const context& with) {
  engine made{with, std::nullopt};
  SSL_set_connect_state(made.state_->ssl.get());
  SSL_set_verify(made.state_->ssl.get(), SSL_VERIFY_NONE, nullptr);
  return made;
}

engine engine::server(const context& with, client_certificates policy,
                      std::optional<wall_time> now) {
  engine made{with, now};
  int mode = policy == client_certificates::none ? SSL_VERIFY_NONE : SSL_VERIFY_PEER;
  if (policy == client_certificates::required) mode |= SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
  SSL_set_accept_state(made.state_->ssl.get());
  SSL_set_verify(made.state_->ssl.get(), mode, on_verification);
  return made;
}

void engine::receive(std::string_view ciphertext) {
  if (!state_->final) state_->input.append(ciphertext);
}

engine::status engine::handshake() {
  if (state_->final == status::failed) return status::failed;
  clear_stale_errors();
  const int result = SSL_do_handshake(state_->ssl.get());
  if (result == 1) return status::done;
  const auto now = status_after(*state_, result);
  return now == status::end
             ? fail(*state_, "the peer cancelled the handshake; check the peer's log")
             : now;
}

engine::outcome engine::read(std::span<char> to) {
  clear_stale_errors();
  std::size_t total = 0;
  while (total < to.size() && !state_->final && has_input()) {
    std::size_t size = 0;
    if (SSL_read_ex(state_->ssl.get(), to.data() + total, to.size() - total, &size) != 1) {
      status_after(*state_, 0);
      break;
    }
    total += size;
  }
  if (total > 0) return {status::done, total};
  return {state_->final.value_or(status::wait)};
}

bool engine::has_input() const noexcept {
  return state_->final || !state_->input.view().empty() || SSL_pending(state_->ssl.get()) > 0;
}

bool engine::write(std::string_view plaintext) {
  if (state_->final == status::failed) return false;
  if (plaintext.empty()) return true;
  clear_stale_errors();
  std::size_t size = 0;
  if (SSL_write_ex(state_->ssl.get(), plaintext.data(), plaintext.size(), &size) == 1) return true;
  fail(*state_, connection_error(*state_));
  return false;
}

void engine::close() {
  if (state_->final == status::failed) return;
  if (SSL_shutdown(state_->ssl.get()) < 0) ERR_clear_error();
}

std::string_view engine::output() const noexcept { return state_->output.view(); }
void engine::consume_output(std::size_t bytes) { state_->output.consume(bytes); }
const std::string& engine::error() const noexcept { return state_->error; }

std::string engine::peer_subject() const {
  const auto* certificate = verified_peer(*state_);
  return certificate ? java_name(X509_get_subject_name(certificate)) : std::string{};
}

std::weak_ptr<const peer_chain> engine::verified_chain() const {
  if (!state_->chain && verified_peer(*state_) != nullptr) {
    state_->chain = std::make_shared<peer_chain>();
    const auto* verified = SSL_get0_verified_chain(state_->ssl.get());
    for (int i = 0; i < sk_X509_num(verified); ++i) {
      X509_up_ref(sk_X509_value(verified, i));
      state_->chain->certificates.emplace_back(sk_X509_value(verified, i));
    }
  }
  return state_->chain;
}

std::string engine::peer_identity() const {
  const auto* certificate = verified_peer(*state_);
  auto name = certificate ? alternative_name(certificate, state_->identity) : std::string{};
  return name.empty() ? peer_subject() : name;
}

bool engine::peer_matches(const std::string& host) const {
  auto* const certificate = verified_peer(*state_);
  return certificate != nullptr && is_valid_for_host(certificate, host);
}

bool is_valid_for_host(X509* certificate, const std::string& host) {
  const auto name = certificate_name(host);
  if (name.empty() || name.starts_with('.')) return false;
  if (is_ip_address(name)) return X509_check_ip_asc(certificate, name.c_str(), 0) == 1;
  return X509_check_host(certificate, name.data(), name.size(), host_check_flags, nullptr) == 1;
}

}  // namespace troupe::tls
