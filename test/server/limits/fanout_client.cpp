// Many native connections that each receive one payload and print its size and checksum.
//
// usage: fanout_client SERVER COUNT stream PATH
//        fanout_client SERVER COUNT read TOPIC
#include <iostream>
#include <list>
#include <string>
#include <vector>

#include <kj/async-io.h>
#include <schemas/topic.capnp.h>
#include <zlib.h>

#include <troupe/client/recipe.hpp>
#include <troupe/client/stream.hpp>

namespace client = troupe::client;

namespace {

void print_payload(const void* data, std::size_t size) {
  std::cout << size << ':' << crc32_z(0, static_cast<const Bytef*>(data), size) << '\n';
}

kj::Promise<void> receive_change(client::session& session, const std::string& path) {
  auto done = kj::newPromiseAndFulfiller<void>();
  const auto on_changes = [&fulfiller = *done.fulfiller](client::change_batch&& batch) {
    for (const auto& change : batch.changes) {
      print_payload(change.data.view().data(), change.data.size());
      fulfiller.fulfill();
    }
    return kj::Promise<void>{kj::READY_NOW};
  };
  const client::stream_wish request{path, client::stream_wish::beginning::after, session.seen()};
  auto stream = kj::heap<client::stream>(session, request, client::stream_receiver{on_changes});
  return done.promise.attach(kj::mv(stream), kj::mv(done.fulfiller));
}

kj::Promise<void> receive_message(client::session& session, const std::string& topic) {
  auto topics = client::recipe<troupe::api::topics::Topics>(session, "/troupe/topics");
  auto request = topics.readRequest();
  request.initCall().setTimeoutMs(60'000);
  request.setTopic(topic);
  auto done = request.send().then([](auto&& response) {
    for (const auto message : response.getPage().getMessages())
      print_payload(message.getData().begin(), message.getData().size());
  });
  return done.attach(kj::mv(topics));
}

}  // namespace

int main(int count, char** words) {
  const std::vector<std::string> arguments(words + 1, words + count);
  auto io = kj::setupAsyncIo();
  const client::environment environment{io.provider->getNetwork(), io.provider->getTimer()};
  std::list<client::session> sessions;
  while (sessions.size() < std::stoul(arguments.at(1)))
    sessions.emplace_back(environment, client::settings{.servers = {arguments.at(0)},
                                                        .session_timeout = std::chrono::seconds{40},
                                                        .accepts_shorter_timeout = true});
  const auto receive = arguments.at(2) == "stream" ? receive_change : receive_message;
  auto received = kj::heapArrayBuilder<kj::Promise<void>>(sessions.size());
  for (auto& session : sessions) {
    session.when_connected().wait(io.waitScope);
    received.add(receive(session, arguments.at(3)).eagerlyEvaluate(nullptr));
  }
  kj::joinPromises(received.finish()).wait(io.waitScope);
}
