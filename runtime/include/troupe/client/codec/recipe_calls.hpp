/// All calls of recipes of one session, and the leases that they gave.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <kj/async.h>
#include <kj/timer.h>

#include <troupe/base/backoff.hpp>
#include <troupe/client/codec/recipe_call.hpp>
#include <troupe/client/find_mount.hpp>
#include <troupe/client/operations.hpp>

namespace troupe::client::codec {

/// What calls of recipes need of their session.
class recipe_host {
public:
  /// Of the session, never given twice.
  virtual std::uint64_t next_request_id() = 0;
  virtual std::uint64_t random() = 0;
  /// Fails when the session is lost.
  virtual kj::Promise<void> connected() = 0;
  /// A recipe says again and again that this server does not lead.
  virtual void look_for_leader() = 0;
  /// Whether so many events of this connection were told, and when they are.
  [[nodiscard]] virtual bool has_told(std::uint64_t events) const = 0;
  virtual kj::Promise<void> told(std::uint64_t events) = 0;
  /// The session was shown this state.
  virtual void saw(zxid state) = 0;
  [[nodiscard]] virtual milliseconds session_timeout() const = 0;
  [[nodiscard]] virtual kj::Timer& timer() = 0;
  /// Ends the session if its deadline has passed, and returns whether the session goes on. After a
  /// pause of the process, an answer can be read before the session's timer fires.
  [[nodiscard]] virtual bool check_deadline() = 0;

protected:
  ~recipe_host() = default;
};

/// What `recipe_calls` needs of a grant to renew it in each connection. See `recipe_grant`.
class renewable_grant {
public:
  virtual bool begin_renewal() noexcept = 0;
  virtual bool take_again(capnp::AnyPointer::Reader answer, std::uint64_t sent_in) = 0;
  virtual void lose(const kj::Exception& why) = 0;
  virtual void expect_late_attempt() noexcept = 0;
  [[nodiscard]] virtual const std::shared_ptr<recipe_call>& call() const noexcept = 0;
  [[nodiscard]] virtual std::uint64_t connection() const noexcept = 0;

protected:
  ~renewable_grant() = default;
};

class connection;
class recipe_grant;

/// Makes calls until they are answered. Shared by the session, which ends it, and by whatever the
/// application still holds of it. What it does for itself, `tasks_`, must not own it.
class recipe_calls final : public std::enable_shared_from_this<recipe_calls>,
                           private kj::TaskSet::ErrorHandler {
public:
  using response = recipe_answer;
  using shared_call = std::shared_ptr<recipe_call>;
  /// One call on its way to an answer.
  struct attempt {
    shared_call call;
    std::optional<milliseconds> wait = {};  ///< nothing: what is left of the call's own time
    bool takes_back = false;                ///< nobody wants what it gives
    std::uint64_t sent_in = 0;              ///< the connection of the last try; zero: not yet tried
    bool again = false;                     ///< An earlier try may have taken effect.
    bool answered = false;                  ///< also by a refusal: nothing is to be given back
    int not_leader = 0;                     ///< how often that was said
    backoff pause{milliseconds{500}};
  };

  explicit recipe_calls(recipe_host& host) : host_(&host), tasks_(*this) {}
  ~recipe_calls() noexcept = default;

  /// What is mounted at `mount`. Defined with the class that it creates, in recipe_grant.cpp.
  capnp::Capability::Client mounted(std::string mount, capnp::InterfaceSchema interface);
  /// Returns an alias that calls accept in place of a mount. The first call that is sent finds the
  /// component, and the session keeps that choice.
  [[nodiscard]] std::string alias_for(default_component wanted);
  /// Returns the path that an alias stands for so far. Any other text is its own path.
  [[nodiscard]] const std::string& path_of(const std::string& mount) const;

  // ------------------------------------------------------------- for the session

  void opened(codec::connection& by, std::vector<client::mount> configured = {});
  void disconnected();
  /// Returns null between `disconnected` and `opened`.
  [[nodiscard]] codec::connection* current_connection() const noexcept { return connection_; }
  /// Nothing goes on.
  void end(const std::string& why);

  // ---------------------------------------------------- for what is mounted, and leases

  /// @param words that the parameters take, about.
  [[nodiscard]] shared_call new_call(const std::string& mount, const recipe_method& method,
                                     std::uint64_t words, const recipe_call::writer& params);
  /// Makes the call until it is answered, or its time is over, and gives the answer to `next`.
  /// Dropping the promise cancels the call. Whoever holds the promise holds this.
  template <class Next>
  auto ask(const std::shared_ptr<attempt>& one, Next next) {
    return answer_to(one).then(
        [one, wish = wish_for(one), next = kj::mv(next)](response&& answer) mutable {
          one->answered = true;
          return next(kj::mv(answer));
        });
  }
  /// An answer, when the application may have it; a refusal fails. Whoever holds the promise holds
  /// this.
  kj::Promise<response> take(response&& answer);
  /// What an answer with capabilities gives. Defined in recipe_grant.cpp, as `mounted` is.
  [[nodiscard]] std::shared_ptr<recipe_grant> grant(const attempt& one,
                                                    capnp::AnyPointer::Reader results);
  /// The application wants nothing of this call any more. Its server was told so, if the connection
  /// `sent_in` is still there; but it may not have heard.
  void given_up(const shared_call& call, std::uint64_t sent_in);
  /// Which connection this is; zero: there is none.
  [[nodiscard]] std::uint64_t connection() const noexcept {
    return connection_ == nullptr ? 0 : generation_;
  }

private:
  class cancellation;
  /// What is mounted somewhere, in one connection. No capability that stands for its promise: every
  /// call of such a one is copied and queued, also long after the answer has come.
  struct reached_mount {
    kj::ForkedPromise<capnp::Capability::Client> asked;
    std::optional<capnp::Capability::Client> known = {};
    bool refused = false;  ///< The next call asks again, because a reload may add the mount.
  };
  struct alias {
    default_component wanted;
    std::string path = {};  ///< Empty until the component is found.
  };
  reached_mount& reach(const std::string& mount_or_alias);
  const std::string& resolve(const std::string& mount);
  kj::Promise<capnp::Capability::Client> search(alias& missing);
  void taskFailed(kj::Exception&& error) override;
  [[nodiscard]] std::shared_ptr<const void> wish_for(const std::shared_ptr<attempt>& one);
  kj::Promise<response> answer_to(const std::shared_ptr<attempt>& one);
  kj::Promise<response> try_once(const std::shared_ptr<attempt>& one);
  kj::Promise<response> try_again(const std::shared_ptr<attempt>& one, kj::Exception&& why);
  kj::Promise<response> send(attempt& one);
  kj::Promise<response> settle(const std::shared_ptr<attempt>& one, response&& answer);
  [[nodiscard]] kj::Maybe<kj::Exception> refusal(response& answer);
  void add(const std::shared_ptr<renewable_grant>& grant);
  void confirm();
  void take_back(const shared_call& call);
  void renew(const std::shared_ptr<renewable_grant>& grant);
  [[nodiscard]] monotonic_time now() const;
  [[nodiscard]] kj::Exception over() const;

  recipe_host* host_;  ///< null: the session is over
  std::string why_over_;
  codec::connection* connection_ = nullptr;      ///< null: none
  std::uint64_t generation_ = 0;                 ///< counts connections
  std::map<std::string, reached_mount> mounts_;  ///< in this connection
  std::vector<client::mount> configured_;        ///< The recipes that the server has last listed.
  std::map<std::string, alias> aliases_;         ///< By label. No entry is ever erased.
  std::vector<std::weak_ptr<renewable_grant>> grants_;
  std::size_t grants_limit_ = 64;  ///< above it, those that are gone are forgotten
  /// Given up in this connection, and not known to have been heard of.
  std::vector<shared_call> unconfirmed_;
  bool confirms_ = false;
  std::set<const recipe_call*> taken_back_;  ///< that is under way
  kj::TaskSet tasks_;
};

}  // namespace troupe::client::codec
