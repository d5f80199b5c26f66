#include "client/actor/remote_actor.hpp"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include <caf/actor_cast.hpp>
#include <caf/send.hpp>
#include <caf/system_messages.hpp>
#include <kj/debug.h>
#include <kj/timer.h>

#include <troupe/client/recipe.hpp>

namespace troupe::client {

namespace {

/// How long the end of sessions is waited for.
constexpr auto patience = 1 * kj::SECONDS;

std::vector<write_result> results_of(answer& got) {
  if (!got.writes.empty()) return std::move(got.writes);
  return {write_result{to_error_code(got.why.what), got.why.path, {}}};
}

caf::actor_addr address_of(const handle<>& who) {
  return caf::actor_cast<caf::actor_addr>(who.pointer());
}

}  // namespace

remote_actor::remote_actor(caf::actor_config& config, sdk::reactor_unit& home, sdk::ports& ports,
                           settings how)
    : sdk::pinned_actor(config, home, 0, {}), around_{ports.network, ports.kj_timer,
                                                      ports.entropy.number()},
      how_(std::move(how)) {}

caf::behavior remote_actor::make_behavior() {
  tasks_ = std::make_unique<kj::TaskSet>(static_cast<kj::TaskSet::ErrorHandler&>(*this));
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
      [this](acquire_locks& m) { acquire(m); }, [this](acquire_permits& m) { acquire(m); },
      [this](const release_locks& m) { release(m); }, [this](proclaim_value& m) { proclaim(m); },
      [this](observe_election& m) { observe(m); }, [this](call_session& m) { call(m); },
      [this](const cancel_call& m) { cancel(m); }, [this](const end_remote&) { end(); });
}

void remote_actor::on_exit() {
  tasks_.reset();
  while (!sessions_.empty())
    forget(sessions_.begin()->first);
  clients_.clear();
  watched_.clear();
}

void remote_actor::taskFailed(kj::Exception&& error) {
  KJ_LOG(ERROR, "a task of client::remote failed; this is a bug in Troupe, please report it",
         error);
}

// -------------------------------------------------------------------- clients

void remote_actor::attach(const role::coordinator::attach& message) {
  const auto number = next_++;
  clients_[number] = message.client;
  watch(message.client);
  message.client.send(role::coordinator::attached{number});
}

/// Once for each actor: CAF keeps every monitor until the actor's end.
void remote_actor::watch(const handle<>& who) {
  if (watched_.insert(address_of(who)).second) monitor(caf::actor_cast<caf::actor>(who.pointer()));
}

/// An actor has ended: so does what it waits for and holds, and the sessions that it has opened.
void remote_actor::gone(const caf::actor_addr& who) {
  watched_.erase(who);
  std::erase_if(calls_, [&](const auto& one) { return address_of(one.second.from) == who; });
  std::erase_if(leases_, [&](const auto& one) { return address_of(one.second.holder) == who; });
  std::erase_if(clients_, [&](const auto& one) { return address_of(one.second) == who; });
  for (auto& [number, one] : sessions_)
    if (!clients_.contains(one.of)) tasks_->add(one.session->close().ignoreResult());
}

void remote_actor::end() {
  auto all = kj::heapArrayBuilder<kj::Promise<void>>(sessions_.size());
  for (auto& [number, one] : sessions_)
    all.add(one.session->close().ignoreResult());
  tasks_->add(around_.timer.timeoutAfter(patience, kj::joinPromises(all.finish()))
                  .catch_([](kj::Exception&&) { /* what is not closed ends by its timeout */ })
                  .then([this] {
                    caf::anon_send_exit(caf::actor_cast<caf::actor>(this), caf::exit_reason::kill);
                  }));
}

// ------------------------------------------------------------------- sessions

void remote_actor::open(const role::coordinator::open& message) {
  const auto client = clients_.find(message.client);
  if (client == clients_.end()) return;
  const auto number = next_++;
  auto how = how_;
  how.session_timeout = message.timeout;
  auto around = around_;
  around.seed += number;
  listener told;
  told.on_state = [this, number](session_state now) { state_changed(number, now); };
  told.on_event = [to = client->second](const event& one) {
    to.send(role::coordinator::event{one.kind, one.path, one.zxid});
  };
  auto& made = sessions_[number];
  made.of = message.client;
  made.session = std::make_unique<client::session>(around, std::move(how), std::move(told));
  const auto tell = [to = client->second, token = message.token](error_code error, session_id id,
                                                                 milliseconds timeout) {
    to.send(role::coordinator::opened{token, error, id, timeout});
  };
  tasks_->add(made.session->when_connected().then(
      [tell, &one = *made.session] { tell(error_code::ok, one.id(), one.timeout()); },
      [tell](kj::Exception&&) { tell(error_code::session_expired, {}, {}); }));
}

