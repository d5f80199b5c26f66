/// Keeps a secret in the environment from the commands that this process starts.
#pragma once

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <string>

namespace troupe::cli {

/// Removes an environment variable for its own lifetime.
class hidden_variable {
public:
  explicit hidden_variable(const char* name) : name_(name) {
    char* const text = std::getenv(name);
    if (text == nullptr) return;
    value_ = text;
    ::unsetenv(name);
    // /proc/PID/environ shows the original bytes to every process of the same user.
    std::fill_n(text, value_->size(), '\0');
  }
  ~hidden_variable() {
    if (value_) ::setenv(name_, value_->c_str(), 1);
  }
  hidden_variable(const hidden_variable&) = delete;
  hidden_variable& operator=(const hidden_variable&) = delete;

private:
  const char* const name_;
  std::optional<std::string> value_;
};

}  // namespace troupe::cli
