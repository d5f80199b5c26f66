/// Writes of this server whose outcome is not known yet.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <utility>
#include <vector>

#include <troupe/base/request.hpp>

#include "actors/broadcast/core/request_size.hpp"

namespace troupe::broadcast {

/// Remembers what this server asked its leader for, in order, until the outcome is delivered here.
/// A leader may be lost with requests that nobody will ever answer; the next one is asked for those
/// again, in the same order, which is that of their sessions.
///
/// Outcomes come in the order of the requests, because everybody on the way keeps it. Requests that
/// nobody waits for, such as those of expired sessions, have no origin and do not belong here: who
/// made them will make them again.
///
/// However much has gathered while there was no leader, it is asked for piece by piece: a link on
/// which too much waits is cut, and would be cut again when it is back.
class unresolved_writes {
public:
  /// So many bytes of writes may be with the leader at once; one write always may.
  explicit unresolved_writes(std::size_t most_sent_bytes) : most_sent_bytes_(most_sent_bytes) {}

  void keep(write_request request) {
    const auto bytes = bytes_of(request);
    waiting_.push_back({std::move(request), bytes});
  }

  /// The outcome of the request with this origin is being delivered. Returns the requests before it
  /// that have none: a leader that is lost refused them, and nobody knows any more how.
  [[nodiscard]] std::vector<write_request> resolved(const origin& whose) {
    const auto found = std::find_if(waiting_.begin(), waiting_.end(),
                                    [&](const auto& one) { return one.request.origin == whose; });
    if (found == waiting_.end()) return {};
    std::vector<write_request> passed_over;
    for (auto one = waiting_.begin(); one != found; ++one)
      passed_over.push_back(std::move(one->request));
    for (auto one = waiting_.begin(); one != found + 1 && sent_ > 0; ++one, --sent_)
      sent_bytes_ -= one->bytes;
    for (auto count = found + 1 - waiting_.begin(); count > 0; --count)
      waiting_.pop_front();
    return passed_over;
  }

  /// The leader's history has the outcome of the request with this origin, and so of all before it:
  /// those need not be sent again, though they are not delivered yet.
  void on_its_way(const origin& whose) {
    for (std::size_t i = 0; i < waiting_.size(); ++i)
      if (waiting_[i].request.origin == whose)
        while (sent_ <= i)
          sent_bytes_ += waiting_[sent_++].bytes;
  }

  /// What was sent went to a leader that is lost.
  void leader_lost() noexcept { sent_ = sent_bytes_ = 0; }

  /// Something was not sent to the present leader, and may be now.
  [[nodiscard]] bool may_send() const noexcept {
    return sent_ < waiting_.size() &&
           (sent_ == 0 || sent_bytes_ + waiting_[sent_].bytes <= most_sent_bytes_);
  }
  /// All of that, in order; counts as sent from now on.
  [[nodiscard]] std::vector<write_request> take_unsent() {
    const auto first = sent_;
    while (may_send())
      sent_bytes_ += waiting_[sent_++].bytes;
    std::vector<write_request> unsent;
    unsent.reserve(sent_ - first);
    for (auto i = first; i < sent_; ++i)
      unsent.push_back(waiting_[i].request);
    return unsent;
  }

  /// What was not sent and `are` something is given out, in order, and nobody waits for it here any
  /// more.
  template <class F>
  [[nodiscard]] std::vector<write_request> take_unsent_if(F are) {
    const auto first = std::find_if(waiting_.begin() + static_cast<std::ptrdiff_t>(sent_),
                                    waiting_.end(),
                                    [&](const auto& one) { return are(one.request); });
    const auto others = std::stable_partition(first, waiting_.end(),
                                              [&](const auto& one) { return !are(one.request); });
    std::vector<write_request> taken;
    for (auto one = others; one != waiting_.end(); ++one)
      taken.push_back(std::move(one->request));
    waiting_.erase(others, waiting_.end());
    return taken;
  }

  void clear() noexcept {
    waiting_.clear();
    leader_lost();
  }

  [[nodiscard]] std::size_t size() const noexcept { return waiting_.size(); }

private:
  struct entry {
    write_request request;
    std::size_t bytes = 0;
  };
  const std::size_t most_sent_bytes_;
  std::deque<entry> waiting_;
  std::size_t sent_ = 0;        ///< so many of the first were sent to the present leader
  std::size_t sent_bytes_ = 0;  ///< of those
};

}  // namespace troupe::broadcast
