/// Captures the log of simulated servers.
#pragma once

#include <unistd.h>

#include <cstdio>
#include <functional>
#include <string>

#include <catch2/catch.hpp>

#include <troupe/sdk/log.hpp>

namespace troupe::test {

/// Returns what `action` writes to standard error. Afterwards the log is off.
inline std::string logged(const std::function<void()>& action,
                          sdk::log::level lowest = sdk::log::level::warning) {
  std::FILE* const file = std::tmpfile();
  REQUIRE(file != nullptr);
  sdk::log::flush();
  const int original = dup(STDERR_FILENO);
  (void)dup2(fileno(file), STDERR_FILENO);
  sdk::log::set_level(lowest);
  action();
  sdk::log::flush();
  sdk::log::set_level(sdk::log::level::none);
  (void)dup2(original, STDERR_FILENO);
  close(original);
  REQUIRE(std::fseek(file, 0, SEEK_SET) == 0);
  std::string text;
  for (int byte = std::fgetc(file); byte != EOF; byte = std::fgetc(file))
    text += static_cast<char>(byte);
  std::fclose(file);
  return text;
}

}  // namespace troupe::test
