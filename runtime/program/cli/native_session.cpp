#include "runtime/program/cli/native_session.hpp"

#include <algorithm>
#include <chrono>
#include <deque>
#include <mutex>
#include <utility>

#include <sys/utsname.h>
#include <unistd.h>

#include <troupe/base/history_origin.hpp>
#include <troupe/base/text.hpp>
#include <troupe/client/blocking_session.hpp>
#include <troupe/commands/connecting.hpp>
#include <troupe/commands/printer.hpp>

#include "runtime/program/cli/call/json_caller.hpp"
#include "runtime/program/cli/default_servers.hpp"
#include "runtime/program/cli/interrupt.hpp"
#include "runtime/program/cli/native_feed.hpp"
#include "runtime/program/commands/invocation.hpp"
#include "runtime/server/compose/health/judge.hpp"

namespace troupe::cli {
namespace {

/// Events come on the client's thread and are taken on the command's.
class change_queue {
public:
  void put(const client::event& one) {
    const std::lock_guard hold{mutex_};
    changes_.push_back({one.kind, one.path, one.zxid});
    came_.notify();
  }
  /// A reconnect is an event with an empty path.
  void put_reconnect() {
    const std::lock_guard hold{mutex_};
    if (changes_.empty() || !changes_.back().path.empty()) changes_.emplace_back();
    came_.notify();
  }
  /// There will be no more.
  void end() {
    const std::lock_guard hold{mutex_};
    ended_ = true;
    came_.notify();
  }
  /// Nothing if there will be none, or none came in time.
  std::optional<change_seen> take(std::optional<milliseconds> at_most) {
    using clock = std::chrono::steady_clock;
    const auto start = clock::now();
    if (at_most != milliseconds{0}) throw_if_interrupted();
    std::unique_lock hold{mutex_};
    while (!ended_ && changes_.empty()) {
      const auto waited = std::chrono::floor<milliseconds>(clock::now() - start);
      if (at_most && waited >= *at_most) break;
      hold.unlock();
      came_.wait(at_most ? std::optional{*at_most - waited} : std::nullopt);
      hold.lock();
    }
    if (changes_.empty()) return std::nullopt;
    auto one = std::move(changes_.front());
    changes_.pop_front();
    return one;
  }
  [[nodiscard]] bool ended() {
    const std::lock_guard hold{mutex_};
    return ended_;
  }

private:
  std::mutex mutex_;
  wakeup came_;
  std::deque<change_seen> changes_;
  bool ended_ = false;
};

/// Returns what the server that sent `facts` waits for. Empty if it serves, or none has answered.
std::string waiting_for(const not_serving::facts& facts) {
  const auto found =
      std::ranges::find_if(facts, [](const auto& fact) { return fact.first == "waiting_for"; });
  return found == facts.end() ? std::string{} : harmless(found->second);
}

class native_session final : public session {
public:
  explicit native_session(const client::settings& wish,
                          std::function<void(const std::string&)> on_not_serving = {},
                          const std::function<void()>& while_waiting = {})
      : settings_(wish),
        client_(wish, {.on_state = [this](client::session_state now) { state_changed(now); },
                       .on_event = [this](const client::event& one) { changes_.put(one); }}) {
    std::string why;
    const bool wants_status = static_cast<bool>(on_not_serving);
    const auto report_once = [&] {
      if (while_waiting) while_waiting();
      if (!on_not_serving) return;
      if (const auto awaited = waiting_for(client_.server_facts()); !awaited.empty())
        std::exchange(on_not_serving, {})(awaited);
    };
    if (wait_for_connection(client_, wish, why, report_once)) {
      const auto granted = client_.call([](client::session& open) { return open.timeout(); });
      this_invocation().shortened_timeout_ms = granted < wish.session_timeout ? granted.count() : 0;
      return;
    }
    auto facts = client_.server_facts();
    const auto awaited = waiting_for(facts);
    // The handshake has a trial's whole status, also if this client gets no session.
    if (wants_status && is_trial(facts) && awaited.empty()) return;
    if (client_.state() == client::session_state::lost)
      throw not_admitted(rejection_text(wish, why));
    const auto failure = formatted("no session at {}: {}", joined(wish.servers, ", "), why);
    if (health::awaits_timely_answer(awaited)) {
      throw not_serving(
          formatted("no session at {}: the server waits for {}. Use another member, or {}",
                    joined(wish.servers, ", "), awaited, health::slow_links_advice),
          std::move(facts));
    }
    if (!awaited.empty()) {
      const char* advice = ". Start any members that are down and try again, or see "
                           "docs/operate/troubleshooting.md";
      if (awaited.find("removed from the ensemble") != std::string::npos)
        advice = ". Name another member with --server HOST:PORT or TROUPE_SERVER";
      if (is_trial(facts)) advice = ". See docs/start/migration.md#if-the-trial-does-not-serve";
      throw not_serving(formatted("{}. It waits for {}{}", failure, awaited, advice),
                        std::move(facts));
    }
    if (why.find("; ") != std::string::npos) throw not_connected(failure);  // It has advice.
    throw not_connected(failure + ". Check that a server with `gateway.rpc` runs there, and that "
                                  "its option `listen` admits this host; by default it listens "
                                  "only on loopback. Or name another server with --server "
                                  "HOST:PORT or TROUPE_SERVER");
  }
  ~native_session() override { client_.close(); }

  std::vector<write_result> write(write_op op) override {
    throw_if_interrupted();
    auto got = client_.run(std::move(op));
    note(got.why);
    if (!got.writes.empty()) return std::move(got.writes);
    return {write_result{error_of(got.why), {}, {}}};
  }

