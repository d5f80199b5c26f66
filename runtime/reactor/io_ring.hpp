/// Many transfers of sockets in one system call.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>

struct io_uring;

namespace troupe::reactor {

/// Linux's io_uring, used only for what is done when the call returns: nothing stays under way.
/// Where a server has many small messages for many clients, entering the kernel for each of them
/// costs as much as what it does there. Use it on the thread that made it.
class io_ring {
public:
  /// Null where the kernel is too old for it, or forbids it, as in most containers.
  static std::unique_ptr<io_ring> make();
  ~io_ring();
  io_ring(const io_ring&) = delete;
  io_ring& operator=(const io_ring&) = delete;

  struct transfer {
    int socket = -1;
    void* bytes = nullptr;
    std::size_t size = 0;
    /// As of recv(2) and send(2), but -errno where those return -1.
    long result = 0;
  };
  /// Each as a recv(2), or a send(2), that does not wait and raises no signal.
  void receive(std::span<transfer> all) { run(all, false); }
  void send(std::span<transfer> all) { run(all, true); }

  /// As pwritev2(2) with RWF_DSYNC, and -errno for -1; but as long as `polls` says so, this thread
  /// looks again and again instead of sleeping. Nothing if the kernel did not take it.
  std::optional<long> write_and_sync(int file, std::uint64_t offset,
                                     std::span<const std::byte> bytes,
                                     const std::function<bool()>& polls);

private:
  explicit io_ring(std::unique_ptr<::io_uring> ring) noexcept;
  void run(std::span<transfer> all, bool out);
  void run_together(std::span<transfer> some, bool out);

  std::unique_ptr<::io_uring> ring_;
  bool works_ = true;
};

}  // namespace troupe::reactor
