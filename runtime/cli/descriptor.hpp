/// A file descriptor that is closed when it goes.
#pragma once

#include <unistd.h>

#include <cerrno>
#include <system_error>

namespace troupe::cli {

/// Gives back the result of the system call `what`.
/// @throws std::system_error if that is negative
inline int or_throw(int result, const char* what) {
  if (result < 0) throw std::system_error(errno, std::generic_category(), what);
  return result;
}

/// Owns `number`, which is negative if it could not be opened.
class descriptor {
public:
  explicit descriptor(int number) noexcept : number_(number) {}
  ~descriptor() { close(); }
  descriptor(const descriptor&) = delete;
  descriptor& operator=(const descriptor&) = delete;

  [[nodiscard]] int get() const noexcept { return number_; }
  void close() noexcept {
    if (number_ >= 0) ::close(number_);
    number_ = -1;
  }

private:
  int number_;
};

}  // namespace troupe::cli
