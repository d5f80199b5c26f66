#include "actors/broadcast/core/request_size.hpp"

#include <variant>

namespace troupe::broadcast {
namespace {

/// Of each thing besides its texts.
constexpr std::size_t around = 32;

std::size_t bytes_in(const identity& one) { return around + one.scheme.size() + one.id.size(); }
std::size_t bytes_in(const std::string& path) { return around + path.size(); }
std::size_t bytes_in(const acl_entry& one) { return bytes_in(one.who); }
template <class... Ops>
std::size_t bytes_in(const std::variant<Ops...>& one);
std::size_t bytes_in(const script_step& one);
template <class Op>
std::size_t bytes_in(const Op& op);

template <class T>
std::size_t bytes_in(const std::vector<T>& all) {
  std::size_t bytes = 0;
  for (const auto& one : all)
    bytes += bytes_in(one);
  return bytes;
}

template <class... Ops>
std::size_t bytes_in(const std::variant<Ops...>& one) {
  return std::visit([](const auto& op) { return bytes_in(op); }, one);
}

std::size_t bytes_in(const script_step& one) { return bytes_in(one.what); }

/// An operation, by the members that it has.
template <class Op>
std::size_t bytes_in(const Op& op) {
  std::size_t bytes = around;
  if constexpr (requires { op.path; }) bytes += op.path.size();
  if constexpr (requires { op.data; }) bytes += op.data.size();
  if constexpr (requires { op.acl; }) bytes += bytes_in(op.acl);
  if constexpr (requires { op.node; }) bytes += bytes_in(op.node);
  if constexpr (requires { op.ancestors; }) bytes += bytes_in(op.ancestors);
  if constexpr (requires { op.items; }) bytes += bytes_in(op.items);
  if constexpr (requires { op.steps; }) bytes += bytes_in(op.steps);
  if constexpr (requires { op.untracked; }) bytes += bytes_in(op.untracked);
  if constexpr (requires { op.subjects; })
    bytes += bytes_in(op.subjects) + op.user.size() + op.role.size() + op.token.size();
  if constexpr (requires { op.when; })
    bytes += bytes_in(op.when) + bytes_in(op.then) + bytes_in(op.otherwise);
  return bytes;
}

}  // namespace

std::size_t bytes_of(const write_request& request) {
  return around + (request.who ? bytes_in(*request.who) : 0) + bytes_in(request.op);
}

}  // namespace troupe::broadcast
