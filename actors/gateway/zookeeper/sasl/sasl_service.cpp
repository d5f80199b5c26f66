#include "actors/gateway/zookeeper/sasl/sasl_service.hpp"

#include <span>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/disk.hpp>

#include "actors/gateway/zookeeper/sasl/cyrus_session.hpp"

namespace troupe::zk {
namespace {

result<sasl_users> read_sasl_users(sdk::disk& disk, const std::string& path) {
  auto file = disk.open(path, sdk::disk::mode::read);
  if (!file) return failure{file.error().message};
  std::string text(sasl_users_file_limit, '\0');
  const auto size = (*file)->read_at(0, std::as_writable_bytes(std::span{text}));
  if (!size) return failure{size.error().message};
  auto users = parse_sasl_users(std::string_view{text}.substr(0, *size));
  if (!users) return failure{formatted("{}: {}", disk.full_path(path), users.error().message)};
  return users;
}

result<cyrus_session::secrets> load_secrets(sasl_mechanism mechanism, const sasl_settings& settings,
                                            sdk::disk& disk) {
  if (mechanism == sasl_mechanism::digest_md5) {
    if (settings.users_file.empty())
      return failure{"the client uses DIGEST-MD5, but sasl_users_file is not set; set it, or "
                     "change the client's mechanism"};
    auto users = read_sasl_users(disk, settings.users_file);
    if (!users)
      return failure{formatted(
          "sasl_users_file: {}; that file must be readable and have one USER:PASSWORD per line",
          users.error().message)};
    return cyrus_session::secrets{*std::move(users)};
  }
  if (settings.keytab.empty())
    return failure{"the client uses Kerberos, but sasl_keytab is not set; set it, or change the "
                   "client's mechanism"};
  auto acceptor = open_keytab(disk.full_path(settings.keytab), settings.principal);
  if (!acceptor) return failure{"sasl_keytab: " + acceptor.error().message};
  return cyrus_session::secrets{*std::move(acceptor)};
}

}  // namespace

class sasl_login {
public:
  sasl_result step(std::string_view token, const sasl_settings& settings, sdk::disk& disk) {
    if (finished_)
      return {.error = "the connection has already completed a SASL login; open a new connection "
                       "to log in again"};
    if (!session_) {
      // The protocol does not name the mechanism, but a first GSSAPI token has this ASN.1 tag.
      const bool is_gssapi = token.starts_with('\x60');
      const auto mechanism = is_gssapi ? sasl_mechanism::gssapi : sasl_mechanism::digest_md5;
      // A DIGEST-MD5 client that tries to resume an earlier login gets a new challenge.
      if (!is_gssapi) token = {};
      auto secrets = load_secrets(mechanism, settings, disk);
      if (!secrets) return {.error = secrets.error().message};
      if (const auto* acceptor = std::get_if<kerberos_acceptor>(&*secrets))
        default_realm_ = acceptor->default_realm;
      session_.emplace(*std::move(secrets));
    }
    auto outcome = session_->step(token);
    finished_ = !outcome.user.empty() || !outcome.error.empty();
    if (finished_) session_.reset();
    if (outcome.user.empty() || !default_realm_) return outcome;
    auto user = settings.rules.map(outcome.user, *default_realm_);
    if (!user)
      return {.error = formatted("the principal {} is anonymous or unsupported; use NAME@REALM or "
                                 "NAME/HOST@REALM, with at most 512 bytes and no backslash",
                                 outcome.user)};
    outcome.user = *std::move(user);
    return outcome;
  }

private:
  std::optional<cyrus_session> session_;      ///< From the first step until the last.
  std::optional<std::string> default_realm_;  ///< Set for GSSAPI only.
  bool finished_ = false;
};

std::unique_ptr<sasl_service> sasl_service::create(const sdk::option_values& options,
                                                   const sdk::ports& ports) {
  auto settings = sasl_settings_of(options);
  return settings ? std::make_unique<sasl_service>(*std::move(settings), ports) : nullptr;
}

sasl_service::sasl_service(sasl_settings settings, const sdk::ports& ports)
    : settings_(std::make_shared<const sasl_settings>(std::move(settings))),
      workers_(ports.workers), disk_(ports.disk),
      lane_(workers_.new_lane("sasl", sdk::priority::normal)) {}

template <class Job, class Done>
void sasl_service::run(Job job, Done done) {
  auto outcome = std::make_shared<decltype(job())>();
  workers_.run(
      lane_, [outcome, job = std::move(job)] { *outcome = job(); },
      [outcome, done = std::move(done), alive = std::weak_ptr{alive_}] {
        if (!alive.expired()) done(std::move(*outcome));
      });
}

void sasl_service::verify(std::function<void(std::optional<failure>)> done) {
  run(
      [settings = settings_, &disk = disk_]() -> std::optional<failure> {
        for (const auto mechanism : {sasl_mechanism::digest_md5, sasl_mechanism::gssapi}) {
          const auto& file =
              mechanism == sasl_mechanism::gssapi ? settings->keytab : settings->users_file;
          if (file.empty()) continue;
          if (const auto secrets = load_secrets(mechanism, *settings, disk); !secrets)
            return secrets.error();
          if (auto error = cyrus_session::check_installed(mechanism)) return error;
        }
        return std::nullopt;
      },
      std::move(done));
}

void sasl_service::step(std::shared_ptr<sasl_login>& login, std::string token,
                        std::function<void(sasl_result)> done) {
  if (!login) login = std::make_shared<sasl_login>();
  run(
      [weak = std::weak_ptr{login}, token = std::move(token), settings = settings_, &disk = disk_] {
        const auto held = weak.lock();
        return held ? held->step(token, *settings, disk)
                    : sasl_result{.error = "the connection has closed"};
      },
      std::move(done));
}

}  // namespace troupe::zk
