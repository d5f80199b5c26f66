#include "actors/gateway/rpc/codec/capabilities.hpp"

#include <string>
#include <utility>

#include <coordination.capnp.h>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/version.hpp>

#include "actors/gateway/rpc/codec/administer.hpp"
#include "actors/gateway/rpc/codec/credentials.hpp"
#include "actors/gateway/rpc/codec/reload_server.hpp"
#include "actors/gateway/rpc/codec/session_server.hpp"
#include "actors/gateway/rpc/codec/values.hpp"
#include "actors/gateway/sessions/logins.hpp"

namespace troupe::rpc::codec {
namespace {

constexpr std::uint16_t protocol_version = 1;
/// Bytes of an event beside its path.
constexpr std::size_t event_bytes = 64;

/// Tells the client what happened. What the client's side throws is its own affair.
class watcher_proxy final : public watcher_sink {
public:
  watcher_proxy(std::shared_ptr<link_context> link, api::Watcher::Client client)
      : link_(std::move(link)), client_(kj::mv(client)) {}
  ~watcher_proxy() noexcept override {}  // NOLINT: KJ's objects may throw, and must not here

  void happened(const std::vector<event>& events) override {
    std::size_t bytes = 0;
    for (const auto& one : events)
      bytes += one.path.size() + event_bytes;
    auto request = client_.happenedRequest(capnp::MessageSize{bytes / sizeof(capnp::word), 0});
    auto list = request.initEvents(static_cast<unsigned>(events.size()));
    for (unsigned i = 0; i < events.size(); ++i) {
      list[i].setKind(to_wire(events[i].kind));
      put_text([&](unsigned n) { return list[i].initPath(n); }, events[i].path);
      list[i].setZxid(events[i].at.value);
    }
    link_->event_bytes += bytes;
    request.send()
        .ignoreResult()
        .then([link = link_, bytes] { link->event_bytes -= bytes; },
              [link = link_, bytes](kj::Exception&&) { link->event_bytes -= bytes; })
        .detach([](kj::Exception&&) { /* these two throw nothing */ });
  }

  void ended(session_end cause) override {
    auto request = client_.endedRequest();
    request.setCause(to_wire(cause));
    request.send().ignoreResult().detach([](kj::Exception&&) { /* the client's affair */ });
  }

private:
  const std::shared_ptr<link_context> link_;
  api::Watcher::Client client_;
};

/// How a wish for a session ended.
struct opening_result {
  std::optional<granted_session> granted;
  problem refused;
};

class opening_answer final : public opening_sink {
public:
  explicit opening_answer(kj::Own<kj::PromiseFulfiller<opening_result>> to) : to_(kj::mv(to)) {}
  ~opening_answer() noexcept override {}  // NOLINT: as above

  void granted(granted_session&& session) override { to_->fulfill({std::move(session), {}}); }
  void refused(problem&& why) override { to_->fulfill({std::nullopt, std::move(why)}); }

private:
  kj::Own<kj::PromiseFulfiller<opening_result>> to_;
};

api::ServerMode to_wire(role::broadcast::server_mode mode) {
  using role::broadcast::server_mode;
  switch (mode) {
  case server_mode::starting:
    return api::ServerMode::STARTING;
  case server_mode::standalone:
    return api::ServerMode::STANDALONE;
  case server_mode::leader:
    return api::ServerMode::LEADER;
  case server_mode::follower:
    return api::ServerMode::FOLLOWER;
  case server_mode::observer:
    return api::ServerMode::OBSERVER;
  }
  return api::ServerMode::STARTING;
}

class coordination_server final : public api::Coordination::Server {
public:
  explicit coordination_server(std::shared_ptr<link_context> link) : link_(std::move(link)) {}

