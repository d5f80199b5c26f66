/// A shared library that a server loads on first use, so that it also starts without it.
#pragma once

#include <dlfcn.h>

#include <initializer_list>

#include <troupe/base/check.hpp>

namespace troupe::zk {

class optional_library {
public:
  /// Loads the first of `files` that is installed.
  explicit optional_library(std::initializer_list<const char*> files) {
    for (const char* file : files) {
      handle_ = dlopen(file, RTLD_NOW | RTLD_LOCAL);
      if (handle_ != nullptr) break;
    }
  }

  [[nodiscard]] bool is_installed() const { return handle_ != nullptr; }

  /// Finds a function of the library, or of one that it depends on.
  template <class Function>
  [[nodiscard]] Function* function(const char* name) const {
    void* const address = dlsym(handle_, name);
    TROUPE_CHECK(address != nullptr, "a library must offer the functions of its headers");
    return reinterpret_cast<Function*>(address);
  }

private:
  void* handle_ = nullptr;  ///< Stays open until the process ends.
};

}  // namespace troupe::zk
