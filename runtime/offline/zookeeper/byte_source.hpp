/// Streams of bytes: a file, and the two kinds of compression of ZooKeeper's snapshots.
#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>

namespace troupe::offline::zookeeper {

/// Input that cannot be read or is invalid. The readers in this directory throw it.
struct read_error : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// Fills a prefix of a non-empty buffer and returns its length, which is 0 only at the end.
using byte_source = std::function<std::size_t(std::span<char>)>;

/// Opens the file read-only.
byte_source file_source(const std::string& path);
/// `bytes` must outlive the source.
byte_source memory_source(std::string_view bytes);
byte_source gzip_source(byte_source compressed);
/// Reads the stream format of snappy-java, which is not Snappy's own framing format.
byte_source snappy_source(byte_source compressed);

}  // namespace troupe::offline::zookeeper
