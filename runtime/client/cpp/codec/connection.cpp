#include "runtime/client/cpp/codec/connection.hpp"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include <capnp/rpc-twoparty.h>
#include <coordination.capnp.h>
#include <kj/debug.h>

#include <troupe/base/text.hpp>

#include "runtime/client/cpp/codec/answers.hpp"
#include "runtime/client/cpp/codec/backup.hpp"
#include "runtime/client/cpp/codec/gathering_stream.hpp"
#include "runtime/client/cpp/codec/refusal.hpp"
#include "runtime/client/cpp/codec/requests.hpp"
#include "runtime/client/cpp/codec/sizes.hpp"

namespace troupe::client::codec {
namespace {

std::string text_of(capnp::Data::Reader data) {
  return {reinterpret_cast<const char*>(data.begin()), data.size()};
}

/// What the server calls; the host may be gone before it.
class watcher final : public api::Watcher::Server {
public:
  explicit watcher(std::shared_ptr<connection_host*> to) : to_(std::move(to)) {}

  kj::Promise<void> happened(HappenedContext context) override {
    std::vector<event> events;
    for (const auto one : context.getParams().getEvents())
      events.push_back({static_cast<event_kind>(one.getKind()),
                        {one.getPath().begin(), one.getPath().size()},
                        {one.getZxid()}});
    if (*to_) (*to_)->happened(std::move(events));
    return kj::READY_NOW;
  }
  kj::Promise<void> ended(EndedContext context) override {
    if (*to_) (*to_)->ended(context.getParams().getCause() == api::SessionEnd::MOVED);
    return kj::READY_NOW;
  }

private:
  const std::shared_ptr<connection_host*> to_;
};

const char* to_text(api::ServerMode mode) {
  static constexpr const char* names[] = {"starting", "standalone", "leader", "follower",
                                          "observer"};
  const auto index = static_cast<std::size_t>(mode);
  return index < std::size(names) ? names[index] : "unknown";
}

server_facts facts_of(api::ServerFacts::Reader from) {
  const auto limits = from.getLimits();
  std::vector<mount> mounts;
  for (const auto one : from.getMounts())
    mounts.push_back({one.getPath().cStr(), one.getComponent().cStr(), one.getType().cStr()});
  std::vector<std::pair<std::string, std::string>> all{
      {"product", from.getProduct().cStr()},
      {"protocol", std::to_string(from.getNewestVersion())},
      {"server", std::to_string(from.getServer())},
      {"mode", to_text(from.getMode())},
      {"zxid", to_string(zxid{from.getZxid()})},
      {"writable", from.getWritable() ? "true" : "false"}};
  if (const unsigned level = from.getFeatureLevel(); level != 0)
    all.emplace_back("feature_level", std::to_string(level));
  if (const auto mode = from.getAccessMode(); mode != api::Access::Mode::OFF)
    all.emplace_back("access_control", mode == api::Access::Mode::ON ? "on" : "audit-only");
  if (from.hasTrial()) {
    const auto trial = from.getTrial();
    all.emplace_back("lag_ms", std::to_string(trial.getLagMs()));
    all.emplace_back("verified", std::to_string(trial.getVerified()));
    all.emplace_back("mismatches", std::to_string(trial.getMismatches()));
    if (trial.getMismatches() > 0)
      all.emplace_back("last_mismatch", to_string(zxid{trial.getMismatchZxid()}));
  }
  if (from.hasWaitingFor()) all.emplace_back("waiting_for", from.getWaitingFor().cStr());
  return {std::move(all),
          std::max<std::uint32_t>(limits.getOperations(), 1),
          limits.getMessageBytes(),
          from.getMode() == api::ServerMode::LEADER ||
              from.getMode() == api::ServerMode::STANDALONE,
          std::move(mounts)};
}

using opening = std::variant<granted_session, problem>;

/// Sends a request whose results are `refused` and `json`.
template <class Request>
kj::Promise<answer> json_answer(Request request) {
  return request.send().then([](auto&& response) {
    answer result;
    if (response.hasRefused()) result.why = decode(response.getRefused());
    const auto text = response.getJson().asChars();
    if (text.size() > 0) result.read.data = blob{std::string_view{text.begin(), text.size()}};
    return result;
  });
}

class rpc_connection final : public connection {
public:
  rpc_connection(kj::Own<kj::AsyncIoStream> stream, connection_host& host)
      : host_(std::make_shared<connection_host*>(&host)), stream_(kj::mv(stream)), client_(stream_),
        coordination_(client_.bootstrap().castAs<api::Coordination>()) {}
  ~rpc_connection() noexcept override { *host_ = nullptr; }

