#include "actors/storage/core/cipher.hpp"

#include <array>
#include <climits>

#include <openssl/crypto.h>
#include <openssl/evp.h>

#include <troupe/base/check.hpp>

#include "actors/storage/core/little_endian.hpp"

namespace troupe::storage {
namespace {

const unsigned char* unsigned_bytes(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

}  // namespace

std::string counter_nonce(std::uint64_t counter) {
  std::string nonce(nonce_size, '\0');
  put(nonce.data(), counter);
  return nonce;
}

std::string random_nonce(std::string random) {
  TROUPE_CHECK(random.size() == nonce_size, "a nonce has the required size");
  random.back() = static_cast<char>(static_cast<unsigned char>(random.back()) | 0x80U);
  return random;
}

void wipe(std::string& secret) noexcept { OPENSSL_cleanse(secret.data(), secret.size()); }

cipher::cipher(std::string_view key) : context_(EVP_CIPHER_CTX_new(), &EVP_CIPHER_CTX_free) {
  TROUPE_CHECK(key.size() == key_size && context_, "a cipher has a key and a context");
  const int done = EVP_CipherInit_ex(context_.get(), EVP_aes_256_gcm(), nullptr,
                                     unsigned_bytes(key), nullptr, 1);
  TROUPE_CHECK(done == 1, "OpenSSL provides AES-256-GCM");
}

void cipher::transform(bool encrypting, std::string_view nonce, std::string_view associated,
                       std::string_view input, char* output) {
  TROUPE_CHECK(nonce.size() == nonce_size && input.size() <= INT_MAX, "a message fits the cipher");
  auto* context = context_.get();
  int size = 0;
  const bool done = EVP_CipherInit_ex(context, nullptr, nullptr, nullptr, unsigned_bytes(nonce),
                                      encrypting ? 1 : 0) == 1 &&
                    EVP_CipherUpdate(context, nullptr, &size, unsigned_bytes(associated),
                                     static_cast<int>(associated.size())) == 1 &&
                    EVP_CipherUpdate(context, reinterpret_cast<unsigned char*>(output), &size,
                                     unsigned_bytes(input), static_cast<int>(input.size())) == 1;
  TROUPE_CHECK(done, "OpenSSL processes a message");
}

void cipher::encrypt(std::string& out, std::string_view nonce, std::string_view associated,
                     std::string_view plain) {
  out.append(nonce);
  const auto begin = out.size();
  out.resize(begin + plain.size() + tag_size);
  transform(true, nonce, associated, plain, out.data() + begin);
  auto* tag = reinterpret_cast<unsigned char*>(out.data() + begin + plain.size());
  int size = 0;
  const bool done = EVP_CipherFinal_ex(context_.get(), tag, &size) == 1 &&
                    EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_AEAD_GET_TAG, tag_size, tag) == 1;
  TROUPE_CHECK(done, "OpenSSL computes a tag");
}

bool cipher::decrypt(std::string& plain, std::string_view associated, std::string_view message) {
  if (message.size() < encryption_overhead || message.size() > INT_MAX) return false;
  plain.resize(message.size() - encryption_overhead);
  transform(false, message.substr(0, nonce_size), associated,
            message.substr(nonce_size, plain.size()), plain.data());
  std::array<unsigned char, tag_size> tag{};
  message.copy(reinterpret_cast<char*>(tag.data()), tag_size, message.size() - tag_size);
  int size = 0;
  return EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_AEAD_SET_TAG, tag_size, tag.data()) == 1 &&
         EVP_CipherFinal_ex(context_.get(), tag.data(), &size) == 1;
}

}  // namespace troupe::storage
