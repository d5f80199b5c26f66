#include "actors/gateway/zookeeper/sasl/cyrus_session.hpp"

#include <array>
#include <cstring>
#include <string>
#include <utility>

#include <sasl/sasl.h>
#include <sasl/saslplug.h>

#include <troupe/base/text.hpp>

#include "actors/gateway/zookeeper/sasl/optional_library.hpp"

namespace troupe::zk {
namespace {

// ZooKeeper's clients have these two built in.
constexpr const char* sasl_protocol = "zookeeper";
constexpr const char* sasl_server_name = "zk-sasl-md5";

constexpr const char* password_plugin_name = "troupe";

constexpr const char* missing_sasl_library =
    "cannot load libsasl2.so.2 or libsasl2.so.3; install libsasl2-2 and libsasl2-modules "
    "(Red Hat: cyrus-sasl-lib and cyrus-sasl-md5)";

const optional_library& sasl_library() {
  // Debian keeps the old soname for the interface that Cyrus and Red Hat number 3.
  static const optional_library library{"libsasl2.so.2", "libsasl2.so.3"};
  return library;
}
#define TROUPE_SASL(name) sasl_library().function<decltype(name)>(#name)

/// What the callbacks of one session share.
struct callback_context {
  const sasl_users* users = nullptr;  ///< Null for GSSAPI.
  std::string name;                   ///< The authentication ID, proved only once a step succeeds.
  std::string logged_error;           ///< The library's first complaint.
};

const char* name_of(sasl_mechanism mechanism) {
  return mechanism == sasl_mechanism::gssapi ? "GSSAPI" : "DIGEST-MD5";
}

template <class Function>
sasl_callback_t make_callback(unsigned long id, Function* function, void* context = nullptr) {
  // The compiler allows any function type to be cast through this one.
  const auto generic = reinterpret_cast<void (*)()>(function);
  return {id, reinterpret_cast<sasl_callback_ft>(generic), context};
}

/// Keeps the library from loading other mechanisms and from reading a configuration file.
int filter_files(void*, const char* file, sasl_verify_type_t type) {
  const bool needed = std::strstr(file, "/libdigestmd5.") || std::strstr(file, "/libgssapiv2.");
  return type == SASL_VRFY_PLUGIN && needed ? SASL_OK : SASL_CONTINUE;
}

/// Replaces syslog. GSSAPI reports the cause of a failure only here.
int capture_log(void* context, int level, const char* message) {
  auto* const session = static_cast<callback_context*>(context);
  if (session && message && level <= SASL_LOG_FAIL && session->logged_error.empty())
    session->logged_error = message;
  return SASL_OK;
}

int get_option(void*, const char*, const char* option, const char** value, unsigned* length) {
  if (std::strcmp(option, "auxprop_plugin") != 0) return SASL_FAIL;
  *value = password_plugin_name;
  if (length) *length = static_cast<unsigned>(std::strlen(*value));
  return SASL_OK;
}

/// Records the authentication ID before the library strips white space from it.
int capture_name(sasl_conn_t*, void* context, const char* name, unsigned length, unsigned flags,
                 const char*, char* out, unsigned capacity, unsigned* out_length) {
  const std::string copy = length == 0 ? std::string{name} : std::string{name, length};
  if (copy.size() >= capacity) return SASL_BUFOVER;
  if ((flags & SASL_CU_AUTHID) != 0) static_cast<callback_context*>(context)->name = copy;
  std::memcpy(out, copy.c_str(), copy.size() + 1);
  *out_length = static_cast<unsigned>(copy.size());
  return SASL_OK;
}

/// Any authorization ID is allowed, because none is used.
int allow_authorization_id(sasl_conn_t*, void*, const char*, unsigned, const char*, unsigned,
                           const char*, unsigned, propctx*) {
  return SASL_OK;
}

/// Supplies the password. The plugin is global, so it may be asked about a session of an embedding
/// application.
int look_up_password(void*, sasl_server_params_t* params, unsigned flags, const char*, unsigned) {
  const auto& utils = *params->utils;
  sasl_callback_ft function = nullptr;
  void* context = nullptr;
  if (utils.getcallback(utils.conn, SASL_CB_CANON_USER, &function, &context) != SASL_OK ||
      function != make_callback(SASL_CB_CANON_USER, capture_name).proc)
    return SASL_NOUSER;
  const auto& session = *static_cast<const callback_context*>(context);
  if (!session.users || (flags & SASL_AUXPROP_AUTHZID) != 0) return SASL_OK;
  const auto found = session.users->find(session.name);
  if (found == session.users->end()) return SASL_NOUSER;
  return utils.prop_set(params->propctx, SASL_AUX_PASSWORD, found->second.c_str(),
                        static_cast<int>(found->second.size()));
}

int init_password_plugin(const sasl_utils_t*, int max_version, int* version,
                         sasl_auxprop_plug_t** plugin, const char*) {
  if (max_version < SASL_AUXPROP_PLUG_VERSION) return SASL_BADVERS;
  static sasl_auxprop_plug_t instance{};
  instance.auxprop_lookup = look_up_password;
  instance.name = const_cast<char*>(password_plugin_name);
  *version = SASL_AUXPROP_PLUG_VERSION;
  *plugin = &instance;
  return SASL_OK;
}

/// Initialises the library for the rest of the process.
int init_library() {
  static const std::array callbacks{make_callback(SASL_CB_VERIFYFILE, filter_files),
                                    make_callback(SASL_CB_LOG, capture_log),
                                    sasl_callback_t{SASL_CB_LIST_END, nullptr, nullptr}};
  static const int status = [] {
    const int started = TROUPE_SASL(sasl_server_init)(callbacks.data(), "troupe");
    if (started != SASL_OK) return started;
    return TROUPE_SASL(sasl_auxprop_add_plugin)(password_plugin_name, init_password_plugin);
  }();
  return status;
}

}  // namespace

struct cyrus_session::state {
  explicit state(secrets given) : known(std::move(given)) {
    context.users = std::get_if<sasl_users>(&known);
  }
  state(const state&) = delete;
  state& operator=(const state&) = delete;
  ~state() {
    if (connection) TROUPE_SASL(sasl_dispose)(&connection);
  }

