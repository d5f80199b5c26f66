// Producers and consumers of one queue or topic, in one thread, each with one call in flight.
// `fill` puts messages in batches. `cycle` measures put, take and ack at the backlog that it finds.
// `drain` acknowledges the rest in batches, and fails if a message is missing. Each action prints
// one JSON object.
#include <sys/epoll.h>
#include <sys/socket.h>

#include <array>
#include <deque>
#include <iostream>

#include "../load/socket.hpp"
#include "cycle_meter.hpp"
#include "ledger.hpp"
#include "queue_client.hpp"

namespace bench {
namespace {

constexpr std::string_view usage =
    "usage: queue_bench PROTOCOL HOST:PORT LEDGER_FILE ACTION\n"
    "PROTOCOL: http | http-ids | http-topic | nats | nats-topic | redis | redis-topic | zookeeper\n"
    "ACTION: fill COUNT | cycle WARM_UP_SECONDS SECONDS [BATCH] | drain\n";
constexpr std::size_t batch_size = 500;
constexpr int timeout_s = 30;

std::unique_ptr<queue_client> make_client(const std::string& protocol, std::size_t number) {
  if (protocol == "http" || protocol == "http-ids") return make_http_client(protocol != "http");
  if (protocol == "http-topic") return make_http_topic_client();
  if (protocol == "nats" || protocol == "nats-topic")
    return make_nats_client(number, protocol != "nats");
  if (protocol == "redis" || protocol == "redis-topic")
    return make_redis_client("consumer-" + std::to_string(number), protocol != "redis");
  if (protocol == "zookeeper") return make_zookeeper_client();
  throw bench_error("there is no protocol " + protocol);
}

/// A client and its socket. The socket blocks, because a request is small enough for its buffer.
class connection {
public:
  enum class role { producer, taking, acking };

  connection(const std::string& protocol, const endpoint& server, std::size_t number)
      : client(make_client(protocol, number)), socket_(connect_blocking(server, timeout_s)) {
    client->open();
    finish_call();
  }

  [[nodiscard]] int fd() const noexcept { return socket_.get(); }