  kj::Promise<server_facts> hello(const settings& options) override {
    auto request = coordination_.helloRequest();
    request.setClient(options.client_name.c_str());
    if (options.diagnose) {
      request.setDiagnose(true);
      auto credentials = request.initCredentials(static_cast<unsigned>(options.credentials.size()));
      for (unsigned i = 0; i < credentials.size(); ++i)
        encode(credentials[i], options.credentials[i]);
    }
    return request.send().then([](auto&& response) {
      auto facts = facts_of(response.getServer());
      if (response.hasJson()) facts.all.emplace_back("member_reports", text_of(response.getJson()));
      if (response.hasRefused())
        facts.all.emplace_back("member_reports_refused", decode(response.getRefused()).text);
      return facts;
    });
  }

  kj::Promise<opening> open(wanted_session wanted, const std::vector<credential>& who) override {
    if (!wanted.id) {
      auto request = coordination_.openSessionRequest();
      fill(request.initWish(), wanted, who);
      return request.send().then([this](auto&& response) { return take(response.getOpening()); });
    }
    auto request = coordination_.resumeSessionRequest();
    request.setId(wanted.id.value);
    request.setPassword(bytes_of(wanted.password));
    request.setSeen(wanted.seen.value);
    fill(request.initWish(), wanted, who);
    return request.send().then([this](auto&& response) { return take(response.getOpening()); });
  }

  kj::Promise<answers> submit(const std::vector<asked>& batch) override {
    std::size_t bytes = 0;
    for (const auto& one : batch)
      bytes += size_of(one.what);
    auto request = session_.submitRequest(
        capnp::MessageSize{bytes / sizeof(capnp::word) + batch.size() * 8, 0});
    auto operations = request.initOperations(static_cast<unsigned>(batch.size()));
    for (unsigned i = 0; i < batch.size(); ++i)
      encode(operations[i], batch[i].what, batch[i].how_new, batch[i].request_id);
    return request.send().then(
        [&batch](auto&& response) { return answers_of(response.getOutcomes(), batch); });
  }

  kj::Promise<void> keep_alive(bool released) override {
    auto request = session_.keepAliveRequest(
        capnp::MessageSize{capnp::sizeInWords<api::Session::KeepAliveParams>(), 0});
    request.setReleased(released);
    return request.send().ignoreResult();
  }
  kj::Promise<problem> authenticate(const credential& who) override {
    auto request = session_.authenticateRequest();
    encode(request.initCredential(), who);
    return request.send().then([](auto&& response) {
      return response.hasRefused() ? decode(response.getRefused()) : problem{};
    });
  }
  kj::Promise<std::vector<identity>> identities() override {
    return session_.identitiesRequest().send().then([](auto&& response) {
      std::vector<identity> all;
      for (const auto one : response.getAll())
        all.push_back({text_of(one.getScheme()), text_of(one.getId())});
      return all;
    });
  }
  kj::Promise<capnp::Capability::Client> recipe(const std::string& mount) override {
    auto request = session_.recipeRequest();
    request.setMount(mount.c_str());
    return request.send().then([mount](auto&& response) -> capnp::Capability::Client {
      if (!response.hasRefused()) return response.getRecipe();
      auto why = decode(response.getRefused());
      why.text = formatted("{}: {}", mount, why.text);
      kj::throwFatalException(as_exception(why));
    });
  }
  kj::Promise<stream_opening> stream(const stream_wish& what,
                                     std::weak_ptr<stream_host> told) override {
    return open_stream(session_, what, std::move(told));
  }
  kj::Promise<answer> backup(backup_writer write) override {
    return download_backup(session_, std::move(write));
  }

