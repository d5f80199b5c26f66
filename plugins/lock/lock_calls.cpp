// Calls that do not wait for a turn: each is one decision.
#include <algorithm>

#include <troupe/base/znode_path.hpp>
#include <troupe/client/fencing_token.hpp>

#include "codec/page.hpp"
#include "core/access.hpp"
#include "core/holding.hpp"
#include "core/listing.hpp"
#include "lock_actor.hpp"
#include "repeated_calls.hpp"

namespace locks {

using troupe::decision_tree;
using troupe::error_code;
using troupe::sdk::decided;
using troupe::sdk::recipe_call;

void lock_actor::serve_all() {
  const auto on = [this](method number, const char* called,
                         void (lock_actor::*how)(const recipe_call&)) {
    serve(locks_interface_id(), static_cast<std::uint16_t>(number), called,
          [this, how](const recipe_call& call) { (this->*how)(call); });
  };
  on(method::acquire, "acquire", &lock_actor::acquire);
  on(method::release, "release", &lock_actor::release);
  on(method::acquire_permits, "acquire_permits", &lock_actor::acquire_permits);
  on(method::release_permits, "release_permits", &lock_actor::release_permits);
  on(method::resize, "resize", &lock_actor::resize);
  on(method::transfer, "transfer", &lock_actor::transfer);
  on(method::revoke, "revoke", &lock_actor::revoke);
  on(method::proclaim, "proclaim", &lock_actor::proclaim);
  on(method::claims, "claims", &lock_actor::list_claims);
  on(method::observe, "observe", &lock_actor::observe);
  on(method::await_revoke, "await_revoke", &lock_actor::await_revoke);
  on(method::await_loss, "await_loss", &lock_actor::await_loss);
  on(method::sign_token, "sign_token", &lock_actor::sign_token);
  on(method::list, "list", &lock_actor::list_locks);
  serve_page([this](const recipe_call& call) { show(call); });
}

bool lock_actor::check_grant(std::uint64_t call, const std::string& path, std::int32_t wanted) {
  if (!require_grants(call, {{path, wanted}})) return false;
  return require_grants(call, {});
}

void lock_actor::on_released(std::uint64_t capability) {
  losses_.forget_lease(capability);
  tracker_.drop_lease(capability, releasing());
  carry_out();
}

void lock_actor::release(const recipe_call& call) {
  give_back(read_release(call), false, call.number);
}

void lock_actor::release_permits(const recipe_call& call) {
  give_back(read_release_permits(call), true, call.number);
}

void lock_actor::give_back(const release_ask& ask, bool permits, std::uint64_t call) {
  const auto rules = rules_;
  const auto of = permits ? method::release_permits : method::release;
  // A holder needs no grant to release. Any other answer tells something about the lock.
  const auto reply_with = [this, call, path = ask.path](bool released, troupe::blob results) {
    if (released || check_grant(call, path, troupe::grant_write)) answer(call, std::move(results));
  };
  const auto tell = [reply_with, of](const refusal& why) {
    reply_with(false, write_refused(of, why));
  };
  audit_as(call, ask.path);
  releasing_now_.emplace(ask.session, ask.path, ask.token);
  if (permits) {
    using outcome = answer_or_refusal<bool>;
    transact(
        "release_permits",
        [rules, ask](decision_tree& tree) { return locks::release_permits(tree, rules, ask); },
        [this, of, ask, call, tell, reply_with](const decided<outcome>& reply) {
          releasing_now_.erase({ask.session, ask.path, ask.token});
          if (reply.value == nullptr) return refuse(call, reply.error, reply.why);
          if (!reply.value->ok()) return tell(reply.value->error());
          reply_with(reply.value->value(), write_released(of, reply.value->value()));
        });
    return;
  }
  using outcome = answer_or_refusal<release_done>;
  tracker_.expect(ask.path);
  transact(
      "release", [rules, ask](decision_tree& tree) { return locks::release(tree, rules, ask); },
      [this, of, call, tell, reply_with, ask](const decided<outcome>& reply) {
        releasing_now_.erase({ask.session, ask.path, ask.token});
        if (reply.value != nullptr && reply.value->ok()) {
          const bool released = reply.value->value().now;
          reply_with(released, write_released(of, released));
          tracker_.learned(reply.value->value().after, reply.as_of);
          return carry_out();
        }
        if (reply.value != nullptr)
          tell(reply.value->error());
        else
          refuse(call, reply.error, reply.why);
        tracker_.not_learned(ask.path);
        carry_out();
      });
}

void lock_actor::transfer(const recipe_call& call) {
  const auto ask = read_transfer(call);
  if (ask.request == 0)
    throw troupe::sdk::bad_call("a transfer needs a request id: set call.requestId");
  audit_as(call.number, ask.from.path);
  using outcome = answer_or_refusal<transfer_done>;
  tracker_.expect(ask.from.path);
  transact(
      "transfer",
      [rules = rules_, ask, rights = call.who](decision_tree& tree) {
        if (is_below(rules, ask.from.path))
          demand(tree, ask.from.path, troupe::permission_create, rights);
        return locks::transfer(tree, rules, ask);
      },
      [this, ask, number = call.number](const decided<outcome>& reply) {
        if (reply.value != nullptr && reply.value->ok()) {
          const auto& what = reply.value->value();
          // The lease belongs to whoever has it now; this answer only tells of it.
          auto encoded = write_granted(method::transfer, {what.given}, tracker_.empty_lease());
          answer(number, std::move(encoded.bytes), std::move(encoded.capabilities));
          if (!what.replaced.empty()) tracker_.moved(what.replaced, what.given);
          tracker_.learned(what.after, reply.as_of);
          return carry_out();
        }
        if (reply.value != nullptr)
          answer(number, write_refused(method::transfer, reply.value->error()));
        else
          refuse(number, reply.error, reply.why);
        tracker_.not_learned(ask.from.path);
        carry_out();
      });
}

void lock_actor::resize(const recipe_call& call) {
  const auto ask = read_resize(call);
  if (!check_grant(call.number, ask.path, troupe::grant_admin)) return;
  using outcome = std::optional<refusal>;
  transact(
      "resize",
      unless_repeated(call, mount(), method::resize,
                      [rules = rules_, ask, rights = call.who](decision_tree& tree) {
                        return locks::resize(tree, rules, ask.path, ask.permits, rights);
                      }),
      [this, number = call.number](const decided<outcome>& reply) {
        if (reply.value == nullptr) return refuse(number, reply.error, reply.why);
        answer(number, *reply.value ? write_refused(method::resize, **reply.value)
                                    : write_done(method::resize));
      });
}

void lock_actor::proclaim(const recipe_call& call) {
  const auto ask = read_proclaim(call);
  if (!check_grant(call.number, ask.by.path, troupe::grant_write)) return;
  transact(
      "proclaim",
      unless_repeated(call, mount(), method::proclaim,
                      [rules = rules_, ask](decision_tree& tree) {
                        return error_of(locks::proclaim(tree, rules, ask.by, ask.value));
                      }),
      [this, number = call.number](const decided<std::optional<refusal>>& reply) {
        if (reply.value == nullptr) return refuse(number, reply.error, reply.why);
        answer(number, *reply.value ? write_refused(method::proclaim, **reply.value)
                                    : write_done(method::proclaim));
      });
}

void lock_actor::list_claims(const recipe_call& call) {
  const auto path = read_claims(call);
  audit_as(call.number, path);
  using outcome = answer_or_refusal<std::vector<listed_claim>>;
  transact(
      "claims",
      [rules = rules_, path, rights = call.who](decision_tree& tree) {
        return list_for(tree, rules, path, rights);
      },
      [this, number = call.number](const decided<outcome>& reply) {
        if (reply.value == nullptr) return refuse(number, reply.error, reply.why);
        answer(number, reply.value->ok() ? write_claims(reply.value->value())
                                         : write_refused(method::claims, reply.value->error()));
      });
}

void lock_actor::list_locks(const recipe_call& call) {
  auto request = read_list(call);
  if (request.path.empty()) request.path = rules_.path;
  const auto& path = request.path;
  if (const auto wrong = check_path(rules_, path); wrong && path != rules_.path)
    return answer(call.number, write_refused(method::list, *wrong));
  if (!request.after.empty() &&
      !(troupe::is_valid_path(request.after) && troupe::is_at_or_below(request.after, path)))
    return answer(call.number,
                  write_refused(method::list, {refusal_kind::bad_request,
                                               "`after` must be the `next` of the previous page"}));
  transact(
      "list",
      [rules = rules_, request, rights = call.who](decision_tree& tree) {
        return list_page(tree, rules, request.path, request.after, rights);
      },
      [this, path, number = call.number](const decided<lock_page>& reply) {
        if (reply.value == nullptr) return refuse(number, reply.error, reply.why);
        answer(number, write_locks(*reply.value, path));
      });
}

/// Not with the lock itself: the same lease has another text when the key has changed.
void lock_actor::sign_token(const recipe_call& call) {
  const auto ask = read_sign_token(call);
  if (!check_grant(call.number, ask.path, troupe::grant_write)) return;
  const auto refused = [this, number = call.number](refusal_kind kind, const char* why) {
    answer(number, write_refused(method::sign_token, {kind, why}));
  };
  if (token_key_.empty())
    return refused(refusal_kind::bad_request,
                   "the mount cannot sign tokens: set its option `token_key_file`");
  transact(
      "sign_token",
      [rules = rules_, ask](decision_tree& tree) {
        if (!is_below(rules, ask.path)) return false;
        const auto now = sole_holder(tree, rules, ask.path);
        return now && now->token == ask.token && now->session == ask.session;
      },
      [this, ask, refused, number = call.number](const decided<bool>& reply) {
        if (reply.value == nullptr) return refuse(number, reply.error, reply.why);
        if (!*reply.value)
          return refused(refusal_kind::not_held,
                         "only the sole holder of a lock can get a signed token: acquire the lock "
                         "exclusively, and pass its token");
        answer(number, write_signed_token(troupe::client::sign_token(
                           {ask.token.value, ask.session.value}, ask.path, token_key_)));
      });
}

/// For people: all locks at and below a path, which may be the mount.
void lock_actor::show(const recipe_call& call) {
  const std::string path{call.params.view()};
  if (const auto wrong = check_path(rules_, path); wrong && path != rules_.path)
    throw troupe::sdk::bad_call(wrong->why);
  transact(
      "page",
      [rules = rules_, path, caller = call.who](decision_tree& tree) {
        require_list(tree, path, caller);
        return look_around(tree, rules, path, page_accesses, caller);
      },
      [this, path, number = call.number](const decided<survey>& reply) {
        if (reply.value == nullptr) return refuse(number, reply.error, reply.why);
        answer(number, write_page(*reply.value, path));
      });
}

}  // namespace locks
