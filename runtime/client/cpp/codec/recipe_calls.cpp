#include <troupe/client/codec/recipe_calls.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

#include <kj/debug.h>

#include "runtime/client/cpp/codec/answers.hpp"
#include "runtime/client/cpp/codec/connection.hpp"
#include "runtime/client/cpp/codec/refusal.hpp"

namespace troupe::client::codec {
namespace {

/// So often a server is asked before another one is looked for: it may have lost the lead just now.
constexpr int patience = 2;
constexpr milliseconds shortest_wait{1};
/// Who says more, such as the largest number that there is, means for ever.
constexpr milliseconds longest_wait = std::chrono::hours{24 * 365};
/// From a lease that is dropped to the question whether it was given back. Who takes and drops one
/// after the other would ask for each otherwise, which costs as much as taking it.
constexpr auto pause_before_question = 50 * kj::MILLISECONDS;

/// Whether a server can refuse a call of `mount` like this although an earlier try has committed.
bool hides_earlier_try(const problem& refusal, const std::string& mount) {
  if (refusal.what == fault::no_node) return refusal.path == mount;
  if (refusal.what == fault::not_writable) return refusal.limit == 0;  // Else the tree is full.
  return may_precede_retry_lookup(to_error_code(refusal.what));
}

}  // namespace

/// Of a call of the application. If it goes without an answer and without a connection in which the
/// server would hear of it, the call is found again to be given back.
class recipe_calls::cancellation {
public:
  cancellation(std::shared_ptr<recipe_calls> of, std::shared_ptr<attempt> one)
      : of_(std::move(of)), one_(std::move(one)) {}
  ~cancellation() {
    if (one_->answered || one_->sent_in == 0) return;
    // Cancelling this attempt does not release what an earlier one may have been granted.
    constexpr auto lost_connection = ~std::uint64_t{0};
    of_->given_up(one_->call, one_->again ? lost_connection : one_->sent_in);
  }
  cancellation(const cancellation&) = delete;
  cancellation& operator=(const cancellation&) = delete;

private:
  const std::shared_ptr<recipe_calls> of_;
  const std::shared_ptr<attempt> one_;
};

std::string recipe_calls::alias_for(default_component wanted) {
  auto label = wanted.label();
  aliases_.try_emplace(label, alias{std::move(wanted)});
  return label;
}

const std::string& recipe_calls::path_of(const std::string& mount) const {
  const auto found = aliases_.find(mount);
  if (found == aliases_.end()) return mount;
  return found->second.path.empty() ? found->second.wanted.mount : found->second.path;
}

void recipe_calls::taskFailed(kj::Exception&& error) {
  KJ_LOG(ERROR, "a client task failed; unless your callback threw this error, report it as a bug",
         error);
}

monotonic_time recipe_calls::now() const {
  return {nanoseconds{(host_->timer().now() - kj::origin<kj::TimePoint>()) / kj::NANOSECONDS}};
}

kj::Exception recipe_calls::over() const {
  return as_exception({fault::session_lost, {}, 0, 0, "the session is lost: " + why_over_});
}

// -------------------------------------------------------------------- session

void recipe_calls::opened(codec::connection& by, std::vector<client::mount> configured) {
  configured_ = std::move(configured);
  connection_ = &by;
  ++generation_;
  for (const auto& one : grants_)
    if (const auto grant = one.lock()) renew(grant);
}

void recipe_calls::disconnected() {
  connection_ = nullptr;
  mounts_.clear();
  for (const auto& one : std::exchange(unconfirmed_, {}))
    take_back(one);
}

void recipe_calls::end(const std::string& why) {
  host_ = nullptr;
  why_over_ = why;
  disconnected();
  for (const auto& one : std::exchange(grants_, {}))
    if (const auto grant = one.lock()) grant->lose(over());
}

// ---------------------------------------------------------------------- calls

recipe_calls::shared_call recipe_calls::new_call(const std::string& mount,
                                                 const recipe_method& method, std::uint64_t words,
                                                 const recipe_call::writer& params) {
  if (host_ == nullptr) kj::throwFatalException(over());
  auto call = std::make_shared<recipe_call>(mount, method, words, params, now());
  if (call->lacks_request_id()) call->set_request_id(host_->next_request_id());
  return call;
}

std::shared_ptr<const void> recipe_calls::wish_for(const std::shared_ptr<attempt>& one) {
  return std::make_shared<cancellation>(shared_from_this(), one);
}

kj::Promise<recipe_calls::response> recipe_calls::answer_to(const std::shared_ptr<attempt>& one) {
  if (host_ == nullptr) return over();
  auto asked = try_once(one);
  const auto timeout = std::min(one->call->timeout(), longest_wait);
  if (timeout.count() >= 0) {
    const auto limit = timeout + host_->session_timeout();
    asked = host_->timer().timeoutAfter(limit.count() * kj::MILLISECONDS, kj::mv(asked));
  }
  return asked;
}

kj::Promise<recipe_calls::response> recipe_calls::try_once(const std::shared_ptr<attempt>& one) {
  if (host_ == nullptr) return over();
  auto sent = connection_ != nullptr ? kj::evalNow([&] { return send(*one); })
                                     : host_->connected().then([this, one] { return send(*one); });
  return sent.then([this, one](response&& answer) { return settle(one, kj::mv(answer)); },
                   [this, one](kj::Exception&& why) { return try_again(one, kj::mv(why)); });
}

kj::Promise<recipe_calls::response> recipe_calls::send(attempt& one) {
  if (connection_ == nullptr) return KJ_EXCEPTION(DISCONNECTED, "the connection is lost");
  one.again |= one.sent_in != 0 && one.sent_in != generation_;
  one.sent_in = generation_;
  auto& mount = reach(one.call->mount());
  const bool takes_back = one.takes_back || (one.again && one.call->is_detached());
  const bool repeated = one.takes_back || one.again;
  if (mount.known) return one.call->send(*mount.known, now(), one.wait, takes_back, repeated);
  // All who wait go on right after it is known, so no later call comes before them.
  return mount.asked.addBranch().then([this, call = one.call, wait = one.wait, back = takes_back,
                                       repeated](capnp::Capability::Client&& to) {
    if (host_ == nullptr) kj::throwFatalException(over());
    return call->send(kj::mv(to), now(), wait, back, repeated);
  });
}

/// Returns `mount` itself if it is a path, or an alias that the last list does not resolve.
const std::string& recipe_calls::resolve(const std::string& mount) {
  const auto found = aliases_.find(mount);
  if (found == aliases_.end()) return mount;
  auto& [wanted, path] = found->second;
  if (path.empty()) {
    if (const auto chosen = find_mount(configured_, wanted, {})) path = *chosen;
  }
  return path.empty() ? mount : path;
}

/// Reads the server's list again, because a reload may have added the component.
kj::Promise<capnp::Capability::Client> recipe_calls::search(alias& missing) {
  return connection_->hello({}).then([this, &missing, in = generation_](server_facts&& facts) {
    if (connection() != in)
      kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "the connection is lost"));
    configured_ = std::move(facts.mounts);
    const auto chosen = find_mount(configured_, missing.wanted, "`mount`");
    if (!chosen)
      kj::throwFatalException(
          as_exception({fault::no_node, missing.wanted.mount, 0, 0, chosen.error().message}));
    if (missing.path.empty()) missing.path = *chosen;
    return connection_->recipe(missing.path);
  });
}

