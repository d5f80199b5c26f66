#include "actors/gateway/rpc/codec/direct_calls.hpp"

#include <cstring>
#include <optional>
#include <utility>
#include <vector>

#include <capnp/rpc.capnp.h>
#include <capnp/serialize.h>
#include <coordination.capnp.h>
#include <kj/debug.h>

#include "actors/gateway/rpc/codec/message_copy.hpp"
#include "actors/gateway/rpc/codec/operations.hpp"
#include "actors/gateway/rpc/codec/outcomes.hpp"
#include "actors/gateway/rpc/codec/session_server.hpp"
#include "actors/gateway/rpc/codec/values.hpp"

namespace troupe::rpc::codec {
namespace {

using capnp::rpc::Message;

constexpr std::uint64_t coordination_type = capnp::typeId<api::Coordination>();
constexpr std::uint64_t session_type = capnp::typeId<api::Session>();
// By their ordinals in the schema.
constexpr std::uint16_t open_method = 1, resume_method = 2, submit_method = 0,
                        authenticate_method = 2, stream_method = 6;
/// Of an answer beside the outcomes.
constexpr std::uint64_t words_beside_outcomes = 16;
/// A call that is done keeps room for so many operations and outcomes.
constexpr std::size_t most_idle_outcomes = 32;

using operation_list = capnp::List<api::Operation>::Reader;

/// The number of the call that the message ends, if it is a `Finish` as Cap'n Proto lays it out.
/// There is one for each call, and to read it in general takes longer than all that it is good for.
std::optional<std::uint32_t> call_ended_by(message_words message) {
  static const auto usual = [] {
    capnp::MallocMessageBuilder finish;
    finish.initRoot<Message>().initFinish();
    return capnp::messageToFlatArray(finish);
  }();
  const auto same = usual.size() - 1;  // the last word has the number
  if (message.size() != usual.size() ||
      std::memcmp(message.begin(), usual.begin(), same * sizeof(capnp::word)) != 0)
    return std::nullopt;
  const auto last = message.slice(same, usual.size());
  return capnp::readDataStruct<capnp::rpc::Finish>(last).getQuestionId();
}

/// The call ends with an error of the RPC system.
void refuse(const std::function<void(capnp::MessageBuilder&)>& write, std::uint32_t question,
            const kj::Exception& error) {
  capnp::MallocMessageBuilder told;
  auto answered = told.initRoot<Message>().initReturn();
  answered.setAnswerId(question);
  auto exception = answered.initException();
  exception.setReason(error.getDescription());
  exception.setType(capnp::rpc::Exception::Type::FAILED);
  write(told);
}

api::Outcomes::Builder begin_outcomes(capnp::MessageBuilder& message, std::uint32_t question) {
  auto answered = message.initRoot<Message>().initReturn();
  answered.setAnswerId(question);
  return answered.initResults().getContent().initAs<api::Session::SubmitResults>().initOutcomes();
}

}  // namespace

/// A call that is done here, from its message to its answer.
class direct_calls::call final : public link_context::batch {
public:
  explicit call(direct_calls& calls) : batch(*calls.link_), calls_(calls) {}
  ~call() noexcept override { forget(); }

  /// Errors name paths of the message, so it stays until the call is answered.
  void keep(message_words message) {
    link_.outstanding_bytes += message.size() * sizeof(capnp::word);
    message_.take(message);
  }
  Message::Reader message() { return message_.reader().getRoot<Message>(); }
  /// The message is this call.
  operation_list begin(capnp::rpc::Call::Reader asked) {
    question_ = asked.getQuestionId();
    is_unread_ = false;
    operations_ =
        asked.getParams().getContent().getAs<api::Session::SubmitParams>().getOperations();
    return operations_;
  }
  /// The same, of a plain one.
  void begin(message_words message, std::uint32_t question) {
    keep(message);
    question_ = question;
    is_unread_ = true;
  }
  void answer(std::unique_ptr<batch> self) override {
    if (!result.plain.empty() && result.bytes <= link_.limits->reply_bytes)
      write_plain_answer(calls_.room_(plain_answer_bytes(result)), question_, result);
    else
      write();
    forget();
    static_cast<void>(self.release());
    calls_.idle_.reset(this);
  }
  /// Keeps nothing but room for a usual call.
  void forget() {
    link_.outstanding_bytes -= message_.bytes();
    message_.clear();
    result.plain.clear();
    result.outcomes.clear();
    result.bytes = 0;
    result.at = {};
    if (result.outcomes.capacity() + result.plain.capacity() > most_idle_outcomes) result = {};
  }

private:
  void write() {
    generalise(result);
    const auto words = expected_size(result).wordCount + words_beside_outcomes;
    const auto shared = link_.answer_buffer;
    if (words <= shared.size()) {
      // Only what was used of it is made zero again, by the builder itself.
      capnp::MallocMessageBuilder message{
          {reinterpret_cast<capnp::word*>(shared.data()), shared.size()}};
      return build(message);
    }
    capnp::MallocMessageBuilder message{static_cast<unsigned>(words)};
    build(message);
  }
  void build(capnp::MessageBuilder& into) {
    // Errors name paths of the call, and reading those counts against the limit of a message.
    const auto failed = kj::runCatchingExceptions([&] {
      if (is_unread_) begin(message().getCall());
      encode(begin_outcomes(into, question_), result, operations_, link_.limits->reply_bytes);
    });
    KJ_IF_MAYBE (error, failed)
      refuse(calls_.write_, question_, *error);
    else
      calls_.write_(into);
  }

