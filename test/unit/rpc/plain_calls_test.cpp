// What is read and written without Cap'n Proto's readers and builders is what they would make.
#include <catch2/catch.hpp>

#include <cstdint>
#include <cstring>
#include <string>
#include <vector>

#include <capnp/rpc.capnp.h>
#include <capnp/serialize.h>

#include "actors/gateway/rpc/codec/operations.hpp"
#include "actors/gateway/rpc/codec/outcomes.hpp"
#include "actors/gateway/rpc/codec/plain_calls.hpp"

using namespace troupe;
using namespace troupe::rpc;
using namespace troupe::rpc::codec;

namespace {

using capnp::rpc::Message;
using operations = capnp::List<api::Operation>::Builder;
using kind = plain_operation::kind;
using word_array = kj::Array<capnp::word>;

template <class Fill>
word_array call_of(unsigned count, Fill fill) {
  capnp::MallocMessageBuilder message;
  auto call = message.initRoot<Message>().initCall();
  call.setQuestionId(77);
  call.initTarget().setImportedCap(5);
  call.setInterfaceId(capnp::typeId<api::Session>());
  fill(call.initParams().getContent().initAs<api::Session::SubmitParams>().initOperations(count));
  return capnp::messageToFlatArray(message);
}

void fill_three(operations all) {
  all[0].initGet().setPath("/one");
  auto set = all[1].initSetData();
  set.setPath("/two");
  set.setData(kj::StringPtr{"data"}.asBytes());
  set.setVersion(3);
  all[1].setRequestId(12);
  all[2].initExists().setPath("/");
}

/// Results of `fill_three`, with data of this size.
finished_batch three_done(std::size_t size) {
  troupe::stat facts;
  facts.czxid = {1};
  facts.mzxid = {2};
  facts.ctime_ms = 3;
  facts.mtime_ms = 4;
  facts.version = 5;
  facts.cversion = 6;
  facts.aversion = 7;
  facts.ephemeral_owner = {8};
  facts.data_length = 9;
  facts.num_children = 10;
  facts.pzxid = {11};
  finished_batch done;
  done.at = {30};
  done.events = 4;
  done.plain = {{kind::get, {28}, facts, blob{std::string(size, 'x')}},
                {kind::set_data, {30}, facts, {}},
                {kind::exists, {29}, facts, {}}};
  return done;
}

/// The ordinary way.
word_array answer_of(finished_batch done, const word_array& asked) {
  generalise(done);
  capnp::FlatArrayMessageReader call{asked};
  capnp::MallocMessageBuilder message;
  auto answered = message.initRoot<Message>().initReturn();
  answered.setAnswerId(77);
  encode(answered.initResults().getContent().initAs<api::Session::SubmitResults>().initOutcomes(),
         done,
         call.getRoot<Message>()
             .getCall()
             .getParams()
             .getContent()
             .getAs<api::Session::SubmitParams>()
             .getOperations(),
         1 << 20);
  return capnp::messageToFlatArray(message);
}

/// As Cap'n Proto's readers see it. They throw for what is damaged, and read the call again if its
/// answer has errors.
std::size_t operations_in(const word_array& message) {
  capnp::FlatArrayMessageReader call{message};
  return call.getRoot<Message>()
      .getCall()
      .getParams()
      .getContent()
      .getAs<api::Session::SubmitParams>()
      .getOperations()
      .size();
}

std::string bytes_of(const word_array& all) {
  return {reinterpret_cast<const char*>(all.begin()), all.size() * sizeof(capnp::word)};
}

}  // namespace

TEST_CASE("native plain calls: reads and new data are read as they were written") {
  const auto message = call_of(3, fill_three);
  plain_call call;
  REQUIRE(read_plain(message, link_limits{}, call));
  CHECK(call.question == 77);
  CHECK(call.target == 5);
  const auto& all = call.operations;
  REQUIRE(all.size() == 3);
  CHECK((all[0].what == kind::get && all[0].path == "/one"));
  CHECK((all[1].what == kind::set_data && all[1].path == "/two"));
  CHECK(all[1].data == "data");
  CHECK(all[1].version == 3);
  CHECK(all[1].request_id == 12);
  CHECK((all[2].what == kind::exists && all[2].path == "/"));
}

TEST_CASE("native plain calls: everything else is left to Cap'n Proto") {
  const auto refused = [](auto fill) {
    plain_call call;
    return !read_plain(call_of(1, fill), link_limits{}, call);
  };
  CHECK_FALSE(refused([](operations all) { all[0].initGet().setPath("/"); }));
  CHECK(refused([](operations all) { all[0].initGet(); }));
  CHECK(refused([](operations all) { all[0].setSync(); }));
  CHECK(refused([](operations all) { all[0].initChildren().setPath("/"); }));
  CHECK(refused([](operations all) { all[0].initSetData().setPath("/"); }));
  CHECK(refused([](operations all) {
    all[0].initGet().setPath("/");
    all[0].getGet().setWatch(true);
  }));
  CHECK(refused([](operations all) {
    all[0].initGet().setPath("/");
    all[0].getFreshness().setLinearizable();
  }));
}

TEST_CASE("native plain calls: damaged messages are read within their bounds") {
  const auto whole = call_of(3, fill_three);
  for (std::size_t size = 1; size < whole.size(); ++size) {
    auto part = kj::heapArray<capnp::word>(size);  // so that a checker of memory sees its end
    std::memcpy(part.begin(), whole.begin(), size * sizeof(capnp::word));
    plain_call call;
    CHECK_FALSE(read_plain(part, link_limits{}, call));
  }
  auto damaged = kj::heapArray<capnp::word>(whole.size());
  for (std::size_t bit = 0; bit < whole.size() * 64; ++bit) {
    std::memcpy(damaged.begin(), whole.begin(), whole.size() * sizeof(capnp::word));
    reinterpret_cast<unsigned char*>(damaged.begin())[bit / 8] ^=
        static_cast<unsigned char>(1U << bit % 8);
    plain_call call;
    const bool taken = read_plain(damaged, link_limits{}, call);
    // The first word is that of the framing, which is looked at before.
    if (taken && bit >= 64) CHECK(call.operations.size() == operations_in(damaged));
  }
}

TEST_CASE("native plain calls: answers are those of Cap'n Proto's builders, to the byte") {
  const auto asked = call_of(3, fill_three);
  for (const std::size_t size : {0, 1, 7, 8, 9, 128}) {
    auto done = three_done(size);
    if (size == 1) done.plain[0].data = blob{};
    std::string made(plain_answer_bytes(done), '\0');
    write_plain_answer(made.data(), 77, done);
    CHECK(made == bytes_of(answer_of(done, asked)));
  }
}
