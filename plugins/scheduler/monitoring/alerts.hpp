/// Sends alerts about failed, missed and late runs.
#pragma once

#include <cstddef>
#include <deque>
#include <string>

#include <kj/async.h>
#include <kj/compat/http.h>

#include <troupe/base/backoff.hpp>
#include <troupe/base/tls.hpp>
#include <troupe/sdk/component_context.hpp>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Sends alerts to one URL, in the form that Alertmanager takes: all that there are in one request,
/// and again until they are taken, or refused for good. So many wait, in memory; whoever wants to
/// miss none reads the log. On the reactor's thread, but for the constructor.
class alert_sender {
public:
  alert_sender(std::string url, std::string mount, const troupe::sdk::component_context& context);
  /// Ends what is under way. Only KJ's types could throw.
  ~alert_sender() noexcept {}
  alert_sender(const alert_sender&) = delete;
  alert_sender& operator=(const alert_sender&) = delete;

  void tell(const notice& what);

private:
  kj::Promise<void> send_all();
  /// Whether they were taken.
  kj::Promise<bool> insist(std::string text);
  /// The status of the answer; fails if the same may be taken later.
  kj::Promise<kj::uint> post(std::string text);

  const std::string url_, mount_;
  troupe::sdk::ports& ports_;
  const troupe::tls::shared_context trusted_cas_;  ///< Null unless the URL uses HTTPS.
  const troupe::sdk::counter sent_, lost_;
  const kj::HttpHeaderTable headers_;
  std::deque<std::string> waiting_;
  troupe::backoff pause_;
  troupe::milliseconds retry_after_{0};  ///< The pause that the last response has asked for.
  bool fails_ = false;  ///< and that is in the log
  bool sends_ = false;
  kj::Promise<void> sending_ = nullptr;
};

}  // namespace scheduler
