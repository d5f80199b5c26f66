/// Finds a keyed run in the history without a search.
///
/// The job's list `keys` has, for each name, the folders with such a run, in ascending order and
/// separated by blanks. While older folders remain to be indexed, triggers/<job>/keys has a cursor.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "decisions/nodes/book.hpp"

namespace scheduler {

class key_index {
public:
  key_index(book& with, const std::string& job)
      : with_(with), job_(job), path_(with.paths().trigger(job) + "/keys") {}

  /// Returns the run's folders, or nothing if the index is incomplete.
  std::optional<std::vector<std::string>> find(const std::string& run);

  /// Creates the index if it is missing. Call it before the history gets a folder.
  void open();
  /// These two ignore the runs of fire times, whose names give their days.
  void insert(const std::string& run, const std::string& folder);
  void erase(const std::string& run, const std::string& folder);

  /// Indexes one more folder that was written below level 7, if there is room. Returns false if
  /// there was nothing to do.
  bool catch_up();

private:
  std::vector<std::string> folders_of(const std::string& run);
  void store(const std::string& run, const std::vector<std::string>& folders);

  book& with_;
  const std::string job_, path_;
};

}  // namespace scheduler