  kj::Promise<void> hello(HelloContext context) override {
    const auto& board = link_->live();
    link_->client_name = shown_client_name(context.getParams().getClient().cStr());
    auto facts = context.getResults().initServer();
    facts.setLeastVersion(protocol_version);
    facts.setNewestVersion(protocol_version);
    facts.setProduct((formatted("Troupe {}", version)).c_str());
    facts.setServer(board.server().server.value);
    facts.setMode(to_wire(board.server().mode));
    facts.setZxid(board.applied().value);
    facts.setWritable(board.server().writable && link_->waiting_for.empty());
    // A trial applies ZooKeeper's transactions, and is in no ensemble that has a level.
    if (!board.server().trial)
      facts.setFeatureLevel(static_cast<std::uint8_t>(board.ensemble_level()));
    facts.setAccessMode(static_cast<api::Access::Mode>(board.access().mode()));
    if (!link_->waiting_for.empty()) facts.setWaitingFor(link_->waiting_for.c_str());
    if (const auto& progress = board.server().trial) {
      auto trial = facts.initTrial();
      trial.setLagMs(progress->lag_ms);
      trial.setVerified(progress->verified);
      trial.setMismatches(progress->mismatches);
      trial.setMismatchZxid(progress->mismatch_zxid);
    }
    auto limits = facts.initLimits();
    limits.setMessageBytes(link_->limits->message_bytes);
    limits.setOperations(link_->limits->batch_operations);
    limits.setDataBytes(link_->limits->data_bytes);
    limits.setReplyBytes(link_->limits->reply_bytes);
    limits.setSessions(link_->limits->sessions);
    limits.setStreams(link_->limits->streams);
    limits.setStreamBytes(link_->limits->stream_bytes);
    const auto mounted = link_->recipes->mounts().list();
    auto mounts = facts.initMounts(static_cast<unsigned>(mounted.size()));
    for (unsigned i = 0; i < mounts.size(); ++i) {
      mounts[i].setPath(mounted[i].mount.c_str());
      mounts[i].setComponent(mounted[i].component.c_str());
      mounts[i].setType(mounted[i].type.c_str());
    }
    if (!context.getParams().getDiagnose()) return kj::READY_NOW;
    return when_verifiable(*link_, context.getParams().getCredentials(),
                           [this, context] { return add_reports(context); });
  }

  kj::Promise<void> openSession(OpenSessionContext context) override {
    return when_verifiable(*link_, context.getParams().getWish().getCredentials(),
                           [this, context] { return open({}, context); });
  }

  kj::Promise<void> resumeSession(ResumeSessionContext context) override {
    return when_verifiable(*link_, context.getParams().getWish().getCredentials(),
                           [this, context] { return resume(context); });
  }

  kj::Promise<void> reload(ReloadContext context) override {
    return when_verifiable(*link_, context.getParams().getCredentials(),
                           [this, context] { return start_reload(context); });
  }

private:
  kj::Promise<void> resume(ResumeSessionContext context) {
    const auto params = context.getParams();
    session_wish wish;
    wish.resumes = {params.getId()};
    wish.password = view_of(params.getPassword());
    wish.seen = {params.getSeen()};
    if (wish.resumes) return open(std::move(wish), context);
    // Zero is the id of no session.
    put(context.getResults().initOpening().initRefused(), as_problem(error_code::session_expired),
        {});
    return kj::READY_NOW;
  }

  kj::Promise<void> start_reload(ReloadContext context) {
    link_->live();
    identity_set who{link_->address};
    who.add_certificate(link_->certificate_subject);
    if (auto why = log_in(context.getParams().getCredentials(), who)) {
      put(context.getResults().initRefused(), *why, {});
      return kj::READY_NOW;
    }
    return serve_reload(link_, who.current(), context);
  }

  kj::Promise<void> add_reports(HelloContext context) {
    if (link_->administration == nullptr) return kj::READY_NOW;
    identity_set caller{link_->address};
    caller.add_certificate(link_->certificate_subject);
    if (const auto error = log_in(context.getParams().getCredentials(), caller)) {
      put(context.getResults().initRefused(), *error, {});
      return kj::READY_NOW;
    }
    return administer(*link_, {role::api::manage_sessions::kind::member_reports}, {},
                      caller.current(), "member_reports", context);
  }