recipe_calls::reached_mount& recipe_calls::reach(const std::string& mount_or_alias) {
  const auto& mount = resolve(mount_or_alias);
  if (const auto found = mounts_.find(mount); found != mounts_.end() && !found->second.refused)
    return found->second;
  mounts_.erase(mount);
  const auto missing = aliases_.find(mount);
  auto recipe = missing == aliases_.end() ? connection_->recipe(mount) : search(missing->second);
  auto asked = recipe.then(
      [this, mount, in = generation_](capnp::Capability::Client&& what) {
        if (connection() == in) mounts_.at(mount).known.emplace(what);
        return kj::mv(what);
      },
      [this, mount, in = generation_](kj::Exception&& why) -> capnp::Capability::Client {
        if (connection() == in) mounts_.at(mount).refused = true;
        kj::throwFatalException(kj::mv(why));
      });
  return mounts_.emplace(mount, reached_mount{asked.fork()}).first->second;
}

/// Mostly the events before it were told, and all is done here: every promise in between takes a
/// turn of the loop.
kj::Promise<recipe_calls::response> recipe_calls::settle(const std::shared_ptr<attempt>& one,
                                                         response&& answer) {
  if (host_ == nullptr || !host_->has_told(answer.getOutcome().getEvents()))
    return take(kj::mv(answer))
        .then([](response&& told) -> kj::Promise<response> { return kj::mv(told); },
              [this, one](kj::Exception&& why) { return try_again(one, kj::mv(why)); });
  KJ_IF_MAYBE (why, refusal(answer)) return try_again(one, kj::mv(*why));
  return kj::mv(answer);
}

kj::Promise<recipe_calls::response> recipe_calls::take(response&& answer) {
  if (host_ == nullptr) return over();
  auto told = host_->told(answer.getOutcome().getEvents());
  return told.then([this, answer = kj::mv(answer)]() mutable -> kj::Promise<response> {
    KJ_IF_MAYBE (why, refusal(answer)) return kj::mv(*why);
    return kj::mv(answer);
  });
}

/// Why the application does not get an answer whose events were told; nothing if it does.
kj::Maybe<kj::Exception> recipe_calls::refusal(response& answer) {
  if (host_ == nullptr) return over();  // what it gave went with the session
  // The next attempt finds the session ended, and has the reason.
  if (!host_->check_deadline()) return KJ_EXCEPTION(DISCONNECTED, "the session is overdue");
  const auto outcome = answer.getOutcome();
  host_->saw({outcome.getZxid()});
  if (outcome.isRefused()) return as_exception(decode(outcome.getRefused()));
  return nullptr;
}

