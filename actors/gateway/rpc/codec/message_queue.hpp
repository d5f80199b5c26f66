/// Messages out of a stream of bytes.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include <capnp/common.h>

namespace troupe::rpc::codec {

/// A message as it came, in Cap'n Proto's framing.
using message_words = kj::ArrayPtr<const capnp::word>;

/// Cuts what arrives into messages, where it arrived: only what is left over is copied, so that
/// most connections hold no buffer.
class message_queue {
public:
  explicit message_queue(std::size_t most_bytes) noexcept : most_bytes_(most_bytes) {}

  /// Adds bytes. They begin at a multiple of a word, and must stay where they are until
  /// `keep_rest`.
  void push(std::string_view bytes);
  /// Copies what was not taken, so that the pushed bytes may go.
  void keep_rest();
  /// Whether there is no whole message.
  [[nodiscard]] bool empty() const noexcept { return next_bytes_ == 0; }
  /// The next message. Valid until the next `push` or `keep_rest`.
  message_words pop();
  /// Why what comes next is no message, or too large a one. Empty if nothing is wrong.
  [[nodiscard]] const std::string& problem() const noexcept { return problem_; }
  /// Bytes that are held here.
  [[nodiscard]] std::size_t held() const noexcept { return kept_.capacity(); }

private:
  void find_next();
  [[gnu::cold]] void find_unusual();
  void copy_rest();

  const std::size_t most_bytes_;
  std::string kept_;            ///< owns the rest between reads
  std::string_view rest_;       ///< into `kept_`, or into the bytes pushed last
  std::size_t next_bytes_ = 0;  ///< of the next message; zero if it is not whole
  bool borrowed_ = false;       ///< `rest_` is in bytes that were pushed
  std::string problem_;
};

inline constexpr std::size_t word_bytes = sizeof(capnp::word);

}  // namespace troupe::rpc::codec