  template <class Context>
  kj::Promise<void> open(session_wish wish, Context context) {
    auto& board = link_->live();
    const auto asked = context.getParams().getWish();
    identity_set who{link_->address};
    who.add_certificate(link_->certificate_subject);
    auto why = refusal(asked, who);
    if (!why && wish.resumes && !gateways::may_continue_session(who.current(), board.access())) {
      why = as_problem(error_code::auth_failed);
      why->text = gateways::session_denial(who.current(), board.access());
    }
    if (why) {
      put(context.getResults().initOpening().initRefused(), *why, {});
      return kj::READY_NOW;
    }
    const bool has_watcher = asked.hasWatcher();
    wish.link = link_->number;
    wish.timeout = milliseconds{asked.getTimeoutMs()};
    wish.who = who.current();
    wish.client_name = link_->client_name;
    wish.is_local_admin = link_->is_local_admin;
    if (has_watcher) wish.watcher = std::make_unique<watcher_proxy>(link_, asked.getWatcher());
    auto promise = kj::newPromiseAndFulfiller<opening_result>();
    ++opening_;
    board.open(std::move(wish), std::make_unique<opening_answer>(kj::mv(promise.fulfiller)));
    return promise.promise
        .then([context, link = link_, who = std::move(who),
               has_watcher](opening_result&& result) mutable {
          auto opening = context.getResults().initOpening();
          if (!result.granted) return put(opening.initRefused(), result.refused, {});
          const auto& session = *result.granted;
          link->newest_session = session.session;
          link->newest_login = who.current();
          auto granted = opening.initGranted();
          granted.setSession(
              kj::heap<session_server>(link, session.number, std::move(who), has_watcher));
          granted.setId(session.session.value);
          granted.setPassword(bytes_of(session.password));
          granted.setTimeoutMs(static_cast<std::uint32_t>(session.timeout.count()));
          granted.setZxid(session.at.value);
          granted.setNumber(session.number);
        })
        .attach(kj::defer([this, self = thisCap()] { --opening_; }));
  }

  /// Why the client gets no session, as far as it shows at once.
  std::optional<problem> refusal(api::SessionWish::Reader asked, identity_set& who) const {
    if (link_->sessions + opening_ >= link_->limits->sessions) {
      problem why;
      why.what = problem::kind::too_many;
      why.size = link_->sessions + opening_ + 1;
      why.limit = link_->limits->sessions;
      why.text = "the connection has reached max_sessions_per_connection; close a session, or open "
                 "another connection";
      return why;
    }
    return log_in(asked.getCredentials(), who);
  }

  /// Adds the credentials to `who`. Returns an error unless the port admits the caller.
  std::optional<problem> log_in(capnp::List<api::Credential>::Reader credentials,
                                identity_set& who) const {
    for (const auto credential : credentials)
      if (auto refused = take_credential(*link_, credential, who)) return refused;
    gateways::add_derived_identities(who, link_->live().access(), link_->limits->logins);
    if (link_->limits->logins.admits(who)) return std::nullopt;
    if (const auto& audit = link_->limits->audit)
      audit->login_missing(audit_protocol::native, who.current(), {});
    auto anonymous = as_problem(error_code::auth_failed);
    anonymous.text = authentication_required;
    return anonymous;
  }

  const std::shared_ptr<link_context> link_;
  std::uint32_t opening_ = 0;
};

}  // namespace

bool needs_no_leader(capnp::rpc::Message::Reader message) {
  constexpr std::uint16_t hello_method = 0, reload_method = 3;
  return message.isCall() &&
         message.getCall().getInterfaceId() == capnp::typeId<api::Coordination>() &&
         (message.getCall().getMethodId() == hello_method ||
          message.getCall().getMethodId() == reload_method);
}

capnp::Capability::Client new_coordination(std::shared_ptr<link_context> link) {
  return kj::heap<coordination_server>(std::move(link));
}

}  // namespace troupe::rpc::codec
