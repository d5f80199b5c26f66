#include <troupe/client/znodes.hpp>

#include <algorithm>
#include <utility>

namespace troupe {
namespace {

create_op to_op(const znodes::create& request) {
  // For another kind, the server refuses a TTL of 0, and takes a negative one for none.
  const std::int64_t unwanted_ttl = request.ttl.count() != 0 ? 0 : create_op{}.ttl_ms;
  const auto ttl_ms = request.kind == node_kind::ttl ? request.ttl.count() : unwanted_ttl;
  return {request.path, blob{request.data}, request.acl, request.kind, request.sequential, ttl_ms};
}
set_data_op to_op(const znodes::set& request) {
  return {request.path, blob{request.data}, request.version.value_or(any_version)};
}
delete_op to_op(const znodes::delete_& request) {
  return {request.path, request.version.value_or(any_version)};
}
delete_tree_op to_op(const znodes::delete_tree& request) {
  return {request.path, request.max_znodes};
}
set_acl_op to_op(const znodes::set_acl& request) {
  return {request.path, request.acl, request.version.value_or(any_version)};
}
check_op to_op(const znodes::check& step) {
  return {step.path, step.version.value_or(any_version)};
}
guard_op to_op(const znodes::guard& step) { return {step.path, zxid{step.token}}; }

template <class Step>
script_step to_step(const Step& step) {
  return {to_op(step)};
}
script_step to_step(const znodes::create& step) {
  if (step.parents) return {create_with_parents_op{to_op(step), step.acl}};
  return {to_op(step)};
}

tree_call script_call(std::vector<script_step> steps) {
  return {write_op{script_op{std::move(steps)}}};
}

/// Returns the answer's error, or what `convert` makes of its only write result.
template <class Result, class Convert>
call_result<Result> from_write(const client::answer& answer, Convert convert) {
  if (!answer.ok()) return to_call_error(answer.why);
  if (answer.writes.size() != 1)
    return to_call_error(
        error_code::system_error,
        "the server's answer does not fit the request; this is a bug in Troupe, please report it");
  return convert(answer.writes.front());
}

}  // namespace

tree_call request_traits<znodes::create>::encode(const znodes::create& request) {
  if (request.parents) return script_call({to_step(request)});
  return {write_op{to_op(request)}};
}
call_result<znodes::create_result>
request_traits<znodes::create>::decode(const client::answer& answer) {
  return from_write<result_type>(
      answer, [](const write_result& write) { return result_type{write.path, write.stat}; });
}

tree_call request_traits<znodes::set>::encode(const znodes::set& request) {
  return {write_op{to_op(request)}};
}
call_result<znodes::set_result> request_traits<znodes::set>::decode(const client::answer& answer) {
  return from_write<result_type>(answer,
                                 [](const write_result& write) { return result_type{write.stat}; });
}

tree_call request_traits<znodes::delete_>::encode(const znodes::delete_& request) {
  return {write_op{to_op(request)}};
}
call_result<znodes::delete_result>
request_traits<znodes::delete_>::decode(const client::answer& answer) {
  if (!answer.ok()) return to_call_error(answer.why);
  return result_type{};
}

tree_call request_traits<znodes::delete_tree>::encode(const znodes::delete_tree& request) {
  return script_call({to_step(request)});
}
call_result<znodes::delete_tree_result>
request_traits<znodes::delete_tree>::decode(const client::answer& answer) {
  return from_write<result_type>(
      answer, [](const write_result& write) { return result_type{write.number}; });
}

tree_call request_traits<znodes::set_acl>::encode(const znodes::set_acl& request) {
  return {write_op{to_op(request)}};
}
call_result<znodes::set_acl_result>
request_traits<znodes::set_acl>::decode(const client::answer& answer) {
  return from_write<result_type>(answer,
                                 [](const write_result& write) { return result_type{write.stat}; });
}

tree_call request_traits<znodes::multi>::encode(const znodes::multi& request) {
  std::vector<script_step> steps;
  steps.reserve(request.steps.size());
  for (const auto& step : request.steps)
    steps.push_back(std::visit([](const auto& given) { return to_step(given); }, step));
  return script_call(std::move(steps));
}
call_result<znodes::multi_result>
request_traits<znodes::multi>::decode(const client::answer& answer) {
  if (!answer.ok()) return to_call_error(answer.why);
  return result_type{answer.writes, answer.zxid};
}

tree_call request_traits<znodes::get>::encode(const znodes::get& request) {
  return {read_op{get_data_op{request.path, request.watch}}, request.freshness};
}
call_result<znodes::get_result> request_traits<znodes::get>::decode(const client::answer& answer) {
  if (!answer.ok()) return to_call_error(answer.why);
  return result_type{std::string{answer.read.data.view()}, answer.read.stat};
}

tree_call request_traits<znodes::exists>::encode(const znodes::exists& request) {
  return {read_op{exists_op{request.path, request.watch}}, request.freshness};
}
call_result<znodes::exists_result>
request_traits<znodes::exists>::decode(const client::answer& answer) {
  if (answer.why.what == client::fault::no_node || answer.read.error == error_code::no_node)
    return result_type{};
  if (!answer.ok()) return to_call_error(answer.why);
  return result_type{answer.read.stat};
}

tree_call request_traits<znodes::children>::encode(const znodes::children& request) {
  return {read_op{get_children_op{request.path, request.watch}}, request.freshness};
}
call_result<znodes::children_result>
request_traits<znodes::children>::decode(const client::answer& answer) {
  if (!answer.ok()) return to_call_error(answer.why);
  result_type children{answer.read.names.to_vector(), answer.read.stat};
  std::ranges::sort(children.names);
  return children;
}

tree_call request_traits<znodes::get_acl>::encode(const znodes::get_acl& request) {
  return {read_op{get_acl_op{request.path}}, request.freshness};
}
call_result<znodes::get_acl_result>
request_traits<znodes::get_acl>::decode(const client::answer& answer) {
  if (!answer.ok()) return to_call_error(answer.why);
  return result_type{answer.read.acl, answer.read.stat};
}

tree_call request_traits<znodes::add_watch>::encode(const znodes::add_watch& request) {
  const auto mode = request.recursive ? watch_mode::persistent_recursive : watch_mode::persistent;
  return {read_op{add_watch_op{request.path, mode}}};
}
call_result<znodes::add_watch_result>
request_traits<znodes::add_watch>::decode(const client::answer& answer) {
  if (!answer.ok()) return to_call_error(answer.why);
  return result_type{};
}

tree_call request_traits<znodes::remove_watches>::encode(const znodes::remove_watches& request) {
  return {read_op{remove_watches_op{request.path}}};
}
call_result<znodes::remove_watches_result>
request_traits<znodes::remove_watches>::decode(const client::answer& answer) {
  if (!answer.ok()) return to_call_error(answer.why);
  return result_type{};
}

}  // namespace troupe
