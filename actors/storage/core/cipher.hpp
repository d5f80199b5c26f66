/// AES-256-GCM, from OpenSSL.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

struct evp_cipher_ctx_st;

namespace troupe::storage {

inline constexpr std::size_t key_size = 32;
inline constexpr std::size_t nonce_size = 12;
inline constexpr std::size_t tag_size = 16;
/// An encrypted message is its nonce, the ciphertext and the tag.
inline constexpr std::size_t encryption_overhead = nonce_size + tag_size;

/// The nonce for a position that a file's writer uses once, such as an offset.
std::string counter_nonce(std::uint64_t counter);
/// Turns `nonce_size` random bytes into a nonce that differs from every `counter_nonce`.
std::string random_nonce(std::string random);

/// Overwrites key material, so that freed memory does not keep it.
void wipe(std::string& secret) noexcept;

/// Encrypts and decrypts with one key. One thread at a time.
class cipher {
public:
  /// `key` has `key_size` bytes.
  explicit cipher(std::string_view key);

  /// Appends the encrypted message to `out`. The tag also covers `associated`. The caller must
  /// never use a nonce twice with one key.
  void encrypt(std::string& out, std::string_view nonce, std::string_view associated,
               std::string_view plain);
  /// Replaces `plain` with the content of `message`. False if the message is not authentic.
  [[nodiscard]] bool decrypt(std::string& plain, std::string_view associated,
                             std::string_view message);

private:
  /// Runs `input` through the cipher into `output`, which has room for as many bytes.
  void transform(bool encrypting, std::string_view nonce, std::string_view associated,
                 std::string_view input, char* output);

  std::unique_ptr<evp_cipher_ctx_st, void (*)(evp_cipher_ctx_st*)> context_;
};

}  // namespace troupe::storage
