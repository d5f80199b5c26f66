#include "client/actor/remote_actor.hpp"

#include <chrono>
#include <utility>
#include <variant>

#include <caf/actor_cast.hpp>
#include <caf/send.hpp>
#include <caf/system_messages.hpp>

#include <troupe/client/recipe.hpp>
#include <troupe/embed/session.hpp>

namespace troupe::client {

namespace {

/// After this time, the servers end the remaining sessions at their timeouts.
constexpr std::chrono::seconds max_close_time{1};

std::vector<write_result> results_of(answer& got) {
  if (!got.writes.empty()) return std::move(got.writes);
  return {write_result{to_error_code(got.why.what), got.why.path, {}}};
}

caf::actor_addr address_of(const handle<>& who) {
  return caf::actor_cast<caf::actor_addr>(who.pointer());
}

/// Adapts a function that takes an `answer` to a `problem`.
template <class Reply>
auto as_answer(Reply reply) {
  return [reply](problem reason) {
    answer only_reason;
    only_reason.why = std::move(reason);
    reply(std::move(only_reason));
  };
}

/// Adapts a function that takes a `lock_problem` to the reason of an abort.
template <class Reply>
auto as_lock_problem(Reply reply) {
  return [reply](problem reason) {
    const bool is_lost = reason.what == fault::session_lost;
    reply(lock_problem{is_lost ? lock_fault::session_lost : lock_fault::cancelled,
                       std::move(reason.text)});
  };
}

}  // namespace

remote_actor::remote_actor(caf::actor_config& config, sdk::reactor_unit& home, sdk::ports& ports,
                           settings how)
    : sdk::pinned_actor(config, home, 0, {}), ports_(ports), how_(std::move(how)) {}

caf::behavior remote_actor::make_behavior() {
  set_down_handler([this](const caf::down_msg& m) { gone(m.source); });
  return handlers<role::coordinator::actor, remote::lock_service, remote::call_service,
                  handle<end_remote>>(
      [this](const role::coordinator::attach& m) { attach(m); },
      [this](const role::coordinator::open& m) { open(m); },
      [this](role::coordinator::write& m) { write(m); },
      [this](role::coordinator::read& m) { read(m); },
      [](const role::coordinator::transact& m) {
        m.to.send(role::coordinator::transacted{
            m.token,
            {},
            error_code::unimplemented,
            blob{std::string_view{
                "`transact` cannot be sent to a remote server; call a recipe instead"}}});
      },
      [](const role::coordinator::guard_mount&) { /* only where the tree is */ },
      [this](const acquire_locks& m) { acquire(m); },
      [this](const acquire_permits& m) { acquire(m); },
      [this](const release_locks& m) { release(m); },
      [this](const proclaim_value& m) { proclaim(m); },
      [this](const observe_election& m) { observe(m); }, [this](call_session& m) { call(m); },
      [this](const cancel_call& m) { cancel({address_of(m.from), m.token}); },
      [this](const end_remote&) { end(); },
      [this](const troupe::session_lost& m) {
        if (end_deadline_) return;
        for (const auto& session : sessions_)
          if (address_of(session->actor) == m.source) session->report_loss();
      });
}

void remote_actor::on_exit() {
  kill_sessions();  // There are some only if the application has sent an exit message.
  sessions_.clear();
  clients_.clear();
  watched_.clear();
  end_deadline_.reset();
}

// -------------------------------------------------------------------- clients

void remote_actor::attach(const role::coordinator::attach& message) {
  const auto number = next_++;
  clients_[number] = message.client;
  watch(message.client);
  message.client.send(role::coordinator::attached{number});
}

/// Monitors an actor once, because CAF keeps every monitor until the actor's end. A session actor
/// must not monitor the requesters: the end of one would overtake its last messages, which pass
/// through this actor, and release its lock before its last write.
void remote_actor::watch(const handle<>& who) {
  if (who && watched_.insert(address_of(who)).second)
    monitor(caf::actor_cast<caf::actor>(who.pointer()));
}

/// Ends the calls and leases of an actor that has ended, and the sessions that it has opened.
void remote_actor::gone(const caf::actor_addr& who) {
  watched_.erase(who);
  std::erase_if(clients_, [&](const auto& one) { return address_of(one.second) == who; });
  std::erase_if(sessions_, [&](const auto& session) { return address_of(session->actor) == who; });
  cancel({who, std::nullopt});
  for (const auto& session : sessions_)
    if (address_of(session->opener) == who) close(session);
  if (end_deadline_ && sessions_.empty()) quit(caf::exit_reason::kill);
}

void remote_actor::end() {
  if (sessions_.empty()) return quit(caf::exit_reason::kill);
  for (const auto& session : sessions_)
    close(session);
  end_deadline_ = ports_.timers.after(max_close_time, [this] { kill_sessions(); });
}

void remote_actor::kill_sessions() {
  for (const auto& session : sessions_)
    caf::anon_send_exit(session->actor.pointer(), caf::exit_reason::kill);
}

// ------------------------------------------------------------------- sessions

void remote_actor::open(const role::coordinator::open& message) {
  const auto client = clients_.find(message.client);
  if (client == clients_.end() || end_deadline_) return;
  const auto session = sessions_.emplace_back(std::make_shared<open_session>());
  session->of = message.client;
  session->opener = client->second;
  auto how = how_;
  how.session_timeout = message.timeout;
  listener observer;
  observer.on_state = [session](session_state state) {
    if (state == session_state::lost) session->report_loss();
  };
  observer.on_event = [to = client->second](const event& one) {
    to.send(role::coordinator::event{one.kind, one.path, one.zxid});
  };
  session->actor = actor_api::spawn_native_session(
      home(), ports_, caf::actor_cast<caf::actor>(this), how, observer);
  watch(session->actor);

  const auto token = message.token;
  const auto refuse = [session, token](auto&& /*reason*/) {
    session->opener.send(role::coordinator::opened{token, error_code::session_expired, {}, {}});
  };
  forward(session, refuse, [session, token, refuse](client::session& native, native_call&) {
    return native.when_connected().then(
        [session, token, &native] {
          session->id = native.id();
          session->opener.send(
              role::coordinator::opened{token, error_code::ok, native.id(), native.timeout()});
        },
        [refuse](kj::Exception&& reason) { refuse(reason); });
  });
}

void remote_actor::open_session::report_loss() const {
  if (id) opener.send(role::coordinator::session_ended{id, close_cause::expired});
}

/// Unlike `close_session`, this waits for all submitted operations, and cancels no call before.
void remote_actor::close(const session_ptr& session) {
  forward(session, nullptr,
          [](client::session& native, native_call&) { return native.close().ignoreResult(); });
}

remote_actor::session_ptr remote_actor::find(client_number of, session_id id) const {
  for (const auto& session : sessions_)
    if (session->of == of && (!id || session->id == id)) return session;
  return nullptr;
}

remote_actor::session_ptr remote_actor::find(session_id id) const {
  for (const auto& session : sessions_)
    if (id && session->id == id) return session;
  return nullptr;
}

void remote_actor::write(role::coordinator::write& message) {
  const auto client = clients_.find(message.client);
  if (client == clients_.end()) return;
  const auto tell = [to = client->second, token = message.token](answer&& got) {
    to.send(role::coordinator::wrote{token, got.zxid, results_of(got)});
  };
  forward(find(message.client, message.session), as_answer(tell),
          [tell, op = std::move(message.op)](client::session& native, native_call&) mutable {
            if (std::holds_alternative<close_session_op>(op))
              return native.close().then(as_answer(tell));
            return native.submit(std::move(op)).then(kj::cp(tell));
          });
}

void remote_actor::read(role::coordinator::read& message) {
  const auto client = clients_.find(message.client);
  if (client == clients_.end()) return;
  const auto tell = [to = client->second, token = message.token](answer&& got) {
    if (!got.ok()) got.read.error = to_error_code(got.why.what);
    to.send(role::coordinator::read_done{token, got.zxid, std::move(got.read)});
  };
  forward(find(message.client, message.session), as_answer(tell),
          [tell, op = std::move(message.op)](client::session& native, native_call&) mutable {
            return native.submit(std::move(op)).then(kj::cp(tell));
          });
}

// ---------------------------------------------------------------------- calls

void remote_actor::forward(const session_ptr& session, native_call::abort_handler on_abort,
                           native_call::work run, const handle<>& from,
                           std::optional<std::uint64_t> token) {
  if (!session) {
    return on_abort(
        {.what = fault::session_lost, .text = "this client has no such session; open one first"});
  }
  watch(from);
  auto call = std::make_unique<native_call>();
  call->requester = address_of(from);
  call->token = token;
  call->on_abort = std::move(on_abort);
  call->run = std::move(run);
  session->actor.send(actor_api::run_native_call{std::move(call)});
}

void remote_actor::cancel(const actor_api::cancel_native_calls& calls) {
  for (const auto& session : sessions_)
    session->actor.send(calls);
}

void remote_actor::call(call_session& message) {
  const auto tell = [to = message.from, token = message.token](problem why) {
    to.send(session_called{token, std::move(why)});
  };
  auto run = [tell, what = std::move(message.what)](client::session& native, native_call&) mutable {
    auto kept = kj::heap(std::exchange(what, nullptr));  // Its promise may refer to its captures.
    auto running = kj::evalNow([&] { return (*kept)(native); });
    return running.attach(kj::mv(kept))
        .then([tell] { tell({}); }, [tell](kj::Exception&& why) { tell(problem_of(why)); });
  };
  forward(find(message.session), tell, std::move(run), message.from, message.token);
}

// ---------------------------------------------------------------------- locks

client::locks& remote_actor::open_session::locks_at(client::session& native,
                                                    const std::string& mount) {
  auto& mounted = locks[mount];
  if (!mounted) mounted = std::make_unique<client::locks>(native, mount);
  return *mounted;
}

/// What locks and permits have in common.
template <class Request, class Acquire>
void remote_actor::take(const Request& message, Acquire acquire_at) {
  const auto refuse = [to = message.from, token = message.token](lock_problem why) {
    to.send(locks_acquired{token, std::move(why), 0, {}});
  };
  const auto session = find(message.session);
  auto run = [this, session, message, acquire_at](client::session& native, native_call& call) {
    return acquire_at(session->locks_at(native, message.mount), message)
        .then([this, session, holder = message.from, &call](acquired&& answer) {
          return hold(session, holder, call, std::move(answer));
        });
  };
  forward(session, as_lock_problem(refuse), std::move(run), message.from, message.token);
}

void remote_actor::acquire(const acquire_locks& message) {
  take(message, [](client::locks& at, const acquire_locks& request) {
    return at.acquire(request.locks, request.terms);
  });
}

void remote_actor::acquire(const acquire_permits& message) {
  take(message, [](client::locks& at, const acquire_permits& request) {
    return at.acquire_permits(request.path, request.count, request.permits, request.terms);
  });
}

kj::Promise<void> remote_actor::hold(const session_ptr& session, const lock_client& holder,
                                     native_call& call, acquired&& answer) {
  const auto token = *std::exchange(call.token, std::nullopt);
  if (!answer.why.ok()) {
    call.on_abort = nullptr;
    holder.send(locks_acquired{token, answer.why, 0, {}});
    return kj::READY_NOW;
  }
  const auto id = next_++;
  auto& held = leases_[id] = {session, std::move(answer.got)};
  const auto lose = [this, id, holder](lock_problem why) {
    if (leases_.erase(id) != 0) holder.send(locks_lost{id, std::move(why)});
  };
  call.on_abort = as_lock_problem(lose);
  holder.send(locks_acquired{token, {}, id, held.what.locks()});
  return held.what.lost().then(kj::cp(lose));  // A release also resolves it.
}

void remote_actor::release(const release_locks& message) {
  const auto tell = [to = message.from, token = message.token](lock_problem why) {
    to.send(locks_released{token, std::move(why)});
  };
  auto entry = leases_.extract(message.lease);
  if (entry.empty())
    return tell({lock_fault::not_held,
                 "the session holds no such lease; do not use a lease after its release or loss"});
  const auto held = std::make_shared<held_lease>(std::move(entry.mapped()));
  const auto run = [tell, held](client::session&, native_call&) {
    return held->what.release().then(kj::cp(tell));
  };
  forward(held->session, as_lock_problem(tell), run, message.from, message.token);
}

// ------------------------------------------------------------------ elections

void remote_actor::proclaim(const proclaim_value& message) {
  const auto tell = [to = message.from, token = message.token](lock_problem why) {
    to.send(value_proclaimed{token, std::move(why)});
  };
  const auto session = find(message.session);
  auto run = [tell, session, message](client::session& native, native_call&) {
    return session->locks_at(native, message.mount)
        .proclaim(message.path, message.term, message.value)
        .then(kj::cp(tell));
  };
  forward(session, as_lock_problem(tell), std::move(run), message.from, message.token);
}

void remote_actor::observe(const observe_election& message) {
  const auto tell = [to = message.from, token = message.token](leadership now) {
    to.send(election_observed{token, std::move(now)});
  };
  const auto refuse = [tell](lock_problem why) {
    leadership none;
    none.why = std::move(why);
    tell(std::move(none));
  };
  const auto session = find(message.session);
  auto run = [tell, session, message](client::session& native, native_call&) {
    return session->locks_at(native, message.mount)
        .observe(message.path, message.known, message.timeout)
        .then(kj::cp(tell));
  };
  forward(session, as_lock_problem(refuse), std::move(run), message.from, message.token);
}

}  // namespace troupe::client