  kj::Promise<answer> history(const history_request& wanted, manifest_reader begin,
                              backup_writer write) override {
    return download_history(session_, wanted, std::move(begin), std::move(write));
  }

  kj::Promise<answer> quarantines(const std::optional<std::string>& resume) override {
    if (!resume) return json_answer(session_.quarantinesRequest());
    auto request = session_.resumeRecipeRequest();
    request.setName(*resume);
    return json_answer(kj::mv(request));
  }
  kj::Promise<answer> manage_mount(const mount_request& wanted) override {
    if (const auto* const timers = std::get_if<timers_request>(&wanted)) {
      auto request = session_.recipeTimersRequest();
      request.setMount(timers->mount);
      request.setAfter(timers->after);
      request.setDrop(timers->drop);
      return json_answer(kj::mv(request));
    }
    const auto& purge = std::get<purge_request>(wanted);
    auto request = session_.purgeMountRequest();
    request.setMount(purge.mount);
    request.setApply(purge.apply);
    request.setForce(purge.force);
    return json_answer(kj::mv(request));
  }
  kj::Promise<answer> top() override { return json_answer(session_.topRequest()); }
  kj::Promise<answer> top_of_members() override {
    return json_answer(session_.topOfMembersRequest());
  }
  kj::Promise<answer> du(const std::string& path, std::uint32_t limit) override {
    auto request = session_.duRequest();
    request.setPath(kj::arrayPtr(path.data(), path.size()).asBytes());
    request.setLimit(limit);
    return json_answer(kj::mv(request));
  }
  kj::Promise<answer> member_reports() override {
    return json_answer(session_.memberReportsRequest());
  }
  kj::Promise<answer> manage_sessions(session_id session, bool closes) override {
    if (closes) {
      auto request = session_.closeSessionRequest();
      request.setId(session.value);
      return json_answer(kj::mv(request));
    }
    auto request = session_.listSessionsRequest();
    request.setAfter(session.value);
    return json_answer(kj::mv(request));
  }
  kj::Promise<problem> close() override {
    return session_.closeRequest().send().then([](auto&& response) {
      return response.hasRefused() ? decode(response.getRefused()) : problem{};
    });
  }
  kj::Promise<void> lost() override { return client_.onDisconnect(); }

private:
  void fill(api::SessionWish::Builder into, const wanted_session& wanted,
            const std::vector<credential>& who) {
    into.setTimeoutMs(static_cast<std::uint32_t>(wanted.timeout.count()));
    into.setWatcher(kj::heap<watcher>(host_));
    auto credentials = into.initCredentials(static_cast<unsigned>(who.size()));
    for (unsigned i = 0; i < who.size(); ++i)
      encode(credentials[i], who[i]);
  }
  opening take(api::Opening::Reader from) {
    if (from.isRefused()) return decode(from.getRefused());
    const auto granted = from.getGranted();
    session_ = granted.getSession();
    return granted_session{{granted.getId()},
                           text_of(granted.getPassword()),
                           milliseconds{granted.getTimeoutMs()},
                           {granted.getZxid()}};
  }
  static answers answers_of(api::Outcomes::Reader from, const std::vector<asked>& batch) {
    answers all;
    all.events = from.getEvents();
    all.each.reserve(batch.size());
    if (from.isRefused()) {
      answer refused;
      refused.zxid = {from.getZxid()};
      refused.why = decode(from.getRefused());
      all.each.assign(batch.size(), refused);
      return all;
    }
    const auto each = from.getEach();
    for (unsigned i = 0; i < each.size() && i < batch.size(); ++i)
      all.each.push_back(decode(each[i], batch[i].what));
    KJ_REQUIRE(all.each.size() == batch.size(),
               "the server left operations without an answer; please report this bug");
    return all;
  }

  const std::shared_ptr<connection_host*> host_;
  gathering_stream stream_;
  capnp::TwoPartyClient client_;
  api::Coordination::Client coordination_;
  api::Session::Client session_ = nullptr;
};

}  // namespace

kj::Own<connection> new_connection(kj::Own<kj::AsyncIoStream> stream, connection_host& host) {
  return kj::heap<rpc_connection>(kj::mv(stream), host);
}

}  // namespace troupe::client::codec
