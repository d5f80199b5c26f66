// Implements `blocking_client::lock` with the lock's request structs.
#include <troupe/client/lock_handle.hpp>

#include <tuple>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/client/blocking_client.hpp>
#include <troupe/client/codec/struct_codec.hpp>
#include <troupe/recipes/lock.hpp>

namespace troupe {
namespace {

/// Whether the server may have granted a request that has failed with `error`.
bool may_be_granted(const call_error& error) {
  using client::fault;
  return error.is(fault::cancelled) || error.is(fault::no_answer) ||
         error.is(fault::connection_lost);
}

/// Releases the lock if `request` has got it. Its owner gets the same token again.
void release_if_granted(client::blocking_transport& through, locks::acquire request) {
  request.wait = milliseconds{0};
  const auto granted = through.call(request);
  if (!granted) return;
  const auto& held = granted->locks.at(0);
  std::ignore =
      through.call(locks::release{.path = held.path, .token = held.token, .mount = request.mount});
}

/// The general messages of an ended wait name no lock.
call_error with_lock_named(call_error error, const std::string& path) {
  if (error.is(locks::refusal_kind::timed_out))
    error.message =
        formatted("the wait for the lock {} has timed out; retry, or wait longer", path);
  else if (error.is(client::fault::cancelled))
    error.message = formatted("the wait for the lock {} was stopped", path);
  return error;
}

}  // namespace

call_result<lock_handle> blocking_client::lock(std::string_view name, milliseconds wait,
                                               std::stop_token stop) {
  const client::call_limit limit{.stop = std::move(stop)};
  const auto mount = transport_->mount_of(request_traits<locks::acquire>::method, limit);
  if (!mount) return mount.error();
  const auto path = name.starts_with('/') ? std::string{name} : formatted("{}/{}", *mount, name);
  const locks::acquire request{.locks = {locks::wanted_lock{.path = path}},
                               .owner = client::codec::structs::unique_name(),
                               .wait = wait,
                               .mount = *mount};
  const auto granted = transport_->call(request, limit);
  if (!granted) {
    if (may_be_granted(granted.error())) release_if_granted(*transport_, request);
    return with_lock_named(granted.error(), path);
  }
  const auto& held = granted->locks.at(0);
  lock_handle holder;
  holder.session_ = transport_;
  holder.mount_ = *mount;
  holder.path_ = held.path;
  holder.token_ = held.token;
  holder.nodes_ = held.nodes;
  return call_result<lock_handle>{std::move(holder)};
}

lock_handle& lock_handle::operator=(lock_handle&& other) noexcept {
  if (this == &other) return *this;
  const lock_handle replaced{std::move(*this)};
  session_ = std::move(other.session_);
  mount_ = std::move(other.mount_);
  path_ = std::move(other.path_);
  token_ = other.token_;
  nodes_ = std::move(other.nodes_);
  return *this;
}

lock_handle::~lock_handle() {
  const auto through = session_.lock();
  if (!through) return;
  // A listener may drop the handle of a lost session, and a call would throw on its thread.
  // The session of a forked child counts as closed, and the lock stays the parent's.
  const auto state = through->state();
  if (state != client::session_state::lost && state != client::session_state::closed)
    std::ignore = release();
}

call_result<void> lock_handle::release() {
  const auto through = session_.lock();
  if (!through) return {};
  const auto released =
      through->call(locks::release{.path = path_, .token = token_, .mount = mount_});
  if (!released) return released.error();
  session_.reset();
  return {};
}

}  // namespace troupe
