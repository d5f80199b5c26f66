/// The result of `blocking_client::lock` (docs/use/cpp-client.md). The lock's request structs
/// implement it, so link `Troupe::recipes` or `Troupe::lock_structs`.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <troupe/client/request.hpp>

namespace troupe {

namespace client {
class blocking_transport;
}  // namespace client

/// An exclusive lock, which the destructor releases. It may outlive its client, whose end releases
/// the lock too.
class lock_handle {
public:
  lock_handle(lock_handle&&) noexcept = default;
  lock_handle& operator=(lock_handle&& other) noexcept;
  ~lock_handle();

  [[nodiscard]] const std::string& path() const noexcept { return path_; }
  /// The fencing token. It grows from holder to holder.
  [[nodiscard]] std::uint64_t token() const noexcept { return token_; }
  /// The holder's znodes, for `holding` of a nested `locks::acquire`.
  [[nodiscard]] const std::vector<std::string>& nodes() const noexcept { return nodes_; }

  /// Releases the lock now, and waits for the server. After a success, it does nothing.
  call_result<void> release();

private:
  friend class blocking_client;
  lock_handle() = default;

  std::weak_ptr<client::blocking_transport> session_;  ///< Empty once the lock is released.
  std::string mount_, path_;
  std::uint64_t token_ = 0;
  std::vector<std::string> nodes_;
};

}  // namespace troupe
