#include "actors/gateway/zookeeper/sasl/kerberos.hpp"

#include <string_view>

#include <gssapi/gssapi_krb5.h>

#include <troupe/base/text.hpp>

#include "actors/gateway/zookeeper/sasl/optional_library.hpp"

namespace troupe::zk {
namespace {

const optional_library& gssapi_library() {
  static const optional_library library{"libgssapi_krb5.so.2"};
  return library;
}
#define TROUPE_KERBEROS(name) gssapi_library().function<decltype(name)>(#name)

std::string describe_gss_status(OM_uint32 major_status, OM_uint32 minor_status) {
  OM_uint32 ignored = 0, position = 0;
  gss_buffer_desc text{};
  TROUPE_KERBEROS(gss_display_status)
  (&ignored, minor_status != 0 ? minor_status : major_status,
   minor_status != 0 ? GSS_C_MECH_CODE : GSS_C_GSS_CODE, GSS_C_NO_OID, &position, &text);
  if (text.value == nullptr) return formatted("GSSAPI error {}", major_status);
  std::string message{static_cast<const char*>(text.value), text.length};
  TROUPE_KERBEROS(gss_release_buffer)(&ignored, &text);
  return message;
}

void release_credential(void* handle) {
  OM_uint32 ignored = 0;
  auto* credential = static_cast<gss_cred_id_t>(handle);
  TROUPE_KERBEROS(gss_release_cred)(&ignored, &credential);
}

/// Owns the objects of libkrb5 from which a credential is made.
class keytab_reader {
public:
  keytab_reader() = default;
  keytab_reader(const keytab_reader&) = delete;
  keytab_reader& operator=(const keytab_reader&) = delete;
  ~keytab_reader() {
    if (keytab_) TROUPE_KERBEROS(krb5_kt_close)(context_, keytab_);
    if (principal_) TROUPE_KERBEROS(krb5_free_principal)(context_, principal_);
    if (realm_) TROUPE_KERBEROS(krb5_free_default_realm)(context_, realm_);
    if (context_) TROUPE_KERBEROS(krb5_free_context)(context_);
  }

  result<kerberos_acceptor> read(const std::string& path, const std::string& principal) {
    if (const auto code = TROUPE_KERBEROS(krb5_init_context)(&context_))
      return error("cannot read krb5.conf", code, "check that file's syntax and permissions");
    if (const auto code = TROUPE_KERBEROS(krb5_get_default_realm)(context_, &realm_))
      return error("krb5.conf needs a default_realm", code, "set it under [libdefaults]");
    // A host-based name would be looked up in DNS. A principal, or none, is not.
    const auto* name = principal.c_str();
    if (!principal.empty()) {
      if (const auto code = TROUPE_KERBEROS(krb5_parse_name)(context_, name, &principal_))
        return error("sasl_principal is invalid", code, "write it as zookeeper/HOST@REALM");
    }
    const std::string keytab_advice =
        "check with `klist -k FILE` that the keytab is readable and has the server's key (a "
        "relative path starts at node.data_dir)";
    const auto location = "FILE:" + path;
    if (const auto code = TROUPE_KERBEROS(krb5_kt_resolve)(context_, location.c_str(), &keytab_))
      return error("cannot open " + path, code, keytab_advice);
    const auto action = formatted("cannot read a key of {} from {}",
                                  principal.empty() ? "zookeeper/HOST" : principal, path);
    if (const auto code = principal.empty() ? find_service_key() : 0)
      return error(action, code, keytab_advice);
    OM_uint32 minor_status = 0;
    gss_cred_id_t credential = GSS_C_NO_CREDENTIAL;
    const auto major_status = TROUPE_KERBEROS(gss_krb5_import_cred)(
        &minor_status, nullptr, principal_, keytab_, &credential);
    if (major_status != GSS_S_COMPLETE)
      return failure{formatted("{}: {}; {}", action,
                               describe_gss_status(major_status, minor_status), keytab_advice)};
    return kerberos_acceptor{{credential, release_credential}, realm_};
  }

private:
  /// Returns 0 if the keytab has a key of any `zookeeper/HOST`.
  krb5_error_code find_service_key() {
    krb5_kt_cursor cursor = nullptr;
    auto code = TROUPE_KERBEROS(krb5_kt_start_seq_get)(context_, keytab_, &cursor);
    if (code != 0) return code;
    for (bool found = false; !found;) {
      krb5_keytab_entry entry{};
      code = TROUPE_KERBEROS(krb5_kt_next_entry)(context_, keytab_, &entry, &cursor);
      if (code != 0) break;
      const auto* parts = entry.principal->data;
      found = entry.principal->length == 2 &&
              std::string_view{parts[0].data, parts[0].length} == "zookeeper";
      TROUPE_KERBEROS(krb5_free_keytab_entry_contents)(context_, &entry);
    }
    TROUPE_KERBEROS(krb5_kt_end_seq_get)(context_, keytab_, &cursor);
    if (code == KRB5_KT_END) return KRB5_KT_NOTFOUND;
    return code;
  }

  failure error(const std::string& action, krb5_error_code code, const std::string& advice) {
    const char* const text = TROUPE_KERBEROS(krb5_get_error_message)(context_, code);
    failure made{formatted("{}: {}; {}", action, text, advice)};
    TROUPE_KERBEROS(krb5_free_error_message)(context_, text);
    return made;
  }

  krb5_context context_ = nullptr;
  char* realm_ = nullptr;
  krb5_principal principal_ = nullptr;
  krb5_keytab keytab_ = nullptr;
};

#undef TROUPE_KERBEROS

}  // namespace

result<kerberos_acceptor> open_keytab(const std::string& keytab, const std::string& principal) {
  if (!gssapi_library().is_installed())
    return failure{"cannot load libgssapi_krb5.so.2; install libsasl2-modules-gssapi-mit "
                   "(Red Hat: cyrus-sasl-gssapi)"};
  return keytab_reader{}.read(keytab, principal);
}

}  // namespace troupe::zk
