/// A decision that the tree may send back, to be submitted again later.
#pragma once

#include <memory>

#include <troupe/base/decision.hpp>

namespace troupe {

/// Expires when the tree has built an index, or has dropped it. Any thread may test that.
using index_wait = std::weak_ptr<const void>;

/// If such a decision pages through a large parent that has no index yet, the tree takes its run
/// back, and builds the index in slices. For any other decision, it builds the index at once.
class postponable_decision : public decision {
public:
  /// The run has changed nothing, and its outcome is `ok` without a reply. The submitter must not
  /// pass that on, but submit the decision again when `wait` has expired.
  virtual void postponed(index_wait wait) const = 0;
};

}  // namespace troupe
