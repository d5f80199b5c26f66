/// Where there are more classes or workers than one batch looks at, they have their turns.
#pragma once

#include <cstddef>
#include <string>

#include "decisions/workers/assigning.hpp"

namespace scheduler {

/// Says where the next batch begins, and whether one is needed: until each class has met each
/// worker in vain.
class batch_turns {
public:
  /// Something has changed: what did not fit before may fit now.
  void begin_anew() noexcept;
  void count(const batch_reply& batch);

  [[nodiscard]] bool is_due() const noexcept { return due_; }
  [[nodiscard]] const std::string& after_class() const noexcept { return after_class_; }
  [[nodiscard]] const std::string& after_worker() const noexcept { return after_worker_; }

private:
  std::string after_class_, after_worker_;
  std::size_t stayed_ = 0;  ///< batches that began after this class
  std::size_t vain_ = 0;    ///< batches in a row that found nothing
  bool due_ = false;
};

}  // namespace scheduler
