#include <cstdint>
#include <cstring>
#include <string>

#include <capnp/message.h>
#include <capnp/rpc.capnp.h>
#include <capnp/serialize.h>
#include <coordination.capnp.h>

#include <troupe/base/check.hpp>

#include "test/fuzz/native_world.hpp"
#include "test/fuzz/script.hpp"
#include "test/fuzz/targets.hpp"

namespace troupe::fuzz {
namespace {

using rpc_message = capnp::rpc::Message::Builder;

/// More than a connection within the limits of `native_world` may hold, with everything counted.
constexpr std::size_t most_held = 256 * 1024;

std::string bytes_of(capnp::MessageBuilder& message) {
  const auto words = capnp::messageToFlatArray(message);
  const auto bytes = words.asChars();
  return {bytes.begin(), bytes.size()};
}

std::string path_of(std::uint8_t which) {
  static constexpr const char* paths[] = {"/",      "/a",      "/a/b", "/a/c", "/b",
                                          "/a/b/c", "nothing", "/a/",  "",     "/zookeeper/quota"};
  return paths[which % std::size(paths)];
}

/// Puts one operation of the script into a message. Its numbers are whatever comes.
void put(api::Operation::Builder into, script& in, unsigned depth) {
  const auto kind = in.u8();
  const auto path = path_of(in.u8());
  switch (kind % 12) {
  case 0: {
    auto op = into.initCreate();
    op.setPath(path);
    op.setData({reinterpret_cast<const kj::byte*>("0123456789"), in.u8() % 11U});
    op.setKind(static_cast<api::NodeKind>(in.u8() % 6));
    op.setSequential(in.u8() % 2 == 0);
    break;
  }
  case 1:
    into.initRemove().setPath(path);
    break;
  case 2: {
    const std::string data(in.u8(), 'd');
    into.initSetData().setPath(path);
    into.getSetData().setData({reinterpret_cast<const kj::byte*>(data.data()), data.size()});
    break;
  }
  case 3:
    into.initGet().setPath(path);
    into.getGet().setWatch(in.u8() % 2 == 0);
    break;
  case 4:
    into.initList().setPath(path);
    into.getList().setLimit(in.u8());
    into.getList().setData(in.u8() % 2 == 0);
    break;
  case 5:
    into.initAddWatch().setPath(path);
    into.getAddWatch().setRecursive(in.u8() % 2 == 0);
    break;
  case 6: {
    const auto count = depth > 3 ? 0U : in.u8() % 8U;
    auto steps = into.initMulti(count);
    for (auto one : steps)
      put(one, in, depth + 1);
    break;
  }
  case 7: {
    auto choice = into.initChoose();
    if (depth > 3) break;
    auto when = choice.initWhen(in.u8() % 2U);
    for (auto one : when)
      put(one, in, depth + 1);
    auto then = choice.initThen(in.u8() % 3U);
    for (auto one : then)
      put(one, in, depth + 1);
    break;
  }
  case 8:
    into.initRemoveTree().setPath(path);
    into.getRemoveTree().setMost(in.u8());
    break;
  case 9:
    into.initRestoreWatches().setSeen(in.u8());
    into.getRestoreWatches().initData(1).set(0, path);
    into.getRestoreWatches().initRecursive(1).set(0, path);
    break;
  case 10:
    into.initAdd().setPath(path);
    into.getAdd().setAmount(static_cast<std::int64_t>(in.u64()));
    break;
  default: {
    // Any discriminant, and any numbers, over a pointer of some kind.
    into.initGet().setPath(path);
    auto data = capnp::toAny(into).getDataSection();
    const auto given = in.take(data.size());
    std::memcpy(data.begin(), given.data(), given.size());
  }
  }
  into.setRequestId(in.u8() % 4);
}

/// A call upon the session that the answer to a question has, or upon a number.
capnp::rpc::Call::Builder call(rpc_message into, script& in, std::uint64_t type,
                               std::uint16_t method, unsigned steps) {
  auto made = into.initCall();
  made.setQuestionId(in.u8() % 64);
  const auto target = in.u8();
  if (target < 128) {
    auto answer = made.initTarget().initPromisedAnswer();
    answer.setQuestionId(target % 64);
    auto way = answer.initTransform(steps);
    for (auto one : way)
      one.setGetPointerField(0);
  } else {
    made.initTarget().setImportedCap(target % 16);
  }
  made.setInterfaceId(type);
  made.setMethodId(method);
  return made;
}

/// Makes a pointer of a struct the capability with this place in the message's table.
void point_to_capability(capnp::AnyStruct::Builder into, unsigned pointer, std::uint32_t place) {
  const std::uint64_t word = 3 | std::uint64_t{place} << 32;
  auto data = into.getDataSection();
  std::memcpy(data.end() + pointer * sizeof word, &word, sizeof word);
}

void open_session(rpc_message into, script& in) {
  auto made = call(into, in, capnp::typeId<api::Coordination>(), 1, 0);
  auto wish =
      made.getParams().getContent().initAs<api::Coordination::OpenSessionParams>().initWish();
  wish.setTimeoutMs(in.u8());
  // The client's capability 0 is its watcher.
  made.getParams().initCapTable(1)[0].setSenderHosted(0);
  if (in.u8() % 2 == 0) point_to_capability(capnp::toAny(wish), 0, 0);
}

void submit(rpc_message into, script& in) {
  auto made = call(into, in, capnp::typeId<api::Session>(), 0, 3);
  auto all = made.getParams().getContent().initAs<api::Session::SubmitParams>().initOperations(
      in.u8() % 24U);
  for (auto one : all)
    put(one, in, 0);
}

void stream(rpc_message into, script& in) {
  auto made = call(into, in, capnp::typeId<api::Session>(), 6, 3);
  auto params = made.getParams().getContent().initAs<api::Session::StreamParams>();
  auto wish = params.initWish();
  wish.setPath(path_of(in.u8()));
  const auto begin = in.u8();
  if (begin % 3 == 0) wish.initBegin().setContents();
  if (begin % 3 == 1) wish.initBegin().setAfter(begin / 3);
  made.getParams().initCapTable(1)[0].setSenderHosted(1);
  if (in.u8() % 8 != 0) point_to_capability(capnp::toAny(params), 1, 0);
}

void answer(rpc_message into, script& in) {
  auto made = into.initReturn();
  made.setAnswerId(in.u8());
  if (in.u8() % 4 == 0)
    made.initException().setReason("no");
  else
    made.initResults();
}

/// Anything else that a session can be asked.
void ask(rpc_message into, script& in) {
  const auto method = static_cast<std::uint16_t>(1 + in.u8() % 7);
  call(into, in, capnp::typeId<api::Session>(), method, 3);
}

/// The next message of the script.
std::string next(script& in) {
  capnp::MallocMessageBuilder message;
  auto root = message.initRoot<capnp::rpc::Message>();
  switch (in.u8() % 10) {
  case 0:
    root.initBootstrap().setQuestionId(in.u8() % 64);
    break;
  case 1:
    open_session(root, in);
    break;
  case 2:
  case 3:
    submit(root, in);
    break;
  case 4:
    root.initFinish().setQuestionId(in.u8() % 64);
    root.getFinish().setReleaseResultCaps(in.u8() % 2 == 0);
    break;
  case 5:
    root.initRelease().setId(in.u8() % 16);
    root.getRelease().setReferenceCount(in.u8() % 4);
    break;
  case 6:
    answer(root, in);
    break;
  case 7:
    stream(root, in);
    break;
  case 8:
    ask(root, in);
    break;
  default: {
    // A message of these words, whatever they are.
    std::string words{in.take(std::size_t{in.u8()} * sizeof(capnp::word))};
    words.resize((words.size() + 7) / 8 * 8);
    std::string framed(sizeof(std::uint64_t), '\0');
    framed[4] = static_cast<char>(words.size() / 8);
    return framed + words;
  }
  }
  return bytes_of(message);
}

/// What a client receives can be read by it.
void check_rpc_messages(const std::string& output) {
  auto words = kj::heapArray<capnp::word>(output.size() / sizeof(capnp::word));
  TROUPE_CHECK(output.size() % sizeof(capnp::word) == 0, "messages are whole");
  std::memcpy(words.begin(), output.data(), output.size());
  kj::ArrayPtr<const capnp::word> rest = words;
  while (rest.size() > 0) {
    capnp::FlatArrayMessageReader message{rest};
    TROUPE_CHECK(message.getRoot<capnp::rpc::Message>().which() <= capnp::rpc::Message::DISEMBARGO,
                 "they are messages of the RPC protocol");
    rest = rest.slice(static_cast<std::size_t>(message.getEnd() - rest.begin()), rest.size());
  }
}

}  // namespace

void native(std::string_view input) {
  script in{input};
  const auto mode = in.u8();
  native_world world;
  while (!in.ended() && !world.ended()) {
    if ((mode & 0x80) != 0)
      world.send(in.take(1 + mode % 64U));
    else
      world.send(next(in));
    if ((mode & 0x40) == 0 || in.u8() % 4 == 0) world.turn();
    TROUPE_CHECK(world.held() < most_held, "what a connection costs is bounded");
  }
  for (int i = 0; i < 20; ++i)
    world.turn();
  if ((mode & 0x20) != 0) world.end_input();
  world.finish();
  check_rpc_messages(world.output());
}

}  // namespace troupe::fuzz
