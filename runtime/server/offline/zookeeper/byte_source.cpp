#include "runtime/server/offline/zookeeper/byte_source.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <memory>
#include <system_error>
#include <utility>

#include <snappy-c.h>
#define ZLIB_CONST
#include <zlib.h>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

namespace troupe::offline::zookeeper {
namespace {

constexpr std::size_t gzip_input_bytes = std::size_t{64} << 10U;
/// ZooKeeper writes blocks of 32 KiB.
constexpr std::size_t max_snappy_block = std::size_t{16} << 20U;
constexpr std::string_view snappy_magic{"\x82SNAPPY\0", 8};

std::size_t move_prefix(std::string_view& from, std::span<char> into) {
  const auto size = from.copy(into.data(), into.size());
  from.remove_prefix(size);
  return size;
}

class gzip_reader {
public:
  explicit gzip_reader(byte_source compressed) : input_(std::move(compressed)) {
    constexpr int gzip_only = 16 + MAX_WBITS;
    const int status = inflateInit2_(&stream_, gzip_only, ZLIB_VERSION, sizeof stream_);
    TROUPE_CHECK(status == Z_OK, "zlib initialises its decompressor");
  }
  gzip_reader(const gzip_reader&) = delete;
  gzip_reader& operator=(const gzip_reader&) = delete;
  ~gzip_reader() { inflateEnd(&stream_); }

  std::size_t read(std::span<char> into) {
    stream_.next_out = reinterpret_cast<Bytef*>(into.data());
    stream_.avail_out = static_cast<uInt>(into.size());
    while (!ended_ && stream_.avail_out == into.size()) {
      const auto bytes = input_.peek(gzip_input_bytes);
      stream_.next_in = reinterpret_cast<const Bytef*>(bytes.data());
      stream_.avail_in = static_cast<uInt>(bytes.size());
      const int status = inflate(&stream_, Z_NO_FLUSH);
      input_.take(bytes.size() - stream_.avail_in);
      ended_ = status == Z_STREAM_END;
      if (status != Z_OK && !ended_) {
        throw read_error{formatted("the gzip data {} at byte {} of the file",
                                   bytes.empty() ? "ends too early" : "is invalid",
                                   input_.offset())};
      }
    }
    return into.size() - stream_.avail_out;
  }

private:
  buffered_input input_;
  z_stream stream_{};
  bool ended_ = false;
};

/// A header with two version numbers, then blocks, each behind its length.
class snappy_reader {
public:
  explicit snappy_reader(byte_source compressed) : input_(std::move(compressed)) {}

  std::size_t read(std::span<char> into) {
    if (input_.offset() == 0) {
      if (input_.peek(snappy_magic.size()) != snappy_magic)
        throw read_error{"the file has no snappy-java header"};
      input_.take(snappy_magic.size() + 8);
    }
    while (unread_.empty() && !input_.at_end())
      read_block();
    return move_prefix(unread_, into);
  }

private:
  void read_block() {
    const auto start = input_.offset();
    const auto packed = input_.read(&zk::jute_reader::buffer).value_or("");
    std::size_t size = 0;
    bool valid = snappy_uncompressed_length(packed.data(), packed.size(), &size) == SNAPPY_OK &&
                 size <= max_snappy_block;
    if (valid) {
      block_.resize(size);
      valid = snappy_uncompress(packed.data(), packed.size(), block_.data(), &size) == SNAPPY_OK;
    }
    if (!valid)
      throw read_error{formatted("the snappy block at byte {} of the file is invalid", start)};
    unread_ = block_;
  }

  buffered_input input_;
  std::string block_;
  std::string_view unread_;  ///< The end of `block_`.
};

}  // namespace

byte_source file_source(const std::string& path) {
  const auto system_error = [] { return read_error{std::generic_category().message(errno)}; };
  auto* const opened = std::fopen(path.c_str(), "rbe");
  if (opened == nullptr) throw system_error();
  const std::shared_ptr<std::FILE> file{opened, std::fclose};
  return [file, system_error](std::span<char> into) {
    const auto size = std::fread(into.data(), 1, into.size(), file.get());
    if (std::ferror(file.get()) != 0) throw system_error();
    return size;
  };
}

byte_source memory_source(std::string_view bytes) {
  return [bytes](std::span<char> into) mutable { return move_prefix(bytes, into); };
}

byte_source gzip_source(byte_source compressed) {
  const auto reader = std::make_shared<gzip_reader>(std::move(compressed));
  return [reader](std::span<char> into) { return reader->read(into); };
}

byte_source snappy_source(byte_source compressed) {
  const auto reader = std::make_shared<snappy_reader>(std::move(compressed));
  return [reader](std::span<char> into) { return reader->read(into); };
}

}  // namespace troupe::offline::zookeeper