  read_result read(read_op op) override {
    throw_if_interrupted();
    auto got = client_.run(op);
    const auto* const listing = std::get_if<get_children_op>(&op);
    if (listing && got.why.what == client::fault::too_large) got = children_by_pages(listing->path);
    note(got.why);
    if (!got.ok()) got.read.error = error_of(got.why);
    return std::move(got.read);
  }
  std::vector<read_result> read_all(const std::vector<read_op>& ops) override {
    throw_if_interrupted();
    std::vector<read_result> results;
    for (auto& got : client_.run_all({ops.begin(), ops.end()})) {
      if (!got.ok()) got.read.error = error_of(got.why);
      results.push_back(std::move(got.read));
    }
    return results;
  }
  [[nodiscard]] std::string why_refused() const override { return why_refused_; }

  error_code authenticate(const std::string& scheme, const std::string& secret) override {
    const auto why = client_.authenticate({scheme, secret});
    note(why);
    return error_of(why);
  }

  std::vector<identity> identities() override { return client_.identities(); }

  std::optional<change_seen> next_change(std::optional<milliseconds> at_most) override {
    auto one = changes_.take(at_most);
    while (one && one->path.empty())
      one = changes_.take(at_most);
    if (!one && changes_.ended()) throw not_connected(lost_words);
    return one;
  }
  std::optional<change_seen> next_change_or_reconnect() override {
    if (auto event = changes_.take(std::nullopt)) return event;
    throw not_connected(lost_words);
  }

  std::vector<std::pair<std::string, std::string>> server_facts() override {
    auto facts = client_.server_facts();
    if (const auto id = client_.id(); id || !is_trial(facts))
      facts.emplace_back("session", to_string(id));
    return facts;
  }

  std::unique_ptr<change_feed> follow(const feed_wish& wish) override {
    return follow_over(client_, wish);
  }
  std::vector<client::mount> mounts() override {
    if (is_trial(client_.server_facts())) throw not_admitted(trial_refusal);
    auto present = client_.call([](client::session& one) { return one.refresh_mounts(); });
    if (std::exchange(mounts_, present) != present) recipes_ = {};
    return present;
  }
  client::blocking_session& native() override { return client_; }
  std::unique_ptr<session> reopen(const std::function<void()>& while_waiting) override {
    return std::make_unique<native_session>(settings_, nullptr, while_waiting);
  }
  void throw_if_rejected() override {
    const auto reason = client_.call([](client::session& inner) {
      return inner.is_rejected() ? std::optional{inner.last_failure()} : std::nullopt;
    });
    if (!reason) return;
    throw not_admitted(rejection_text(settings_, *reason) +
                       ". A request that was in progress may have taken effect");
  }
  std::string call(const std::string& mount, const std::string& method,
                   const std::string& params) override {
    throw_if_interrupted();
    return recipes_.call(client_, mount, method, params);
  }

private:
  /// As the answer to a `get_children_op`, but not of one moment.
  client::answer children_by_pages(const std::string& path) {
    client::answer all;
    for (client::list_op next{path};;) {
      auto got = client_.run(next);
      if (!got.ok()) return got;
      all.read.stat = got.page.parent;
      for (const auto& one : got.page.entries)
        all.read.names.push_back(one.name);
      if (!got.page.more || got.page.entries.empty()) return all;
      next.after = got.page.entries.back().name;
    }
  }

  static constexpr const char* lost_words =
      "the session is lost: it timed out, or a server ended it; check the servers with "
      "`troupe doctor`";

  void state_changed(client::session_state now) {
    if (now == client::session_state::connected && std::exchange(has_connected_, true))
      changes_.put_reconnect();
    if (now == client::session_state::lost || now == client::session_state::closed) changes_.end();
  }

  /// Keeps what people want to know, with what is over a limit and the limit.
  void note(const client::problem& why) {
    why_refused_ = why.text;
    if (!why.text.empty() && why.size > why.limit)
      why_refused_ += formatted(": {} over {}", why.size, why.limit);
  }

  static error_code error_of(const client::problem& why) {
    if (why.what == client::fault::session_lost) throw not_connected(lost_words);
    if (why.what == client::fault::connection_lost)
      throw not_connected("the connection was lost, so the request may or may not have been "
                          "applied; check before you repeat it");
    return why.what == client::fault::none ? error_code::ok : client::to_error_code(why.what);
  }

  const client::settings settings_;
  std::string why_refused_;
  bool has_connected_ = false;  ///< Of the client's thread.
  change_queue changes_;  // before the client, which tells it
  json_caller recipes_;
  std::vector<client::mount> mounts_;  ///< For which the schemas in `recipes_` are valid.
  client::blocking_session client_;
};

std::string name_of_this_command() {
  auto name = formatted("troupe, pid {}", ::getpid());
  if (utsname host{}; ::uname(&host) == 0) name.append(" on ").append(std::data(host.nodename));
  return name;
}

}  // namespace

bool is_trial(const not_serving::facts& facts) {
  return std::ranges::any_of(facts, [](const auto& fact) { return fact.first == "mismatches"; });
}

client::settings settings_of(const connect_request& wish) {
  client::settings how;
  how.servers = wish.servers_are_default ? find_default_servers() : wish.servers;
  how.session_timeout = wish.timeout;
  how.accepts_shorter_timeout = true;  // `--timeout` is also the time allowed to connect.
  how.tls = wish.tls;
  how.token_file = wish.token_file;
  how.client_name = name_of_this_command();
  for (const auto& [scheme, secret] : wish.identities)
    how.credentials.push_back({scheme, secret});
  return how;
}

std::unique_ptr<session> connect_native(const connect_request& wish) {
  return std::make_unique<native_session>(settings_of(wish), wish.on_not_serving);
}

}  // namespace troupe::cli
