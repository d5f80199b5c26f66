#include "webhook_signer.hpp"

#include <array>
#include <locale>
#include <sstream>
#include <stdexcept>

#include <openssl/hmac.h>

#include <troupe/base/text.hpp>

namespace triggers {
namespace {

constexpr std::string_view secret_prefix = "whsec_";
constexpr std::size_t min_key_bytes = 24, max_key_bytes = 64, max_secrets = 4;

}  // namespace

troupe::result<webhook_signer> webhook_signer::parse(std::string_view text) {
  webhook_signer signer;
  std::istringstream words{std::string{text}};
  words.imbue(std::locale::classic());
  for (std::string word; words >> word;) {
    const auto encoded = word.starts_with(secret_prefix) ? word.substr(secret_prefix.size()) : "";
    const auto key = troupe::from_base64(encoded).value_or("");
    if (key.size() < min_key_bytes || key.size() > max_key_bytes) {
      return troupe::failure{
          troupe::formatted("secret {} is not whsec_ followed by the base64 of 24 to 64 bytes",
                            signer.keys_.size() + 1)};
    }
    signer.keys_.push_back(key);
  }
  if (signer.keys_.empty() || signer.keys_.size() > max_secrets)
    return troupe::failure{"the file must have from 1 to 4 secrets"};
  return signer;
}

std::string webhook_signer::sign(const std::string& id, const std::string& timestamp,
                                 const std::string& body) const {
  std::string header;
  if (keys_.empty()) return header;
  const auto content = id + "." + timestamp + "." + body;
  for (const auto& key : keys_) {
    std::array<unsigned char, EVP_MAX_MD_SIZE> mac{};
    unsigned size = 0;
    if (HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
             reinterpret_cast<const unsigned char*>(content.data()), content.size(), mac.data(),
             &size) == nullptr)
      throw std::runtime_error{
          "OpenSSL cannot compute HMAC-SHA256, so check the providers in its configuration"};
    header.append(header.empty() ? "v1," : " v1,")
        .append(troupe::to_base64(troupe::as_chars(mac).substr(0, size)));
  }
  return header;
}

}  // namespace triggers