/// Called by the session itself, which must not be destroyed meanwhile.
void remote_actor::state_changed(std::uint64_t number, session_state now) {
  if (now != session_state::lost && now != session_state::closed) return;
  const auto found = sessions_.find(number);
  if (found == sessions_.end()) return;
  const auto client = clients_.find(found->second.of);
  const auto id = found->second.session->id();
  if (now == session_state::lost && client != clients_.end() && id)
    client->second.send(role::coordinator::session_ended{id, close_cause::expired});
  tasks_->add(kj::evalLater([this, number] { forget(number); }));
}

/// What was done in the name of a session goes before it, because that may refer to it.
void remote_actor::forget(std::uint64_t number) {
  const auto id = sessions_.at(number).session->id();
  const lock_problem why{lock_fault::session_lost, "the session has ended; open a new one"};
  give_up(why, [&](const open_call& one) { return one.session == id; });
  for (const auto& [lease, held] : leases_)
    if (held.session == id) held.holder.send(locks_lost{lease, why});
  std::erase_if(leases_, [&](const auto& one) { return one.second.session == id; });
  sessions_.erase(number);
}

remote_actor::open_session* remote_actor::find(client_number of, session_id id) {
  for (auto& [number, one] : sessions_)
    if (one.of == of && (!id || one.session->id() == id)) return &one;
  return nullptr;
}

void remote_actor::write(role::coordinator::write& message) {
  const auto client = clients_.find(message.client);
  if (client == clients_.end()) return;
  const auto tell = [to = client->second, token = message.token](answer&& got) {
    to.send(role::coordinator::wrote{token, got.zxid, results_of(got)});
  };
  auto* const by = find(message.client, message.session);
  if (by == nullptr) {
    answer none;
    none.why.what = fault::session_lost;
    return tell(std::move(none));
  }
  if (const auto* close_it = std::get_if<close_session_op>(&message.op); close_it != nullptr) {
    tasks_->add(by->session->close().then([tell](problem&& refused) {
      answer made;
      made.why = std::move(refused);
      tell(std::move(made));
    }));
    return;
  }
  tasks_->add(by->session->submit(std::move(message.op)).then(kj::cp(tell)));
}

void remote_actor::read(role::coordinator::read& message) {
  const auto client = clients_.find(message.client);
  if (client == clients_.end()) return;
  const auto tell = [to = client->second, token = message.token](answer&& got) {
    if (!got.ok()) got.read.error = to_error_code(got.why.what);
    to.send(role::coordinator::read_done{token, got.zxid, std::move(got.read)});
  };
  auto* const by = find(message.client, message.session);
  if (by == nullptr) {
    answer none;
    none.why.what = fault::session_lost;
    return tell(std::move(none));
  }
  tasks_->add(by->session->submit(std::move(message.op)).then(kj::cp(tell)));
}

// ---------------------------------------------------------------------- calls

/// Keeps the promise of the work with who asked for it, so that it can be dropped.
void remote_actor::begin(open_call call,
                         const std::function<kj::Promise<void>(open_session&)>& work) {
  const auto found = std::find_if(sessions_.begin(), sessions_.end(), [&](const auto& one) {
    return one.second.session->id() == call.session && call.session;
  });
  if (found == sessions_.end())
    return call.refuse(
        {lock_fault::session_lost, "this client has no such session; open one first"});
  watch(call.from);
  const auto number = next_++;
  call.work = work(found->second)
                  .then([this, number] {
                    // A promise must not be destroyed from inside itself.
                    tasks_->add(kj::evalLater([over = calls_.extract(number)] {}));
                  })
                  .eagerlyEvaluate([this](kj::Exception&& error) { taskFailed(kj::mv(error)); });
  calls_.emplace(number, std::move(call));
}

void remote_actor::give_up(const lock_problem& why,
                           const std::function<bool(const open_call&)>& which) {
  for (const auto& [number, one] : calls_)
    if (which(one)) one.refuse(why);
  std::erase_if(calls_, [&](const auto& one) { return which(one.second); });
}

