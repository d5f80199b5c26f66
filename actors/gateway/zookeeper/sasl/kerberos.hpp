/// The server's Kerberos keys, from MIT Kerberos.
#pragma once

#include <memory>
#include <string>

#include <troupe/base/result.hpp>

namespace troupe::zk {

struct kerberos_acceptor {
  std::shared_ptr<void> credential;  ///< A `gss_cred_id_t`.
  std::string default_realm;         ///< Of krb5.conf; not empty.
};

/// Reads krb5.conf and finds the keys of `principal` in the file `keytab`. An empty `principal`
/// stands for all keys, of which one must belong to a `zookeeper/HOST`. Blocks. The first call
/// loads the Kerberos libraries, so that other servers do not pay for them.
result<kerberos_acceptor> open_keytab(const std::string& keytab, const std::string& principal);

}  // namespace troupe::zk
