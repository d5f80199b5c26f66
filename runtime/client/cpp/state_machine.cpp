#include "runtime/client/cpp/state_machine.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

#include <kj/debug.h>

#include "runtime/client/cpp/codec/refusal.hpp"
#include "runtime/client/cpp/codec/sizes.hpp"
#include "runtime/client/cpp/login.hpp"

namespace troupe::client {
namespace {

/// Of a message, for what is not in the operations themselves.
constexpr std::size_t message_overhead = 4096;
constexpr const char* closed_text = "the client has closed the session; open a new one";

bool is_write(const codec::asked& one) { return std::holds_alternative<write_op>(one.what); }

bool is_of_the_protocol(const operation& what) {
  const auto* write = std::get_if<write_op>(&what);
  return !write || !(std::holds_alternative<create_session_op>(*write) ||
                     std::holds_alternative<close_session_op>(*write) ||
                     std::holds_alternative<decide_op>(*write));
}

bool has_moved(const answer& one) { return one.why.what == fault::session_moved; }

/// Whether a server can refuse a write like this before it looks for the write's request id.
bool hides_earlier_write(const problem& refusal) {
  if (refusal.what == fault::not_writable) return refusal.limit == 0;  // Else the tree is full.
  return refusal.what == fault::throttled || refusal.what == fault::too_many ||
         refusal.what == fault::too_large || refusal.what == fault::system_error;
}

answer failed(problem why) {
  answer made;
  made.why = std::move(why);
  made.read.error = to_error_code(made.why.what);
  return made;
}

}  // namespace

session_state_machine::session_state_machine(environment around, settings how, listener told)
    : around_(around), how_(std::move(how)), told_(std::move(told)), random_(around.seed),
      pause_(how_.longest_pause),
      rotation_(how_.servers, random_.below(std::max<std::uint64_t>(how_.servers.size(), 1))),
      recipes_(std::make_shared<codec::recipe_calls>(static_cast<codec::recipe_host&>(*this))),
      tasks_(*this) {
  wanted_.timeout = how_.session_timeout;
  auto live = [this] {
    if (auto objection = has_login(how_) ? plain_text_objection(how_) : std::nullopt)
      lose({fault::auth_failed, {}, 0, 0, *std::move(objection)});
    return keep_connected();
  };
  life_ = kj::evalLater(kj::mv(live)).eagerlyEvaluate(nullptr);
}

session_state_machine::~session_state_machine() noexcept {
  const problem gone{fault::session_lost, {}, 0, 0,
                     "the session object was destroyed; keep it alive while it is in use"};
  recipes_->end(gone.text);
  for (auto* const one : users_)
    one->over(gone);
}

void session_state_machine::taskFailed(kj::Exception&& error) {
  KJ_LOG(ERROR, "a client task failed; unless your callback threw this error, report it as a bug",
         error);
}

monotonic_time session_state_machine::now() const {
  return {nanoseconds{(around_.timer.now() - kj::origin<kj::TimePoint>()) / kj::NANOSECONDS} +
          suspended_.total()};
}

kj::Exception session_state_machine::why_over() const {
  return codec::as_exception(
      {fault::session_lost, {}, 0, 0, "the session is lost: " + why_lost_.text});
}

void session_state_machine::set_state(session_state next) {
  if (std::exchange(state_, next) == next) return;
  if (told_.on_state) told_.on_state(next);
}

// --------------------------------------------------------------- operations

kj::Promise<answer> session_state_machine::submit(operation what, freshness how_new) {
  if (over() || closing_)
    return failed({fault::session_lost, {}, 0, 0, over() ? why_lost_.text : closed_text});
  if (!is_of_the_protocol(what)) {
    return failed({fault::bad_arguments,
                   {},
                   0,
                   0,
                   "a client cannot submit create_session_op, close_session_op or decide_op; open "
                   "or close the session, or call the recipe, instead"});
  }
  if (count_ >= how_.max_waiting) {
    return failed({fault::too_many_waiting,
                   {},
                   how_.max_waiting,
                   count_ + 1,
                   "too many requests are unanswered; wait for answers, or raise the setting "
                   "`max_waiting`"});
  }
  auto promise = kj::newPromiseAndFulfiller<answer>();
  const auto request_id =
      how_.retry_writes && std::holds_alternative<write_op>(what) ? ++request_ids_ : 0;
  queue_.push_back({{std::move(what), how_new, request_id}, kj::mv(promise.fulfiller)});
  ++count_;
  flush_later();
  return kj::mv(promise.promise);
}

void session_state_machine::flush_later() {
  if (state_ != session_state::connected || queue_.empty() || std::exchange(flush_due_, true))
    return;
  tasks_.add(kj::evalLater([this] {
    flush_due_ = false;
    flush();
  }));
}

/// Whoever waits for a write waits for the disk; so reads in front of writes go by themselves.
bool session_state_machine::fits(const flight& batch, std::size_t bytes,
                                 const waiting& next) const {
  if (batch.batch.empty()) return true;
  if (batch.batch.size() >= facts_.most_operations) return false;
  if (bytes + codec::size_of(next.op.what) + message_overhead > facts_.most_bytes) return false;
  return !is_write(next.op) || is_write(batch.batch.front());
}

bool session_state_machine::is_held_back(const flight& batch, const waiting& next) const {
  if (!read_limit_ || is_write(next.op)) return false;
  const auto reads = batch.batch.size() + 1;
  return flights_.size() > restorations_ || read_limit_->clamp(reads) < reads;
}

void session_state_machine::adapt_read_limit(const flight& batch, const codec::answers& answers) {
  if (queue_.empty() && !batch.restores) read_limit_.reset();
  if (!read_limit_ || batch.restores || is_write(batch.batch.front())) return;
  std::size_t bytes = 0;
  for (const auto& each : answers.each)
    bytes += each.read.data.size() + each.read.names.bytes().size();
  read_limit_->arrived(batch.batch.size(), bytes, now() - batch.sent);
}

void session_state_machine::flush() {
  while (state_ == session_state::connected && !queue_.empty()) {
    if (const auto size = codec::size_of(queue_.front().op.what) + message_overhead;
        size > facts_.most_bytes) {
      // It would end the connection, again and again.
      auto large = std::move(queue_.front());
      queue_.pop_front();
      settle_one(large.op, kj::mv(large.to),
                 failed({fault::too_large,
                         {},
                         facts_.most_bytes,
                         size,
                         "the request exceeds the server's max_message_bytes; send less data"}));
      continue;
    }
    auto batch = std::make_shared<flight>();
    std::size_t bytes = 0;
    while (!queue_.empty() && fits(*batch, bytes, queue_.front()) &&
           !is_held_back(*batch, queue_.front())) {
      auto& next = queue_.front();
      bytes += codec::size_of(next.op.what);
      batch->batch.push_back(std::move(next.op));
      batch->to.push_back(kj::mv(next.to));
      queue_.pop_front();
    }
    if (batch->batch.empty()) return;
    send(std::move(batch));
  }
}

void session_state_machine::send(shared_flight batch) {
  batch->sent = now();
  liveness_.said(batch->sent);
  flights_.push_back(batch);
  note_watching_reads(*batch);
  tasks_.add(connection_->submit(batch->batch)
                 .then([this, batch](codec::answers&& got) { answered(batch, std::move(got)); },
                       [this, batch](kj::Exception&& why) {
                         if (batch->over) return;
                         // Without a connection nobody knows what became of it. An answer that
                         // cannot be made or read is not asked for again.
                         if (why.getType() == kj::Exception::Type::DISCONNECTED)
                           return disconnect();
                         refused(batch, why);
                       }));
}

void session_state_machine::refused(const shared_flight& batch, const kj::Exception& why) {
  codec::answers all;
  const auto none = failed({fault::system_error, {}, 0, 0, why.getDescription().cStr()});
  all.each.resize(batch->batch.size(), none);
  settle(batch, std::move(all));
  show();  // an event may have waited for them
}

void session_state_machine::settle(const shared_flight& batch, codec::answers&& answers) {
  const bool moved = std::any_of(answers.each.begin(), answers.each.end(), has_moved);
  if (moved && !over()) {
    // The session goes on elsewhere, without having been told to: the rest was not done, and is
    // asked again in the next connection.
    settle_what_was_done(*batch, answers, batch->batch.size());
    return tasks_.add(kj::evalLater([this, of = connection_.get()] {
      if (of != nullptr && connection_.get() == of) disconnect();
    }));
  }
  batch->over = true;
  if (batch->restores) --restorations_;
  std::erase(flights_, batch);
  for (std::size_t i = 0; i < batch->batch.size(); ++i)
    settle_one(batch->batch[i], kj::mv(batch->to[i]), std::move(answers.each[i]));
  flush_later();  // For the reads that `read_limit_` has held back.
  close_if_idle();
}

/// Of the first `count` operations of a flight, which goes on.
void session_state_machine::settle_what_was_done(flight& batch, codec::answers& answers,
                                                 std::size_t count) {
  for (std::size_t i = 0; i < count; ++i)
    if (!has_moved(answers.each[i]))
      settle_one(batch.batch[i], kj::mv(batch.to[i]), std::move(answers.each[i]));
}

void session_state_machine::settle_one(const codec::asked& asked, fulfiller to, answer&& what) {
  wanted_.seen = std::max(wanted_.seen, what.zxid);
  if (to.get() == nullptr) return;  // nobody waits, or it was settled before the rest of its flight
  if (asked.in_doubt && hides_earlier_write(what.why))
    what = failed(codec::unknown_outcome(what.why));
  what.read.error = to_error_code(what.why.what);
  if (const auto* read = std::get_if<read_op>(&asked.what)) watches_.answered(*read, what.read);
  forget_watching_read(asked);
  --count_;
  to->fulfill(std::move(what));
}

/// The connection is gone. What only read, and what has a request id, is asked again.
void session_state_machine::give_up(flight& batch) {
  batch.over = true;
  if (batch.restores) --restorations_;
  for (std::size_t i = batch.batch.size(); i-- > 0;) {
    if (batch.to[i].get() == nullptr) continue;
    auto& one = batch.batch[i];
    if (!over() && (!is_write(one) || one.request_id != 0)) {
      one.in_doubt = is_write(one);
      queue_.push_front({std::move(one), kj::mv(batch.to[i])});
      continue;
    }
    --count_;
    const auto why = over() ? fault::session_lost : fault::connection_lost;
    batch.to[i]->fulfill(failed(
        {why, {}, 0, 0,
         "the request may or may not have taken effect; check before you repeat it"}));
  }
}

// -------------------------------------------------------------- other calls

kj::Promise<problem> session_state_machine::authenticate(credential who) {
  if (over()) return problem{fault::session_lost, {}, 0, 0, why_lost_.text};
  // The login is repeated on every later connection, so all servers count.
  if (auto objection = plain_text_objection(how_))
    return problem{fault::auth_failed, {}, 0, 0, *std::move(objection)};
  return when_connected()
      .then([this, who]() -> kj::Promise<problem> {
        if (connection_.get() == nullptr) return problem{fault::connection_lost, {}, 0, 0, {}};
        return connection_->authenticate(who);
      })
      .then(
          [this, who](problem&& why) {
            if (why.what == fault::none) how_.credentials.push_back(who);
            return std::move(why);
          },
          [](kj::Exception&& error) {
            return problem{fault::connection_lost, {}, 0, 0, error.getDescription().cStr()};
          });
}

kj::Promise<std::vector<identity>> session_state_machine::identities() {
  return when_connected().then([this]() -> kj::Promise<std::vector<identity>> {
    if (connection_.get() == nullptr)
      return KJ_EXCEPTION(DISCONNECTED, "the connection is lost; try again");
    return connection_->identities();
  });
}

kj::Promise<void> session_state_machine::when_connected() {
  if (state_ == session_state::connected) return kj::READY_NOW;
  auto promise = kj::newPromiseAndFulfiller<void>();
  if (over())
    promise.fulfiller->reject(why_over());
  else
    connected_wishes_.push_back(kj::mv(promise.fulfiller));
  return kj::mv(promise.promise);
}

answer failed_feature(const kj::Exception& error, const std::string& feature) {
  answer failed;
  const bool is_old_server = error.getType() == kj::Exception::Type::UNIMPLEMENTED;
  failed.why.what = is_old_server ? fault::unimplemented : fault::connection_lost;
  failed.why.text =
      is_old_server ? "this server's release does not support " + feature
                    : error.getDescription().cStr();
  return failed;
}

kj::Promise<answer> session_state_machine::backup(backup_writer write) {
  return when_connected()
      .then([this, write = std::move(write)]() -> kj::Promise<answer> {
        if (state_ != session_state::connected) return backup(write);
        return connection_->backup(write);
      })
      .catch_([](kj::Exception&& error) {
        return failed_feature(error, "online backup; upgrade it");
      });
}

kj::Promise<answer> session_state_machine::history(history_request wanted, manifest_reader begin,
                                                   backup_writer write) {
  return when_connected()
      .then([this, wanted, begin = std::move(begin), write = std::move(write)] {
        return state_ == session_state::connected ? connection_->history(wanted, begin, write)
                                                  : history(wanted, begin, write);
      })
      .catch_([](kj::Exception&& error) {
        return failed_feature(error, "history transfer; upgrade it, or use another member");
      });
}

kj::Promise<answer> session_state_machine::quarantines(std::optional<std::string> resume) {
  return when_connected()
      .then([this, resume = std::move(resume)] {
        return state_ == session_state::connected ? connection_->quarantines(resume)
                                                  : quarantines(resume);
      })
      .catch_(
          [](kj::Exception&& error) { return failed_feature(error, "quarantine; upgrade it"); });
}

kj::Promise<answer> session_state_machine::manage_mount(mount_request request) {
  return when_connected()
      .then([this, request = std::move(request)] {
        return state_ == session_state::connected ? connection_->manage_mount(request)
                                                  : manage_mount(request);
      })
      .catch_([](kj::Exception&& error) {
        return failed_feature(error, "commands for timers and purges; upgrade it");
      });
}

kj::Promise<answer> session_state_machine::member_reports() {
  return when_connected()
      .then([this] {
        return state_ == session_state::connected ? connection_->member_reports()
                                                  : member_reports();
      })
      .catch_([](kj::Exception&& error) {
        return failed_feature(error, "members' reports; upgrade it");
      });
}

kj::Promise<std::vector<mount>> session_state_machine::refresh_mounts() {
  if (state_ != session_state::connected) return std::vector{facts_.mounts};
  return connection_->hello({}).then(
      [this](codec::server_facts&& facts) { return facts_.mounts = std::move(facts.mounts); },
      [this](kj::Exception&&) { return facts_.mounts; });  // The next connection updates them.
}

kj::Promise<answer> session_state_machine::manage_sessions(session_id id, bool closes) {
  return when_connected()
      .then([this, id, closes] {
        return state_ == session_state::connected ? connection_->manage_sessions(id, closes)
                                                  : manage_sessions(id, closes);
      })
      .catch_([](kj::Exception&& error) {
        return failed_feature(error, "this call; upgrade it, or use /v1/sessions of its HTTP API");
      });
}

kj::Promise<answer> session_state_machine::top() {
  return when_connected()
      .then([this] { return state_ == session_state::connected ? connection_->top() : top(); })
      .catch_([](kj::Exception&& error) { return failed_feature(error, "`top`; upgrade it"); });
}

kj::Promise<problem> session_state_machine::close() {
  if (over()) return problem{};
  closing_ = true;
  auto promise = kj::newPromiseAndFulfiller<problem>();
  close_wishes_.push_back(kj::mv(promise.fulfiller));
  if (!wanted_.id && state_ == session_state::connecting) {
    tasks_.add(kj::evalLater(
        [this] { finish(session_state::closed, {fault::session_lost, {}, 0, 0, closed_text}); }));
  } else {
    tasks_.add(kj::evalLater([this] { close_if_idle(); }));
  }
  return kj::mv(promise.promise);
}

void session_state_machine::close_if_idle() {
  // A server without room for the watches never answers their restoration.
  if (!closing_ || close_sent_ || !queue_.empty() || flights_.size() > restorations_) return;
  if (state_ != session_state::connected) return;
  close_sent_ = true;
  tasks_.add(connection_->close().then([this](problem&& refused) { closed(refused); },
                                       [this](kj::Exception&&) {
                                         close_sent_ = false;  // asked again in the next connection
                                         disconnect();
                                       }));
}

void session_state_machine::closed(const problem& refused) {
  if (refused.what == fault::session_moved) {
    close_sent_ = false;
    return disconnect();
  }
  // What is gone already is closed as well.
  if (refused.what != fault::none && refused.what != fault::session_expired)
    for (auto& one : std::exchange(close_wishes_, {}))
      one->fulfill(problem{refused});
  finish(session_state::closed, {fault::session_lost, {}, 0, 0, closed_text});
}

}  // namespace troupe::client
