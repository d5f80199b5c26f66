#include "actors/gateway/rpc/codec/plain_calls.hpp"

#include <algorithm>
#include <bit>
#include <cstring>
#include <string_view>

#include <capnp/rpc.capnp.h>
#include <capnp/serialize.h>
#include <coordination.capnp.h>
#include <kj/debug.h>

#include "actors/gateway/rpc/codec/usual_message.hpp"

namespace troupe::rpc::codec {
namespace {

static_assert(std::endian::native == std::endian::little,
              "this codec needs a little-endian processor");

using op = api::Operation;
using kind = plain_operation::kind;
using capnp::rpc::Message;

/// False if it is not a plain one. `left` bytes may still be read: paths and data that are the same
/// bytes many times must not make much out of little.
bool read_operation(usual_message& message, usual_message::place from, std::size_t& left,
                    plain_operation& into) {
  const auto numbers = message.numbers<op>(from);
  const auto which = numbers.which();
  const auto about = message.structure(from, 0);
  into.path = message.text(about, 0);
  if (which == op::SET_DATA) {
    into.what = kind::set_data;
    into.data = message.data(about, 1);
    into.version = message.numbers<api::SetData>(about).getVersion();
    into.request_id = numbers.getRequestId();
  } else {
    if (which != op::GET && which != op::EXISTS) return false;
    if (message.numbers<api::WatchablePath>(about).getWatch()) return false;
    into.what = which == op::GET ? kind::get : kind::exists;
  }
  const auto size = into.path.size() + into.data.size();
  if (!message.usual() || size > left || !numbers.getFreshness().isLocal()) return false;
  left -= size;
  return true;
}

}  // namespace

/// In one piece, so that what `message` knows stays in registers.
[[gnu::flatten]] bool read_plain(message_words words, const link_limits& limits, plain_call& into) {
  usual_message message{words};
  const auto root = message.root();
  if (!message.numbers<Message>(root).isCall()) return false;
  const auto call = message.structure(root, 0);
  const auto numbers = message.numbers<capnp::rpc::Call>(call);
  const bool submits = numbers.getInterfaceId() == capnp::typeId<api::Session>() &&
                       numbers.getMethodId() == 0 && numbers.getSendResultsTo().isCaller();
  if (!submits) return false;
  const auto target = message.numbers<capnp::rpc::MessageTarget>(message.structure(call, 0));
  const auto payload = message.structure(call, 1);
  if (!target.isImportedCap() || message.has(payload, 1)) return false;
  const auto all = message.structures(message.structure(payload, 0), 0);
  if (!message.usual() || all.count == 0 || all.count > limits.batch_operations) return false;
  into.question = numbers.getQuestionId();
  into.target = target.getImportedCap();
  into.operations.clear();
  // No more than one znode may have, which is enough for most.
  auto left = std::min(message.bytes(), limits.data_bytes);
  for (std::uint32_t i = 0; i < all.count; ++i)
    if (!read_operation(message, all[i], left, into.operations.emplace_back())) return false;
  return true;
}

// ------------------------------------------------------------------ answers

namespace {

// What an answer consists of, as it is on the wire.

struct stat_words {
  explicit stat_words(const stat& from)
      : czxid(from.czxid.value), mzxid(from.mzxid.value), ctime_ms(from.ctime_ms),
        mtime_ms(from.mtime_ms), version(from.version), cversion(from.cversion),
        aversion(from.aversion), data_length(from.data_length),
        ephemeral_owner(from.ephemeral_owner.value), num_children(from.num_children),
        pzxid(from.pzxid.value) {}
  std::uint64_t czxid, mzxid;
  std::int64_t ctime_ms, mtime_ms;
  std::int32_t version, cversion, aversion, data_length;
  std::uint64_t ephemeral_owner;
  std::int32_t num_children, unused = 0;
  std::uint64_t pzxid;
};
struct node_words {
  std::uint64_t data, stat;
};
struct outcome_words {
  std::uint64_t zxid, which, what;
};
/// Everything before the outcomes.
struct head_words {
  std::uint32_t more_segments, size;
  std::uint64_t root, message[2];
  std::uint32_t answer_id, returned[5];
  std::uint64_t payload[2], results, zxid, events, which, each, tag;
};
constexpr std::size_t stat_size = sizeof(stat_words) / word_bytes;
constexpr std::size_t node_size = sizeof(node_words) / word_bytes;
constexpr std::size_t outcome_size = sizeof(outcome_words) / word_bytes;
constexpr std::size_t head_size = sizeof(head_words) / word_bytes;

/// `distance` in words, from behind the pointer.
std::uint64_t pointer_to_struct(std::size_t distance, std::size_t data, std::size_t pointers) {
  return distance << 2 | data << 32 | pointers << 48;
}
std::uint64_t pointer_to_list(std::size_t distance, std::uint64_t of, std::size_t count) {
  return 1 | distance << 2 | of << 32 | count << 35;
}
constexpr std::uint64_t of_bytes = 2, of_structs = 7;

std::size_t words_of(std::string_view data) { return (data.size() + word_bytes - 1) / word_bytes; }

/// Of a batch without outcomes.
const head_words& usual_head() {
  static const auto usual = [] {
    capnp::MallocMessageBuilder message;
    auto answered = message.initRoot<Message>().initReturn();
    answered.initResults()
        .getContent()
        .initAs<api::Session::SubmitResults>()
        .initOutcomes()
        .initEach(0);
    const auto all = capnp::messageToFlatArray(message);
    KJ_ASSERT(all.size() == head_size);
    head_words head{};
    std::memcpy(&head, all.begin(), sizeof head);
    return head;
  }();
  return usual;
}

}  // namespace

std::size_t plain_answer_bytes(const finished_batch& done) {
  auto words = head_size + done.plain.size() * (outcome_size + stat_size);
  for (const auto& one : done.plain)
    if (one.of == kind::get) words += node_size + words_of(one.data.view());
  return words * word_bytes;
}

void write_plain_answer(char* to, std::uint32_t question, const finished_batch& done) {
  const auto count = done.plain.size();
  const auto put = [to](std::size_t at, const auto& value) {
    std::memcpy(to + at * word_bytes, &value, sizeof value);
  };
  auto place = head_size;                        // of the next outcome
  auto next = head_size + count * outcome_size;  // what outcomes point to is behind them
  for (std::size_t i = 0; i < count; ++i, place += outcome_size) {
    const auto& one = done.plain[i];
    const auto distance = next - (place + outcome_size);
    if (one.of == kind::get) {
      const auto bytes = one.data.view();
      const auto words = words_of(bytes);
      put(place, outcome_words{one.at.value, api::Outcome::NODE,
                               pointer_to_struct(distance, 0, node_size)});
      put(next, node_words{one.data.is_null() ? 0 : pointer_to_list(1, of_bytes, bytes.size()),
                           pointer_to_struct(words, stat_size, 0)});
      next += node_size;
      bytes.copy(to + next * word_bytes, bytes.size());
      next += words;
    } else {
      put(place, outcome_words{one.at.value, api::Outcome::STAT,
                               pointer_to_struct(distance, stat_size, 0)});
    }
    put(next, stat_words{one.stat});
    next += stat_size;
  }
  auto head = usual_head();
  head.size = static_cast<std::uint32_t>(next - 1);
  head.answer_id = question;
  head.zxid = done.at.value;
  head.events = done.events;
  head.each = pointer_to_list(0, of_structs, count * outcome_size);
  head.tag = pointer_to_struct(count, outcome_size - 1, 1);
  put(0, head);
}

}  // namespace troupe::rpc::codec
