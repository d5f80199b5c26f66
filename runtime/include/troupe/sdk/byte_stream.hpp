/// A connection without promises: for components that serve many connections and feel each one.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include <kj/async-io.h>

#include <troupe/sdk/ports.hpp>

namespace troupe::sdk {

/// Whom a stream tells that trying again is worth it. Called from the event loop, never from inside
/// a call to the stream. A stream must not be destroyed from inside these calls.
class byte_stream_events {
public:
  /// Bytes, the end or an error can be read.
  virtual void readable() = 0;
  /// A write that had to wait can go on.
  virtual void writable() = 0;

protected:
  ~byte_stream_events() = default;
};

/// One end of a connection. Calls do what can be done at once and never block; what cannot be done
/// now is announced to the stream's `byte_stream_events`. Use and destroy it on its reactor's
/// thread.
class byte_stream {
public:
  virtual ~byte_stream() = default;

  enum class status {
    done,    ///< `bytes` were read or written, at least one
    wait,    ///< nothing for now
    end,     ///< read only: the peer sends nothing more
    broken,  ///< the connection is lost; `error` says why
  };
  struct outcome {
    status what = status::wait;
    std::size_t bytes = 0;
  };

  /// Whether a read is worth a try. False after a read that took all there was, until `readable`.
  [[nodiscard]] virtual bool may_read() const noexcept = 0;
  virtual outcome read(std::span<char> to) = 0;
  /// Writes some of `bytes`. After `wait`, the next call must begin with the same bytes.
  virtual outcome write(std::string_view bytes) = 0;
  /// If the last `wait` only means that an I/O thread is trying the write, blocks until it has
  /// tried, and returns true. The caller then writes again, and gets no `writable` for that `wait`.
  /// It never waits for the peer. Use it before a peer is judged by its unsent bytes.
  virtual bool finish_write() { return false; }
  /// The own side has written everything. False if the peer is gone already.
  virtual bool end_output() = 0;
  [[nodiscard]] virtual std::string error() const = 0;

  /// Returns the size, at least 1, of the message that starts `output`. It may exceed the output.
  using message_size = std::size_t (*)(std::string_view output);
  /// With I/O threads, a `message_size` may see no more than so many bytes of a message.
  static constexpr std::size_t max_header_bytes = 16;
  /// Under TLS, no record will hold bytes of two messages. Call it before the first write.
  virtual void separate_messages(message_size) {}
};

/// A write that may leave together with others.
struct joint_write {
  byte_stream* to = nullptr;
  std::string_view bytes;
  byte_stream::outcome outcome;  ///< what `write` would have returned
};

/// Makes streams out of connections of the operating system. A port of the reactor.
class direct_streams {
public:
  virtual ~direct_streams() = default;
  /// See the function below.
  virtual void write_all(std::span<joint_write> what) {
    for (auto& one : what)
      one.outcome = one.to->write(one.bytes);
  }
  /// Null if the connection is none of the operating system's; then it is left as it was.
  virtual std::unique_ptr<byte_stream> adopt(kj::Own<kj::AsyncIoStream>& connection,
                                             byte_stream_events& events) = 0;
  /// Like `adopt`, but moves the connection and its TLS to an I/O thread. Null without one.
  virtual std::unique_ptr<byte_stream> offload(kj::Own<kj::AsyncIoStream>& /*connection*/,
                                               byte_stream_events& /*events*/) {
    return nullptr;
  }
};

/// A stream over any connection: a direct one where the reactor can make one, else, as in the
/// simulator, one that keeps a promise and a buffer for each direction. `events` outlives it.
std::unique_ptr<byte_stream> make_byte_stream(const ports& ports,
                                              kj::Own<kj::AsyncIoStream> connection,
                                              byte_stream_events& events);

/// Like `make_byte_stream`, for a client's connection. With `runtime.io_threads`, another thread
/// makes its system calls and runs its TLS. Calls and events stay on the reactor's thread.
std::unique_ptr<byte_stream> make_client_stream(const ports& ports,
                                                kj::Own<kj::AsyncIoStream> connection,
                                                byte_stream_events& events);

/// Writes to many streams, each at most once. Much cheaper than one by one where the kernel takes
/// several writes in one call.
void write_all(const ports& ports, std::span<joint_write> what);

}  // namespace troupe::sdk
