#include "decisions/calls/asked.hpp"

#include <algorithm>

#include "codec/asked_codec.hpp"
#include "decisions/nodes/table.hpp"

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

void remember_answer(troupe::decision_tree& tree, const layout& paths, const asked_call& call,
                     const troupe::blob& answer) {
  if (call.request == 0 || (call.session && !tree.is_open(call.session))) return;
  const auto path = path_of(paths, call);
  const auto facts = tree.node(path);
  auto all = facts ? decode_answers(facts->data.view()) : std::vector<kept_answer>{};
  all.push_back({call.request, answer});
  if (all.size() > most_answers_kept) all.erase(all.begin());
  const auto bytes = encode(all);
  if (facts) return must(tree.set_data(path, bytes, troupe::any_version), "write", path);
  troupe::create_op op;
  op.path = path;
  op.data = bytes;
  op.kind = call.session ? troupe::node_kind::ephemeral : troupe::node_kind::persistent;
  must(tree.create(std::move(op), call.session).error, "create", path);
}

}  // namespace scheduler
