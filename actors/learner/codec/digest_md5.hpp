/// The client's side of DIGEST-MD5 (RFC 2831), which ZooKeeper's members use among themselves.
#pragma once

#include <string>
#include <string_view>

#include <troupe/base/result.hpp>

namespace troupe::zk_learner {

struct digest_login {
  std::string user, password;
  std::string client_nonce;  ///< Unpredictable, printable, and new for each link.
  std::string uri = "zookeeper-quorum/zk-quorum-sasl-md5";
};

struct digest_response {
  std::string token;
  std::string server_proof;  ///< The server's last token, if it knows the password too.
};

result<digest_response> answer_challenge(const digest_login& login, std::string_view challenge);

}  // namespace troupe::zk_learner
