/// Log lines on a real pipe whose reader stalls.

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <memory>
#include <string>

#include <catch2/catch.hpp>

#include "runtime/observe/line_writer.hpp"

namespace troupe::observe {
namespace {

struct piped_writer {
  piped_writer() {
    REQUIRE(::pipe2(ends.data(), O_CLOEXEC) == 0);
    REQUIRE(::fcntl(ends[1], F_SETPIPE_SZ, 4096) > 0);
    writer = std::make_shared<line_writer>(ends[1], 100'000, [this](std::uint64_t lines) {
      writer->write("dropped " + std::to_string(lines) + "\n");
    });
  }
  ~piped_writer() {
    ::close(ends[0]);
    ::close(ends[1]);
  }
  piped_writer(const piped_writer&) = delete;
  piped_writer& operator=(const piped_writer&) = delete;

  /// Returns the lines.
  std::string write_lines(int count) const {
    std::string all;
    for (int i = 0; i < count; ++i) {
      const auto line = "line " + std::to_string(i) + "\n";
      writer->write(line);
      all += line;
    }
    return all;
  }
  std::string read_until(const std::string& end) const {
    std::string all;
    for (std::array<char, 4096> buffer{}; !all.ends_with(end);) {
      const auto size = ::read(ends[0], buffer.data(), buffer.size());
      REQUIRE(size > 0);
      all.append(buffer.data(), static_cast<std::size_t>(size));
    }
    REQUIRE(writer->wait_until_written(std::chrono::minutes{1}));
    return all;
  }

  std::array<int, 2> ends{};
  std::shared_ptr<line_writer> writer;
};

TEST_CASE_METHOD(piped_writer, "log lines: a reader that returns in time gets all in order") {
  const auto long_line = std::string(20'000, 'x') + "\n";
  writer->write(long_line);
  const auto lines = write_lines(5'000);
  CHECK_FALSE(writer->wait_until_written({}));
  CHECK((read_until("line 4999\n") == long_line + lines));
  CHECK(writer->dropped() == 0);
}

TEST_CASE_METHOD(piped_writer, "log lines: beyond the backlog they are dropped and counted") {
  constexpr int count = 100'000;
  const auto lines = write_lines(count);
  const auto dropped = writer->dropped();
  REQUIRE(dropped > 0);
  const auto first_dropped = "line " + std::to_string(count - dropped) + "\n";
  const auto report = "dropped " + std::to_string(dropped) + "\n";
  CHECK((read_until(report) == lines.substr(0, lines.find(first_dropped)) + report));
  writer->write("again\n");
  CHECK(read_until("\n") == "again\n");
}

}  // namespace
}  // namespace troupe::observe