/// Only what another try may mend is tried again. That the server is too busy ends a call of the
/// application, which may ask again; but not one whose former try may have got something, nor one
/// that is made for the sake of a lease: nobody else would ask, and the lease would stay.
kj::Promise<recipe_calls::response> recipe_calls::try_again(const std::shared_ptr<attempt>& one,
                                                            kj::Exception&& why) {
  if (host_ == nullptr) return over();  // what failed is only how that showed
  // A quarantine leaves leases and places in line as they are, so their upkeep outlasts it.
  const auto error = as_problem(why);
  const bool quarantined = error.what == fault::quarantined;
  if (quarantined && !one->wait && one->call->can_be_taken_back()) take_back(one->call);
  const bool busy =
      (quarantined && one->wait) ||
      (why.getType() == kj::Exception::Type::OVERLOADED && (one->wait.has_value() || one->again));
  if (!busy && why.getType() != kj::Exception::Type::DISCONNECTED) {
    one->answered = true;
    if (!one->again || one->wait || !hides_earlier_try(error, path_of(one->call->mount())))
      return kj::mv(why);
    if (one->call->can_be_taken_back()) take_back(one->call);
    return as_exception(unknown_outcome(error));
  }
  one->again |= error.what == fault::call_again;
  if (one->sent_in != connection()) return try_once(one);
  if (error.what == fault::not_leader && ++one->not_leader >= patience)
    host_->look_for_leader();
  const auto pause = one->pause.next(host_->random());
  return host_->timer().afterDelay(pause.count() * kj::NANOSECONDS).then([this, one] {
    return try_once(one);
  });
}

void recipe_calls::given_up(const shared_call& call, std::uint64_t sent_in) {
  if (host_ == nullptr || !call->can_be_taken_back()) return;
  if (sent_in != connection()) return take_back(call);
  unconfirmed_.push_back(call);
  confirm();
}

/// Asks, in a while, whether all that was given up is given back; if the connection ends before, it
/// is taken back in the next one. One question at a time; what comes meanwhile shares the next.
void recipe_calls::confirm() {
  if (connection_ == nullptr || unconfirmed_.empty() || std::exchange(confirms_, true)) return;
  auto ask = [this]() -> kj::Promise<void> {
    if (connection_ == nullptr || unconfirmed_.empty()) return kj::READY_NOW;
    return connection_->keep_alive(true).then(
        [this, in = generation_, count = unconfirmed_.size()] {
          if (connection() != in) return;
          const auto first = unconfirmed_.begin();
          unconfirmed_.erase(first, first + static_cast<std::ptrdiff_t>(count));
        });
  };
  tasks_.add(host_->timer()
                 .afterDelay(pause_before_question)
                 .then(kj::mv(ask))
                 .catch_([](kj::Exception&&) { /* the session hears that it is disconnected */ })
                 .then([this] {
                   confirms_ = false;
                   confirm();
                 }));
}

/// Makes the call again, and drops what it gives. What waits must be found, and then has to end.
void recipe_calls::take_back(const shared_call& call) {
  if (host_ == nullptr || !taken_back_.insert(call.get()).second) return;
  auto one = std::make_shared<attempt>();
  one->call = call;
  one->wait = shortest_wait;
  one->takes_back = true;
  // The answer, and with it every capability in it, is dropped; this has to be heard, too.
  tasks_.add(try_once(one).ignoreResult().then(
      [this, one] {
        taken_back_.erase(one->call.get());
        given_up(one->call, one->sent_in);
      },
      [this, one](kj::Exception&&) {
        // The recipe knows nothing of it, or the session is lost, which gives back everything.
        taken_back_.erase(one->call.get());
      }));
}

// --------------------------------------------------------------------- leases

void recipe_calls::add(const std::shared_ptr<renewable_grant>& grant) {
  if (host_ == nullptr) return grant->lose(over());
  if (grants_.size() >= grants_limit_) {
    std::erase_if(grants_, [](const auto& one) { return one.expired(); });
    grants_limit_ = std::max<std::size_t>(64, 2 * grants_.size());
  }
  grants_.push_back(grant);
  if (connection_ != nullptr && grant->connection() != generation_) renew(grant);
}

void recipe_calls::renew(const std::shared_ptr<renewable_grant>& grant) {
  if (!grant->begin_renewal()) return;
  auto one = std::make_shared<attempt>();
  one->call = grant->call();
  one->wait = milliseconds{0};
  const std::weak_ptr<renewable_grant> weak = grant;
  tasks_.add(try_once(one).then(
      [this, weak, one](response&& answer) {
        const auto still = weak.lock();
        if (still && one->again) still->expect_late_attempt();
        if (!still) return given_up(one->call, one->sent_in);
        // A recipe that does not confirm the lease may still have a part of it.
        if (!still->take_again(answer.getOutcome().getResults(), one->sent_in) &&
            one->call->can_be_taken_back())
          take_back(one->call);
      },
      [weak](kj::Exception&& why) {
        if (const auto still = weak.lock()) still->lose(why);
      }));
}

}  // namespace troupe::client::codec
