/// TLS 1.2 and 1.3 without I/O: certificates and keys, and the state of one connection.
/// troupe/client/tls_stream.hpp runs a connection over a KJ stream.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>

namespace troupe::tls {

/// The part of a peer's certificate that identifies the peer: the subject, or the first subject
/// alternative name (SAN) of one type.
enum class identity_source : std::uint8_t { subject, uri, dns, email };

/// File names, and the cipher suites. An empty name means that there is no such file.
struct settings {
  std::string certificate{};    ///< A PEM chain, own certificate first, or a PKCS#12 file.
  std::string key{};            ///< A PEM key. Without it, `certificate` must contain the key.
  std::string password_file{};  ///< Its first line decrypts the key and the PKCS#12 files.
  std::string ca{};             ///< The trusted certificates, as PEM or PKCS#12.
  std::string crl{};            ///< Revocation lists, as PEM or DER.
  /// IANA names. If there are any, only these suites and their versions of TLS are offered.
  std::vector<std::string> cipher_suites{};
  identity_source identity = identity_source::subject;
  bool operator==(const settings&) const = default;
};

/// The files of some settings, in memory.
struct files {
  settings names{};
  settings contents{};  ///< Each member holds the bytes of the file with that name.
  bool operator==(const files&) const = default;
};

inline constexpr std::size_t max_file_size = 16 * 1024 * 1024;

/// Reads the files from the operating system. Blocks.
result<files> read_files(const settings& names);

/// The verified certificates of one peer, from its own to the CA's.
struct peer_chain;
/// The ids of certificates. An id consists of a hash of the issuer's name, and the serial number.
using certificate_set = std::shared_ptr<const std::set<std::string>>;

class context;
using shared_context = std::shared_ptr<const context>;

/// A parsed certificate, key and trust store. Immutable, so threads can share it.
class context {
public:
  /// Fails, naming the file, if a file is malformed, the key does not match the certificate, or a
  /// certificate or revocation list is not valid at `now`. Without a CA, it trusts no certificate.
  static result<shared_context> load(const files& from, wall_time now);

  /// Reads the files and loads them at the current time. Without a CA, it trusts the system's.
  static result<shared_context> load_for_client(const settings& names);

  /// Names the certificate, CA file or revocation list that has expired since it was loaded.
  [[nodiscard]] std::optional<std::string> expiry_error(wall_time now) const;
  /// The reason why other members reject the own certificate as that of the member on `host`.
  /// @param as_client whether they also ask for the certificate when this member connects.
  [[nodiscard]] std::optional<std::string> member_error(const std::string& host,
                                                        bool as_client) const;

  /// The first time at which the own chain, a revocation list or the last CA expires.
  [[nodiscard]] std::optional<wall_time> expiry() const noexcept;

  /// Whether a revocation list names one of the certificates.
  [[nodiscard]] bool revokes(const peer_chain& chain) const;
  /// The certificates that the revocation lists name. Never null.
  [[nodiscard]] const certificate_set& revoked_ids() const noexcept;

  struct state;
  explicit context(std::unique_ptr<state> loaded);
  ~context();

private:
  friend class engine;
  std::unique_ptr<state> state_;
};

enum class client_certificates : std::uint8_t { none, optional, required };

/// Whether a connection that starts with these bytes starts with a TLS handshake. Needs two bytes.
constexpr bool starts_handshake(std::string_view bytes) noexcept {
  return bytes.size() >= 2 && bytes[0] == 0x16 && bytes[1] == 0x03;
}

/// One end of a connection. The owner passes received bytes to `receive` and sends `output`.
/// Sessions are never resumed, so each connection is checked against the current revocation lists.
class engine {
public:
  /// The server's certificate must be valid for `host`, a DNS name or an IP address.
  /// Certificates are checked at `now`, or else at the time of the system's clock.
  static engine client(const context& with, const std::string& host,
                       std::optional<wall_time> now = std::nullopt);
  /// Accepts any certificate, so it suits only a connection without secrets, such as a probe.
  static engine unverified_client(const context& with);
  static engine server(const context& with, client_certificates policy,
                       std::optional<wall_time> now = std::nullopt);
  engine(engine&&) noexcept;
  engine& operator=(engine&&) noexcept;
  ~engine();

  enum class status : std::uint8_t {
    done,
    wait,    ///< More input is needed.
    end,     ///< The peer has closed its side.
    failed,  ///< Final; see `error`. The output may hold an alert for the peer.
  };
  struct outcome {
    status what = status::wait;
    std::size_t bytes = 0;
  };

  void receive(std::string_view ciphertext);
  /// Advances the handshake. Never returns `end`. In TLS 1.3, a client learns only from its first
  /// `read` that the server has rejected its certificate.
  status handshake();
  /// Decrypts as much as is available and fits. `done` means at least one byte.
  outcome read(std::span<char> to);
  /// Whether `read` may return something other than `wait`.
  [[nodiscard]] bool has_input() const noexcept;
  /// Encrypts all of `plaintext`. Requires a finished handshake. Returns false on failure.
  bool write(std::string_view plaintext);
  /// Adds the close_notify alert to the output.
  void close();

  /// The bytes to send. The view is valid until the next call of a non-const function.
  [[nodiscard]] std::string_view output() const noexcept;
  void consume_output(std::size_t bytes);

  [[nodiscard]] const std::string& error() const noexcept;
  /// The subject of the peer's verified certificate, as Java's X500Principal.getName() prints it.
  /// Empty if the peer sent no certificate.
  [[nodiscard]] std::string peer_subject() const;
  /// The SAN that `settings::identity` selects, such as `URI=spiffe://acme/ann`, or else the
  /// subject. No subject has the keywords `URI`, `DNS` and `EMAIL`.
  [[nodiscard]] std::string peer_identity() const;
  /// Whether the peer's verified certificate is valid for this DNS name or IP address.
  [[nodiscard]] bool peer_matches(const std::string& host) const;
  /// Expires with the engine. Empty if the peer sent no certificate.
  [[nodiscard]] std::weak_ptr<const peer_chain> verified_chain() const;
  /// The ids of the certificates in `verified_chain`.
  [[nodiscard]] std::vector<std::string> peer_certificate_ids() const;

  struct state;

private:
  engine(const context& with, std::optional<wall_time> now);
  std::unique_ptr<state> state_;
};

}  // namespace troupe::tls
