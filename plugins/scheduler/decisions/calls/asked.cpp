#include "decisions/calls/asked.hpp"

#include <string>
#include <utility>

#include "codec/asked_codec.hpp"

namespace scheduler {

namespace {

std::string path_of(const layout& paths, const asked_call& call) {
  return paths.folder("asked") + "/" + troupe::to_string(call.session);
}

}  // namespace

std::optional<troupe::blob> answered_before(troupe::decision_tree& tree, const layout& paths,
                                            const asked_call& call) {
  if (call.request == 0) return std::nullopt;
  const auto facts = tree.node(path_of(paths, call));
  if (!facts) return std::nullopt;
  for (auto& one : decode_answers(facts->data.view()))
    if (one.request == call.request) return std::move(one.answer);
  return std::nullopt;
}

}  // namespace scheduler
