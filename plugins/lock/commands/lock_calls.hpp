/// Blocking calls to a lock mount, for the thread that runs a command.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include <kj/io.h>

#include <troupe/client/blocking_session.hpp>
#include <troupe/client/lock.hpp>
#include <troupe/commands/requests.hpp>
#include <troupe/recipes/lock.hpp>

namespace troupe::cli {

/// A held lock. The destructor releases it.
class lock_hold {
public:
  lock_hold(const client::blocking_session& by, client::lease what);
  ~lock_hold() noexcept;
  lock_hold(const lock_hold&) = delete;
  lock_hold& operator=(const lock_hold&) = delete;

  [[nodiscard]] zxid token() const { return token_; }
  /// A descriptor that becomes readable when the lock is lost.
  [[nodiscard]] int lost() const { return lost_.get(); }
  [[nodiscard]] std::string why_lost() const;

private:
  const client::blocking_session& by_;
  const kj::AutoCloseFd lost_;
  client::lease lease_;
  const zxid token_;
  // Only the session's thread uses these two.
  std::string why_;
  kj::Promise<void> watch_ = nullptr;
};

/// Each call waits for its response, and throws `not_connected` if the session is lost.
class lock_calls {
public:
  lock_calls(client::blocking_session& by, std::string mount) : by_(by), mount_(std::move(mount)) {}

  [[nodiscard]] const std::string& mount() const { return mount_; }

  struct outcome {
    client::lock_problem why;
    std::unique_ptr<lock_hold> got;  ///< Null unless `why.ok()`.
  };
  /// Uses `client::locks`, because only a lease reports a loss that follows a request to release.
  outcome acquire(const client::wanted_lock& wanted, const client::lock_terms& terms);

  /// Sends the request to this mount.
  template <recipe_request Request>
  call_result<result_for<Request>> call(Request request) {
    request.mount = mount_;
    auto result = by_.call([&](client::session& one) { return send_request(one, request); });
    if (!result) require_session(result.error());
    return result;
  }
  /// Waits for the first change of an election after `known`. A signal cancels the wait.
  call_result<locks::observe_result> observe(const std::string& path,
                                             const locks::observe_result& known);

private:
  static void require_session(const call_error& error);

  client::blocking_session& by_;
  const std::string mount_;
};

}  // namespace troupe::cli
