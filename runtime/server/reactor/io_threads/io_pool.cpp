#include "runtime/server/reactor/io_threads/io_pool.hpp"

#include <sys/eventfd.h>

#include <algorithm>
#include <cerrno>
#include <optional>
#include <stdexcept>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/client/tls_stream.hpp>
#include <troupe/sdk/sockets.hpp>

#include "runtime/server/reactor/io_threads/io_thread.hpp"
#include "runtime/server/reactor/io_threads/offloaded_stream.hpp"

namespace troupe::reactor {
namespace {

/// KJ reports a lack of descriptors with a stack trace, so this function tries them first.
void require_descriptors(std::size_t started, std::size_t count) {
  // Two channels, KJ's event port, the epoll of the sockets and an io_uring.
  constexpr std::size_t per_thread = 7;
  std::vector<kj::AutoCloseFd> tried;
  while (tried.size() < per_thread) {
    const int descriptor = ::eventfd(0, EFD_CLOEXEC);
    if (descriptor < 0) {
      const auto reason = std::generic_category().message(errno);
      throw std::runtime_error(
          formatted("runtime.io_threads is {}, but only {} could start: {}. Each needs up to {} "
                    "file descriptors, and the limit is {}; raise it with LimitNOFILE or `ulimit "
                    "-n`, or lower runtime.io_threads",
                    count, started, reason, per_thread, sdk::file_limit()));
    }
    tried.emplace_back(descriptor);
  }
}

/// One I/O thread, as its reactor sees it.
class io_link {
public:
  io_link(std::size_t number, io_thread_settings settings, kj::UnixEventPort& loop,
          std::function<void(std::size_t)> on_served)
      : on_served_(std::move(on_served)),
        receiver_(loop, events_, [this](const auto& event) { handle(event); }),
        thread_(start_io_thread(number, settings, requests_, events_)) {}

  ~io_link() noexcept {
    stop();
    thread_.join();
  }

  /// Asks the thread to end. An actor that is destroyed late may still own a stream.
  void stop() {
    for (const auto& [id, stream] : std::exchange(context_.streams, {}))
      stream->close();
    context_.requests.send(0, io_request::stop{});
    context_.requests.flush();
  }

  [[nodiscard]] std::size_t connections() const noexcept { return context_.streams.size(); }

  std::unique_ptr<sdk::byte_stream> open(io_request::open opened, sdk::byte_stream_events& events) {
    return std::make_unique<offloaded_stream>(context_, std::move(opened), events);
  }

private:
  void handle(const io_receiver<io_event::any>::entry& event) {
    if (const auto* served = std::get_if<io_event::served>(&event.message))
      return on_served_(served->others);
    const auto found = context_.streams.find(event.connection);
    if (found != context_.streams.end()) found->second->handle(event.message, event.payload);
  }

  const std::function<void(std::size_t)> on_served_;
  io_channel<io_request::any> requests_;
  io_channel<io_event::any> events_;
  offloaded_stream::context context_{io_sender<io_request::any>{requests_}};
  io_receiver<io_event::any> receiver_;
  std::thread thread_;
};

class io_pool final : public sdk::direct_streams {
public:
  io_pool(std::vector<std::unique_ptr<io_link>> links, sdk::direct_streams& local)
      : links_(std::move(links)), local_(local) {}

  ~io_pool() override {
    // The threads send their last bytes at the same time.
    for (const auto& link : links_)
      link->stop();
  }

  std::unique_ptr<sdk::byte_stream> adopt(kj::Own<kj::AsyncIoStream>& connection,
                                          sdk::byte_stream_events& events) override {
    return local_.adopt(connection, events);
  }

  std::unique_ptr<sdk::byte_stream> offload(kj::Own<kj::AsyncIoStream>& connection,
                                            sdk::byte_stream_events& events) override {
    std::optional<tls::engine> session;
    if (auto* const secured = dynamic_cast<tls::stream*>(connection.get())) {
      auto parts = secured->release();
      connection = kj::mv(parts.connection);
      session = std::move(parts.session);
    }
    auto socket = detach(*connection);
    if (!socket) {
      if (session) connection = tls::wrap(kj::mv(connection), *std::move(session));
      return nullptr;
    }
    connection = nullptr;
    const auto& least_used = *std::ranges::min_element(links_, {}, &io_link::connections);
    return least_used->open({*std::move(socket), std::move(session)}, events);
  }

private:
  const std::vector<std::unique_ptr<io_link>> links_;
  sdk::direct_streams& local_;
};

}  // namespace

std::unique_ptr<sdk::direct_streams>
start_io_pool(std::size_t count, io_thread_settings settings, kj::UnixEventPort& loop,
              sdk::direct_streams& local, const std::function<void(std::size_t)>& on_served) {
  std::vector<std::unique_ptr<io_link>> links;
  while (links.size() < count) {
    require_descriptors(links.size(), count);
    links.push_back(std::make_unique<io_link>(links.size(), settings, loop, on_served));
  }
  return std::make_unique<io_pool>(std::move(links), local);
}

}  // namespace troupe::reactor