  int open() {
    if (const int status = init_library(); status != SASL_OK) return status;
    if (const int status =
            TROUPE_SASL(sasl_server_new)(sasl_protocol, sasl_server_name, nullptr, nullptr, nullptr,
                                         callbacks.data(), SASL_SUCCESS_DATA, &connection);
        status != SASL_OK)
      return status;
    // ZooKeeper's protocol has no security layer, so none may be offered.
    const sasl_security_properties_t no_layer{};
    if (const int status = TROUPE_SASL(sasl_setprop)(connection, SASL_SEC_PROPS, &no_layer);
        status != SASL_OK)
      return status;
    const auto* acceptor = std::get_if<kerberos_acceptor>(&known);
    return acceptor
               ? TROUPE_SASL(sasl_setprop)(connection, SASL_GSS_CREDS, acceptor->credential.get())
               : SASL_OK;
  }

  /// `advice` follows the texts of the library, which do not say what to do.
  [[nodiscard]] std::string describe(int status, const std::string& advice) const {
    if (!context.users) {
      if (!context.logged_error.empty()) return context.logged_error + advice;
    } else if (!context.name.empty()) {
      // An unknown name is left out, because it may be a password in the wrong field.
      if (!context.users->contains(context.name))
        return "the user is not in sasl_users_file; add the user, or correct the client's user "
               "name";
      if (status == SASL_BADAUTH)
        return formatted("wrong password for the user {}; use the password in sasl_users_file",
                         context.name);
    }
    const char* const text = connection ? TROUPE_SASL(sasl_errdetail)(connection)
                                        : TROUPE_SASL(sasl_errstring)(status, nullptr, nullptr);
    return text + advice;
  }

  /// The GSSAPI mechanism removes the default realm from a principal.
  [[nodiscard]] std::string proved_name() const {
    TROUPE_CHECK(!context.name.empty(), "a mechanism that succeeds has named its user");
    const auto* acceptor = std::get_if<kerberos_acceptor>(&known);
    if (!acceptor || context.name.find('@') != std::string::npos) return context.name;
    return context.name + "@" + acceptor->default_realm;
  }

  const secrets known;
  callback_context context;
  const std::array<sasl_callback_t, 5> callbacks{
      make_callback(SASL_CB_GETOPT, get_option), make_callback(SASL_CB_LOG, capture_log, &context),
      make_callback(SASL_CB_CANON_USER, capture_name, &context),
      make_callback(SASL_CB_PROXY_POLICY, allow_authorization_id),
      sasl_callback_t{SASL_CB_LIST_END, nullptr, nullptr}};
  sasl_conn_t* connection = nullptr;  ///< Null before the first step.
};

cyrus_session::cyrus_session(secrets known) : state_(std::make_unique<state>(std::move(known))) {}
cyrus_session::~cyrus_session() = default;

sasl_result cyrus_session::step(std::string_view token) {
  if (!sasl_library().is_installed()) return {.error = missing_sasl_library};
  auto& session = *state_;
  const auto* mechanism =
      name_of(session.context.users ? sasl_mechanism::digest_md5 : sasl_mechanism::gssapi);
  const auto* input = token.empty() ? nullptr : token.data();
  const auto input_length = static_cast<unsigned>(token.size());
  const char* output = nullptr;
  unsigned output_length = 0;
  int status = SASL_OK;
  if (session.connection) {
    status = TROUPE_SASL(sasl_server_step)(session.connection, input, input_length, &output,
                                           &output_length);
  } else if (status = session.open(); status == SASL_OK) {
    status = TROUPE_SASL(sasl_server_start)(session.connection, mechanism, input, input_length,
                                            &output, &output_length);
  }
  if (status != SASL_OK && status != SASL_CONTINUE)
    return {.error = formatted("{}: {}", mechanism,
                               session.describe(status,
                                                "; check the SASL configuration and credentials of "
                                                "both the client and the server"))};
  sasl_result outcome;
  // The Java client recognises the end of a GSSAPI exchange by the null token.
  if (output_length != 0) outcome.token.emplace(output, output_length);
  if (status == SASL_OK) outcome.user = session.proved_name();
  return outcome;
}

std::optional<failure> cyrus_session::check_installed(sasl_mechanism mechanism) {
  if (!sasl_library().is_installed()) return failure{missing_sasl_library};
  state probe{sasl_users{}};
  if (const int status = probe.open(); status != SASL_OK)
    return failure{
        "cannot start Cyrus SASL: " +
        probe.describe(status, "; check the installation of libsasl2-2 (Red Hat: cyrus-sasl-lib)")};
  const char* names = nullptr;
  const std::string name = name_of(mechanism);
  if (TROUPE_SASL(sasl_listmech)(probe.connection, nullptr, " ", " ", " ", &names, nullptr,
                                 nullptr) == SASL_OK &&
      std::strstr(names, (formatted(" {} ", name)).c_str()))
    return std::nullopt;
  return failure{formatted("Cyrus SASL lacks the mechanism {}; install libsasl2-modules{}", name,
                           mechanism == sasl_mechanism::gssapi
                               ? "-gssapi-mit (Red Hat: cyrus-sasl-gssapi)"
                               : " (Red Hat: cyrus-sasl-md5)")};
}

#undef TROUPE_SASL

}  // namespace troupe::zk