  void flush() {
    while (!client->out.unsent().empty()) {
      const auto bytes = client->out.unsent();
      const auto sent = ::send(fd(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (sent <= 0) throw bench_error("cannot send to the server");
      client->out.consume(static_cast<std::size_t>(sent));
    }
  }

  /// Reads once, and handles the complete replies.
  void receive() {
    static std::array<char, std::size_t{256} << 10U> buffer;
    const auto count = ::recv(fd(), buffer.data(), buffer.size(), 0);
    if (count <= 0) throw bench_error("the server has closed the connection or does not answer");
    input_.append(buffer.data(), static_cast<std::size_t>(count));
    std::string_view rest = input_;
    while (const auto size = client->receive(rest))
      rest.remove_prefix(size);
    input_.erase(0, input_.size() - rest.size());
    flush();
  }

  void finish_call() {
    flush();
    while (client->busy())
      receive();
  }

  std::unique_ptr<queue_client> client;
  role state = role::producer;

private:
  descriptor socket_;
  std::string input_;  ///< The received bytes of an incomplete reply.
};

void record_acks(queue_client& client, ledger& messages) {
  for (const auto& message : client.taken)
    messages.record_ack(message.data);
  client.taken.clear();
}

std::vector<std::string> next_batch(ledger& messages, std::size_t size) {
  std::vector<std::string> batch(size);
  for (auto& data : batch)
    data = messages.next_message();
  return batch;
}

void fill(connection link, ledger& messages, std::size_t count) {
  while (count > 0) {
    const auto batch = next_batch(messages, std::min(count, batch_size));
    link.client->put(batch);
    link.finish_call();
    count -= batch.size();
  }
  std::cout << "{\"backlog\": " << messages.backlog() << "}\n";
}

void drain(connection link, ledger& messages) {
  for (;;) {
    link.client->take(batch_size);
    link.finish_call();
    if (link.client->taken.empty()) break;
    link.client->ack();
    link.finish_call();
    record_acks(*link.client, messages);
  }
  messages.require_empty();
  std::cout << "{\"drained\": " << messages.cycles() << "}\n";
}

/// The event loop of the action `cycle`.
class cycle_load {
public:
  cycle_load(std::deque<connection>& links, ledger& messages, cycle_meter& meter, load_shape shape)
      : links_(links), messages_(messages), meter_(meter), shape_(shape),
        epoll_(::epoll_create1(EPOLL_CLOEXEC)) {}

  void run() {
    for (auto& link : links_) {
      epoll_event event{.events = EPOLLIN, .data = {.ptr = &link}};
      if (::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, link.fd(), &event) != 0)
        throw bench_error("cannot add a socket to epoll");
      if (idle_producers_.size() < producer_count)
        idle_producers_.push_back(&link);
      else
        idle_consumers_.push_back(&link);
    }
    for (start_calls(); calls_ > 0; start_calls())
      poll();
  }

private:
  void poll() {
    std::array<epoll_event, producer_count + consumer_count> events{};
    const int count =
        ::epoll_wait(epoll_.get(), events.data(), int{events.size()}, timeout_s * 1000);
    if (count <= 0) throw bench_error("the server does not answer");
    for (std::size_t i = 0; i < static_cast<std::size_t>(count); ++i) {
      auto& link = *static_cast<connection*>(events[i].data.ptr);
      const bool was_busy = link.client->busy();  // NATS also pings an idle connection.
      link.receive();
      if (was_busy && !link.client->busy()) on_call_complete(link);
    }
  }

  void on_call_complete(connection& link) {
    --calls_;
    if (link.state == connection::role::producer) return idle_producers_.push_back(&link);
    if (link.state == connection::role::taking) return start_ack(link);
    record_acks(*link.client, messages_);
    if (meter_.has_drained()) throw bench_error("verify: the consumers have outrun the producers");
    meter_.update();
    idle_consumers_.push_back(&link);
  }

  void start_calls() {
    for (; !idle_producers_.empty() && meter_.wants_put(); idle_producers_.pop_front()) {
      idle_producers_.front()->client->put(next_batch(messages_, shape_.put_batch));
      send(*idle_producers_.front(), connection::role::producer);
    }
    for (; !idle_consumers_.empty() && meter_.wants_take(); idle_consumers_.pop_front()) {
      idle_consumers_.front()->client->take(shape_.take_batch);
      send(*idle_consumers_.front(), connection::role::taking);
    }
  }

  void start_ack(connection& link) {
    if (link.client->taken.empty()) throw bench_error("verify: a take found the queue empty");
    link.client->ack();
    send(link, connection::role::acking);
  }

  void send(connection& link, connection::role state) {
    link.state = state;
    link.flush();
    ++calls_;
  }

  std::deque<connection>& links_;
  ledger& messages_;
  cycle_meter& meter_;
  load_shape shape_;
  descriptor epoll_;
  std::deque<connection*> idle_producers_, idle_consumers_;
  std::size_t calls_ = 0;  ///< The number of calls in flight.
};

/// A topic's group has one active consumer, which always reads whole pages.
load_shape shape_of(const std::string& protocol, std::size_t batch) {
  if (protocol.ends_with("-topic")) return {1, batch, batch_size};
  return {consumer_count, batch, batch};
}

/// Returns false if the arguments name no action.
bool run(const std::vector<std::string>& arguments) {
  if (arguments.size() < 4) return false;
  const auto &protocol = arguments[0], &action = arguments[3];
  const auto server = resolve(arguments[1]);
  ledger messages{arguments[2]};
  if (action == "fill" && arguments.size() == 5) {
    fill({protocol, server, 0}, messages, std::stoul(arguments[4]));
  } else if (action == "drain" && arguments.size() == 4) {
    drain({protocol, server, 0}, messages);
  } else if (action == "cycle" && (arguments.size() == 6 || arguments.size() == 7)) {
    const auto shape = shape_of(protocol, arguments.size() == 7 ? std::stoul(arguments[6]) : 1);
    std::deque<connection> links;
    while (links.size() < producer_count + shape.consumers)
      links.emplace_back(protocol, server, links.size());
    cycle_meter meter{messages, std::stod(arguments[4]), std::stod(arguments[5]), shape};
    cycle_load{links, messages, meter, shape}.run();
    meter.print();
  } else {
    return false;
  }
  messages.save();
  return true;
}

}  // namespace
}  // namespace bench

int main(int count, char** arguments) {
  try {
    if (bench::run({arguments + 1, arguments + count})) return 0;
    std::cerr << bench::usage;
    return 2;
  } catch (const std::exception& error) {
    std::cerr << "queue_bench: " << error.what() << '\n';
    return 1;
  }
}
