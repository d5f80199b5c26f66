#include "actors/storage/wal/range_reader.hpp"

#include <algorithm>

#include <troupe/sdk/log.hpp>

namespace troupe::storage {
namespace {

constexpr std::size_t max_range_bytes = 16 * 1024 * 1024;

void log_unreadable(const sdk::io_error& error) {
  sdk::log::warning("log_not_readable", {{"reason", message_with_advice(error)}});
}

}  // namespace

const std::shared_ptr<log_reader>& range_reader::current_reader() {
  TROUPE_CHECK(!changes_.is_changing(), "no read starts while the history changes");
  if (!reader_ || reader_generation_ != changes_.generation()) {
    reader_generation_ = changes_.generation();
    context_.jobs.dispose(lane::reads, std::move(reader_));
    reader_ = std::make_shared<log_reader>(context_.ports.disk, directory_.instance,
                                           directory_.format.keys);
  }
  return reader_;
}

void range_reader::read(const messages::read_range& request) {
  if (context_.stopping) return;
  const auto& log = directory_.log;
  if (changes_.is_changing() || request.after > log.durable()) return send_range(request, {});
  if (request.after == log.durable())
    return send_range(request, log_range{{}, log.history().last(), false});
  context_.jobs.run(
      lane::reads,
      [reader = current_reader(), extent = directory_.extent_after(request.after), request] {
        return reader->read(extent, request.after,
                            std::clamp<std::size_t>(request.most_bytes, 1, max_range_bytes));
      },
      [this, request,
       generation = changes_.generation()](sdk::io_result<std::optional<log_range>>& found) {
        const bool is_current = generation == changes_.generation();
        if (is_current && !found) {
          log_unreadable(found.error());
          // The learner can receive a snapshot that is newer than the corruption instead.
          context_.request_snapshot();
        }
        send_range(request, is_current && found ? std::move(*found) : std::nullopt);
      });
}

void range_reader::send_range(const messages::read_range& request,
                              std::optional<log_range> found) const {
  messages::range answer{request.token, {}, {request.after, 0}, false, !found, {}};
  answer.log_after = directory_.log.history().log_after();
  if (found) {
    answer.txns = std::move(found->txns);
    answer.after = {found->after.zxid, found->after.hash};
    answer.more = found->more;
  }
  context_.history_client.send(std::move(answer));
}

void range_reader::locate(const messages::locate& request) {
  if (context_.stopping) return;
  const auto answer = [this, request](std::optional<std::uint64_t> hash) {
    context_.history_client.send(messages::located{request.token, request.zxid, hash});
  };
  if (changes_.is_changing() || request.zxid > directory_.log.durable()) return answer({});
  if (const auto hash = directory_.log.history().hash_at(request.zxid)) return answer(hash);
  context_.jobs.run(
      lane::reads,
      [reader = current_reader(), extent = directory_.extent_after(request.zxid),
       at = request.zxid] { return reader->locate(extent, at); },
      [this, answer,
       generation = changes_.generation()](const sdk::io_result<std::optional<log_place>>& found) {
        const bool is_current = generation == changes_.generation();
        if (is_current && !found) log_unreadable(found.error());
        answer(is_current && found && *found ? std::optional{(*found)->point.hash} : std::nullopt);
      });
}

void range_reader::describe(std::uint64_t token) {
  descriptions_.push_back({token, directory_.log.appended(), changes_.is_pending()});
  send_due_descriptions();
}

void range_reader::send_due_descriptions() {
  for (; !descriptions_.empty(); descriptions_.pop_front()) {
    const auto& next = descriptions_.front();
    if (next.awaits_change && changes_.is_pending()) return;
    if (directory_.log.durable() < std::min(next.appended, directory_.log.appended())) return;
    context_.history_client.send(description(next.token));
  }
}

messages::described range_reader::description(std::uint64_t token) const {
  const auto& history = directory_.log.history();
  const auto& last = history.last();
  TROUPE_CHECK(last.zxid == directory_.log.durable(), "only durable transactions are described");
  messages::described answer{token, {last.zxid, last.hash}, history.log_after(), {}};
  for (const auto& point : history.epoch_ends())
    answer.epoch_ends.push_back({point.zxid, point.hash});
  return answer;
}

}  // namespace troupe::storage
