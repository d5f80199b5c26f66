#include <string>
#include <type_traits>
#include <variant>
#include <vector>

#include <troupe/base/text.hpp>

#include "runtime/program/cli/commands.hpp"
#include "runtime/program/cli/shell/multi_words.hpp"
#include "runtime/program/cli/shell/verbs.hpp"

namespace troupe::cli {
namespace {

/// Adds the step that each of the results is of: a choice is followed by what it chose.
void trace_steps(const std::vector<script_step>& steps, const std::vector<write_result>& results,
                 std::vector<const script_step*>& into) {
  for (const auto& one : steps) {
    if (into.size() == results.size()) return;
    const bool then = results[into.size()].number != 0;
    into.push_back(&one);
    if (const auto* const choice = std::get_if<choose_op>(&one.what))
      trace_steps(then ? choice->then : choice->otherwise, results, into);
  }
}

// ---------------------------------------------------------------------- done

template <class Op>
void show_step(printer& show, const Op& op, const write_result& result) {
  if constexpr (std::is_same_v<Op, create_op> || requires { op.node; })
    show.created(result.path);
  else
    show.done();
}
void show_step(printer& show, const add_op&, const write_result& result) {
  show.number("sum", result.number);
}
void show_step(printer& show, const delete_tree_op&, const write_result& result) {
  show.number("deleted", result.number);
}
void show_step(printer& show, const choose_op&, const write_result& result) {
  show.text("chosen", result.number != 0 ? "then" : "else");
}

// ------------------------------------------------------------------- refused

template <class Op>
int refuse_step(workplace& at, const Op& op, const write_result& result) {
  if constexpr (requires { op.node; })
    return refused(at, subject_of(op.node, result.error), result.error);
  else
    return refused(at, op.path, result.error);
}
int refuse_step(workplace& at, const create_op& op, const write_result& result) {
  return refused(at, subject_of(op, result.error), result.error);
}
int refuse_step(workplace& at, const choose_op&, const write_result& result) {
  const bool bad_path = result.error == error_code::bad_arguments;
  return refused(at, "if", result.error,
                 bad_path ? "the path of a condition is not valid; write one such as /app/mode"
                          : "");
}

// The server's limit for a whole multi has the same code as those of these two; the number that
// comes with it tells them apart.
int refuse_step(workplace& at, const delete_tree_op& op, const write_result& result) {
  if (result.error == error_code::limit_exceeded && result.number == op.most)
    return refused(
        at, op.path, result.error,
        formatted("the subtree has more znodes than --most {} allows; raise that limit", op.most));
  // It may be about a node below.
  return refused(at, result.path.empty() ? op.path : result.path, result.error);
}
int refuse_step(workplace& at, const add_op& op, const write_result& result) {
  std::int64_t sum = 0;
  if (result.error == error_code::limit_exceeded &&
      __builtin_add_overflow(result.number, op.amount, &sum))
    return refused(at, op.path, result.error,
                   "the sum does not fit into 64 bits; use an amount closer to 0");
  const bool no_number = result.error == error_code::bad_arguments;
  return refused(at, op.path, result.error,
                 no_number ? "the znode's data is not a 64-bit integer; set it to 0, for example"
                           : "");
}

int carry_out_together(workplace& at, const script_op& script) {
  const auto results = at.with.write(script);
  std::vector<const script_step*> steps;
  trace_steps(script.steps, results, steps);
  // Those before the one that failed are rolled back, so nothing is shown of them.
  for (std::size_t i = 0; i < steps.size(); ++i)
    if (results[i].error != error_code::ok)
      return std::visit([&](const auto& op) { return refuse_step(at, op, results[i]); },
                        steps[i]->what);
  for (std::size_t i = 0; i < steps.size(); ++i)
    std::visit([&](const auto& op) { show_step(at.show, op, results[i]); }, steps[i]->what);
  return exit_ok;
}

}  // namespace

void add_multi_verb(command_spec& app, const take_job& take) {
  auto& command =
      *app.add_subcommand("multi", "Apply several writes and checks in one transaction");
  command.example("multi check -v 3 /app/mode , set /app/mode on , delete /app/draft");
  command.keep_remaining();  // everything behind it is its own
  command.footer(multi_help());
  command.callback([take, &command] {
    take([script = read_multi(command.remaining())](workplace& at) {
      return carry_out_together(at, script);
    });
  });
}

}  // namespace troupe::cli