  direct_calls& calls_;
  message_copy message_;
  std::uint32_t question_ = 0;
  operation_list operations_;
  bool is_unread_ = false;  ///< by Cap'n Proto's readers: there are no `operations_` yet
};

direct_calls::direct_calls(std::shared_ptr<link_context> link,
                           std::function<void(capnp::MessageBuilder&)> write,
                           std::function<char*(std::size_t)> room)
    : link_(std::move(link)), write_(std::move(write)), room_(std::move(room)) {}
direct_calls::~direct_calls() noexcept = default;

/// Mostly the client has waited for its answer, and this is the call before.
direct_calls::call& direct_calls::next_call() {
  if (!idle_) idle_ = std::make_unique<call>(*this);
  return *idle_;
}

bool direct_calls::take_end(message_words message) {
  const auto ended = call_ended_by(message);
  return ended && open_.erase(*ended);
}

bool direct_calls::take_plain(message_words message) {
  auto* const session = elsewhere_.empty() && read_plain(message, *link_->limits, plain_)
                            ? exported(plain_.target)
                            : nullptr;
  const bool taken = session && open_.insert(plain_.question);
  if (taken) {
    next_call().begin(message, plain_.question);
    session->run(plain_.operations, std::move(idle_));
  }
  if (plain_.operations.capacity() > most_idle_outcomes) plain_ = {};
  return taken;
}

bool direct_calls::take(message_words message) {
  auto& one = next_call();
  one.keep(message);
  const auto root = one.message();
  const bool taken = root.isFinish() ? open_.erase(root.getFinish().getQuestionId())
                                     : root.isCall() && take_call(root.getCall());
  if (idle_) idle_->forget();
  return taken;
}

void direct_calls::give_back() { idle_ = nullptr; }

bool direct_calls::take_call(capnp::rpc::Call::Reader asked) {
  const auto question = asked.getQuestionId();
  auto* const session = session_doing(asked);
  const bool is_new = session ? open_.insert(question) : !open_.contains(question);
  if (!is_new) KJ_FAIL_REQUIRE("the client reused the id of a call that is still open", question);
  if (session) run(*session, asked);
  return session != nullptr;
}

/// The session that does the call; null if the RPC system gets it, and that is noted.
session_server* direct_calls::session_doing(capnp::rpc::Call::Reader asked) {
  const auto question = asked.getQuestionId();
  const auto method = asked.getMethodId();
  if (asked.getInterfaceId() == coordination_type) {
    if (method == open_method || method == resume_method) openings_.insert(question);
    return nullptr;
  }
  if (asked.getInterfaceId() != session_type) return nullptr;
  if (method != submit_method && method != authenticate_method && method != stream_method)
    return nullptr;
  if (method == submit_method && elsewhere_.empty())
    if (auto* const session = session_of(asked)) return session;
  // What is called upon an answer that is to come is a call of some session as well.
  elsewhere_.insert(question);
  return nullptr;
}

/// Whose call this is; null if it has to be found out by the RPC system.
session_server* direct_calls::session_of(capnp::rpc::Call::Reader asked) const {
  const bool simple =
      asked.getSendResultsTo().isCaller() && asked.getParams().getCapTable().size() == 0;
  if (!simple || !asked.getTarget().isImportedCap()) return nullptr;
  return exported(asked.getTarget().getImportedCap());
}

session_server* direct_calls::exported(std::uint32_t called) const {
  return called < link_->exported.size() ? link_->exported[called] : nullptr;
}

void direct_calls::run(session_server& session, capnp::rpc::Call::Reader asked) {
  const auto question = asked.getQuestionId();
  const auto failed = kj::runCatchingExceptions([&] {
    const auto operations = idle_->begin(asked);
    if (operations.size() > link_->limits->batch_operations) {
      capnp::MallocMessageBuilder refused;
      put(begin_outcomes(refused, question).initRefused(),
          too_many_operations(operations.size(), *link_->limits), {});
      return write_(refused);
    }
    auto all = decode(operations, *link_->limits, session.has_watcher());
    session.run(std::move(all), std::move(idle_));
  });
  KJ_IF_MAYBE (error, failed) refuse(write_, question, *error);
}

void direct_calls::returned(capnp::rpc::Return::Reader answered) {
  elsewhere_.erase(answered.getAnswerId());
  if (openings_.erase(answered.getAnswerId()) == 0) return;
  if (!answered.isResults()) return;
  const auto results = answered.getResults();
  const auto opening =
      results.getContent().getAs<api::Coordination::OpenSessionResults>().getOpening();
  const auto capabilities = results.getCapTable();
  if (!opening.isGranted() || capabilities.size() != 1 || !capabilities[0].isSenderHosted()) return;
  const auto session = link_->servers.find(opening.getGranted().getNumber());
  if (session != link_->servers.end())
    session->second->exported_as(capabilities[0].getSenderHosted());
}

}  // namespace troupe::rpc::codec
