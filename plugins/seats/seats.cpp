/// The handlers. A pool is the znode MOUNT/POOL, and each of its holds is a child.
#include "seats.hpp"

#include <cstdint>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "schemas/seats.capnp.h"

namespace seats_recipe {

namespace {

namespace sdk = troupe::sdk;
using api::Seats;

constexpr std::size_t holds_per_page = 100;

/// A queue or job that gets a message for each expiry.
struct receiver {
  std::string mount;
  std::string target;
};

/// The znodes of one hold.
struct hold_nodes {
  sdk::znode pool;
  sdk::znode hold;
};

/// The key of a hold's timers is POOL/HOLD, so the pool's quota counts them.
hold_nodes nodes_of_timer(const sdk::txn& txn, const std::string& key) {
  const auto slash = key.find('/');
  const auto pool = txn.mount() / key.substr(0, slash);
  return {pool, pool / key.substr(slash + 1)};
}

sdk::record<api::StoredPool> read_pool(sdk::txn& txn, const sdk::znode& pool) {
  const auto stored = sdk::read_record<api::StoredPool>(txn, pool);
  if (!stored) txn.refuse(api::Problem::NO_POOL, "there is no " + pool.path() + "; open it first");
  return *stored;
}

sdk::record<api::StoredHold> read_hold(sdk::txn& txn, const sdk::znode& hold) {
  const auto stored = sdk::read_record<api::StoredHold>(txn, hold);
  if (!stored) txn.refuse(api::Problem::NO_HOLD, hold.path() + " has ended; hold the seats again");
  return *stored;
}

/// Stores a new hold with its timer, and returns its id.
std::string add_hold(sdk::txn& txn, const sdk::znode& pool, Seats::HoldParams::Reader params) {
  auto id = sdk::sortable_name(txn.id().value);
  const auto count = params.getCount();
  const auto taken = read_pool(txn, pool)->getTaken() + count;
  const auto expiry = txn.now() + troupe::milliseconds{params.getTtlMs()};
  sdk::write_record<api::StoredHold>(txn, pool / id, [&](auto stored) { stored.setCount(count); });
  sdk::update_record<api::StoredPool>(txn, pool, [&](auto stored) { stored.setTaken(taken); });
  txn.set_timer("expire", pool.name() + "/" + id, expiry);
  return id;
}

/// The change of the pool wakes the first waiting call.
void remove_hold(sdk::txn& txn, const sdk::znode& pool, const sdk::znode& hold) {
  const auto count = read_hold(txn, hold)->getCount();
  const auto taken = read_pool(txn, pool)->getTaken() - count;
  txn.remove(hold);
  sdk::update_record<api::StoredPool>(txn, pool, [&](auto stored) { stored.setTaken(taken); });
}

/// Whether `count` seats are free. Refuses a count that could never fit.
bool has_free_seats(sdk::txn& txn, const sdk::znode& pool, std::uint64_t count) {
  const auto stored = read_pool(txn, pool);
  if (count == 0) txn.refuse(troupe::error_code::bad_arguments, "count must be at least 1");
  txn.check_limit("capacity", count, stored->getCapacity(), pool);
  return stored->getTaken() + count <= stored->getCapacity();
}

// ---------------------------------------------------------------- methods

void open_pool(sdk::txn& txn, Seats::OpenParams::Reader params, Seats::OpenResults::Builder) {
  const auto pool = txn.mount() / params.getPool();
  txn.require(pool, troupe::permission_write);
  txn.require_room();
  const auto capacity = params.getCapacity();
  sdk::update_record<api::StoredPool>(txn, pool,
                                      [&](auto stored) { stored.setCapacity(capacity); });
}

void hold_seats(sdk::txn& txn, Seats::HoldParams::Reader params,
                Seats::HoldResults::Builder results) {
  const auto pool = txn.mount() / params.getPool();
  txn.require(pool, troupe::permission_write);
  txn.require_room();
  if (!has_free_seats(txn, pool, params.getCount()) || txn.has_earlier_waiter(pool)) {
    auto failure = results.initFailure();  // The caller gets it if its wait ends.
    failure.setCode(api::Problem::SOLD_OUT);
    failure.setMessage("the seats of " + pool.path() + " are taken or awaited; wait longer");
    return txn.wait_for(pool, sdk::wake::one);
  }
  results.setHold(add_hold(txn, pool, params));
}

void confirm_hold(sdk::txn& txn, Seats::ConfirmParams::Reader params,
                  Seats::ConfirmResults::Builder) {
  const auto pool = txn.mount() / params.getPool();
  txn.require(pool, troupe::permission_write);
  const auto hold = pool / params.getHold();
  if (read_hold(txn, hold)->getConfirmed()) return;
  sdk::update_record<api::StoredHold>(txn, hold, [](auto stored) { stored.setConfirmed(true); });
}

void release_hold(sdk::txn& txn, Seats::ReleaseParams::Reader params,
                  Seats::ReleaseResults::Builder) {
  const auto pool = txn.mount() / params.getPool();
  txn.require(pool, troupe::permission_write);
  remove_hold(txn, pool, pool / params.getHold());
}

void list_holds(sdk::txn& txn, Seats::ListParams::Reader params,
                Seats::ListResults::Builder results) {
  const auto pool = txn.mount() / params.getPool();
  txn.require(pool, troupe::permission_read);
  const auto page = txn.readable_page(pool, holds_per_page, sdk::view_of(params.getAfter()));
  const auto holds = sdk::read_valid_records<api::StoredHold>(txn, pool, page.names);
  auto listed = results.initHolds(static_cast<unsigned>(holds.size()));
  for (unsigned i = 0; i < listed.size(); ++i) {
    const auto& [name, stored] = holds[i];
    listed[i].setHold(name);
    listed[i].setCount(stored->getCount());
    listed[i].setConfirmed(stored->getConfirmed());
  }
  results.setNext(page.next);
}

// ---------------------------------------------------------------- timers

/// A second timer sends the messages, so that a full queue cannot keep the seats taken.
void expire_hold(sdk::txn& txn, const std::string& key) {
  const auto [pool, hold] = nodes_of_timer(txn, key);
  const auto stored = sdk::read_record<api::StoredHold>(txn, hold);
  if (!stored || (*stored)->getConfirmed()) return;
  remove_hold(txn, pool, hold);
  txn.set_timer("announce", key, txn.now());
  txn.log("hold_expired", {{"pool", pool.name()}, {"hold", hold.name()}});
}

/// The options name the targets, and no caller does, so the timer may send as the server.
void announce_expiry(sdk::txn& txn, const std::vector<receiver>& receivers,
                     const std::string& key) {
  const auto [pool, hold] = nodes_of_timer(txn, key);
  const auto id = hold.name();  // A job uses it as the key of the run.
  const auto json = nlohmann::json{{"pool", pool.name()}, {"hold", id}}.dump();
  for (const auto& [mount, target] : receivers)
    txn.send({.mount = mount, .target = target, .id = id, .data = json, .sender = sdk::as_server});
}

}  // namespace

void define(sdk::recipe& recipe) {
  recipe.support_quotas({});
  recipe.serve(&Seats::Client::openRequest, open_pool);
  recipe.serve(&Seats::Client::holdRequest, hold_seats);
  recipe.serve(&Seats::Client::confirmRequest, confirm_hold);
  recipe.serve(&Seats::Client::releaseRequest, release_hold);
  recipe.serve(&Seats::Client::listRequest, list_holds);

  const auto& options = recipe.options();
  const std::vector<receiver> receivers{
      {.mount = options.text("queues"), .target = options.text("queue")},
      {.mount = options.text("tasks"), .target = options.text("job")},
  };
  recipe.on_timer("expire", expire_hold);
  recipe.on_timer("announce", [receivers](sdk::txn& txn, const std::string& key) {
    announce_expiry(txn, receivers, key);
  });
}

}  // namespace seats_recipe