void remote_actor::cancel(const cancel_call& message) {
  give_up({lock_fault::cancelled, "the call was cancelled"}, [&](const open_call& one) {
    return one.token == message.token && one.from.pointer() == message.from.pointer();
  });
}

void remote_actor::call(call_session& message) {
  const auto tell = [to = message.from, token = message.token](problem why) {
    to.send(session_called{token, std::move(why)});
  };
  const auto refuse = [tell](lock_problem why) {
    const bool lost = why.what == lock_fault::session_lost;
    tell({lost ? fault::session_lost : fault::unknown, {}, 0, 0, std::move(why.text)});
  };
  begin({message.session, message.from, message.token, refuse}, [&](open_session& by) {
    auto what = kj::heap(std::move(message.what));  // its promise may refer to what it captures
    auto running = kj::evalNow([&] { return (*what)(*by.session); });
    return running.attach(kj::mv(what))
        .then([tell] { tell({}); }, [tell](kj::Exception&& why) { tell(problem_of(why)); });
  });
}

// ---------------------------------------------------------------------- locks

client::locks& remote_actor::open_session::locks_at(const std::string& mount) {
  auto& mounted = locks[mount];
  if (!mounted) mounted = std::make_unique<client::locks>(*session, mount);
  return *mounted;
}

/// What locks and permits have in common.
template <class Wish, class Ask>
void remote_actor::take(const Wish& wish, Ask ask) {
  const auto tell = [this, session = wish.session, token = wish.token,
                     to = wish.from](acquired&& answer) {
    acquired_some(session, token, to, std::move(answer));
  };
  const auto refuse = [tell](lock_problem why) { tell({std::move(why), {}}); };
  begin({wish.session, wish.from, wish.token, refuse},
        [&](open_session& by) { return ask(by.locks_at(wish.mount)).then(kj::cp(tell)); });
}

void remote_actor::acquire(acquire_locks& message) {
  take(message, [&](client::locks& at) {
    return at.acquire(std::move(message.locks), std::move(message.terms));
  });
}

void remote_actor::acquire(acquire_permits& message) {
  take(message, [&](client::locks& at) {
    return at.acquire_permits(std::move(message.path), message.count, message.permits,
                              std::move(message.terms));
  });
}

void remote_actor::acquired_some(session_id session, std::uint64_t token, const lock_client& from,
                                 acquired&& answer) {
  if (!answer.why.ok()) return from.send(locks_acquired{token, answer.why, 0, {}});
  const auto id = next_++;
  auto locks = answer.got.locks();
  auto& held = leases_[id] = {session, from, std::move(answer.got)};
  tasks_->add(held.what.lost().then([this, id](lock_problem&& why) {
    const auto ended = leases_.extract(id);
    if (!ended.empty()) ended.mapped().holder.send(locks_lost{id, std::move(why)});
  }));
  from.send(locks_acquired{token, {}, id, std::move(locks)});
}

void remote_actor::release(const release_locks& message) {
  const auto tell = [to = message.from, token = message.token](lock_problem why) {
    to.send(locks_released{token, std::move(why)});
  };
  auto held = leases_.extract(message.lease);
  if (held.empty())
    return tell({lock_fault::not_held,
                 "the session holds no such lease; do not use a lease after its release or loss"});
  begin({held.mapped().session, message.from, message.token, tell},
        [&](open_session&) { return held.mapped().what.release().then(kj::cp(tell)); });
}

// ------------------------------------------------------------------ elections

void remote_actor::proclaim(proclaim_value& message) {
  const auto tell = [to = message.from, token = message.token](lock_problem why) {
    to.send(value_proclaimed{token, std::move(why)});
  };
  begin({message.session, message.from, message.token, tell}, [&](open_session& by) {
    return by.locks_at(message.mount)
        .proclaim(std::move(message.path), message.term, std::move(message.value))
        .then(kj::cp(tell));
  });
}

void remote_actor::observe(observe_election& message) {
  const auto tell = [to = message.from, token = message.token](leadership now) {
    to.send(election_observed{token, std::move(now)});
  };
  const auto refuse = [tell](lock_problem why) {
    leadership none;
    none.why = std::move(why);
    tell(std::move(none));
  };
  begin({message.session, message.from, message.token, refuse}, [&](open_session& by) {
    return by.locks_at(message.mount)
        .observe(std::move(message.path), message.known, message.timeout)
        .then(kj::cp(tell));
  });
}

}  // namespace troupe::client
