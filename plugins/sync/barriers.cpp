#include <chrono>

#include <troupe/base/text.hpp>
#include <troupe/sdk/foreign_znodes.hpp>
#include <troupe/sdk/idle_objects.hpp>

#include "core/counter_value.hpp"
#include "double_barrier.hpp"
#include "methods.hpp"

namespace synchronization {
namespace {

// ---------------------------------------------------------------- barriers

void set_barrier(sdk::txn& txn, const settings& options, Sync::SetBarrierParams::Reader params,
                 Sync::SetBarrierResults::Builder results) {
  const auto parent = txn.mount() / barriers_znode;
  const auto node = parent / params.getName();
  txn.require_at_parent(node, troupe::permission_create);
  if (txn.find(node)) return txn.keep_results();
  require_room_in(txn, options, parent);
  txn.ensure(node);
  results.setCreated(true);
}

void remove_barrier(sdk::txn& txn, const settings& options,
                    Sync::RemoveBarrierParams::Reader params,
                    Sync::RemoveBarrierResults::Builder results) {
  const auto node = txn.mount() / barriers_znode / params.getName();
  require_delete(txn, node);
  txn.keep_results();
  results.setRemoved(sdk::remove_leaf(txn, node));
  if (results.getRemoved()) txn.count(options.barrier_removed);
}

void wait_barrier(sdk::txn& txn, Sync::WaitBarrierParams::Reader params,
                  Sync::WaitBarrierResults::Builder results) {
  const auto node = txn.mount() / barriers_znode / params.getName();
  txn.require(node, troupe::permission_read);
  const auto found = txn.find(node);
  if (!found || (params.getInstance() != 0 && params.getInstance() != found->stat.czxid.value))
    return results.setOpen(true);
  results.setInstance(found->stat.czxid.value);
  txn.wait_for(node);
}

void list_barriers(sdk::txn& txn, Sync::ListBarriersParams::Reader params,
                   Sync::ListBarriersResults::Builder results) {
  const auto names = list_names(txn, barriers_znode, params, results);
  auto barriers = results.initBarriers(static_cast<unsigned>(names.size()));
  for (unsigned i = 0; i < barriers.size(); ++i) {
    barriers[i].setName(names[i]);
    barriers[i].setSinceMs(txn.find(txn.mount() / barriers_znode / names[i]).value().stat.ctime_ms);
  }
}

// ---------------------------------------------------------------- double barriers

double_barrier open_double_barrier(sdk::txn& txn, const settings& options, capnp::Text::Reader name,
                                   troupe::permission wanted) {
  const auto root = txn.mount() / double_barriers_znode / name;
  txn.require(root, troupe::permission_read);
  txn.require(root, wanted);
  double_barrier barrier{txn, options, root};
  barrier.require_valid();
  return barrier;
}

void enter(sdk::txn& txn, const settings& options, Sync::EnterParams::Reader params,
           Sync::EnterResults::Builder results) {
  auto barrier = open_double_barrier(txn, options, params.getName(), troupe::permission_create);
  if (params.getParties() == 0)
    sdk::txn::refuse(error_code::bad_arguments, "parties must be at least 1");
  sdk::txn::check_limit("max_parties", params.getParties(), options.max_parties, barrier.root());
  // An earlier attempt may have registered the member, and a delayed one must not do so again.
  txn.keep_results();
  results.setEntered(barrier.enter(view_of(params.getMember()), params.getParties()));
  if (results.getEntered()) results.setGeneration(barrier.generation());
}

void leave(sdk::txn& txn, const settings& options, Sync::LeaveParams::Reader params,
           Sync::LeaveResults::Builder results) {
  auto barrier = open_double_barrier(txn, options, params.getName(), troupe::permission_create);
  const auto broken = barrier.leave(view_of(params.getMember()), params.getGeneration());
  results.setLeft(broken.has_value());
  results.setBroken(broken.value_or(false));
}

void withdraw(sdk::txn& txn, const settings& options, Sync::WithdrawParams::Reader params,
              Sync::WithdrawResults::Builder /*results*/) {
  open_double_barrier(txn, options, params.getName(), troupe::permission_create)
      .withdraw(view_of(params.getMember()));
  txn.keep_results();
}

void get_double_barrier(sdk::txn& txn, const settings& options,
                        Sync::GetDoubleBarrierParams::Reader params,
                        Sync::GetDoubleBarrierResults::Builder results) {
  auto barrier = open_double_barrier(txn, options, params.getName(), troupe::permission_read);
  results.setGeneration(barrier.generation());
  results.setParties(barrier.parties());
  results.setMembers(static_cast<std::uint32_t>(barrier.member_count()));
  results.setRunning(barrier.is_running());
  results.setBroken(barrier.is_broken());
}

void delete_double_barrier(sdk::txn& txn, const settings& options,
                           Sync::DeleteDoubleBarrierParams::Reader params,
                           Sync::DeleteDoubleBarrierResults::Builder /*results*/) {
  const auto root = txn.mount() / double_barriers_znode / params.getName();
  require_delete(txn, root);
  double_barrier{txn, options, root}.erase();
  if (!txn.find(root)) sdk::forget_expired(txn, root);
}

void list_double_barriers(sdk::txn& txn, const settings& options,
                          Sync::ListDoubleBarriersParams::Reader params,
                          Sync::ListDoubleBarriersResults::Builder results) {
  const auto names = list_names(txn, double_barriers_znode, params, results);
  describe_each(names, results.initBarriers(static_cast<unsigned>(names.size())),
                [&](const std::string& name, api::DoubleBarrierStatus::Builder entry) {
                  double_barrier barrier{txn, options, txn.mount() / double_barriers_znode / name};
                  barrier.require_valid();
                  entry.setGeneration(barrier.generation());
                  entry.setParties(barrier.parties());
                  entry.setMembers(static_cast<std::uint32_t>(barrier.member_count()));
                });
}

// ---------------------------------------------------------------- latches

struct latch_state {
  std::int64_t count = 0;
  std::uint64_t instance = 0;  ///< The czxid of the latch's znode.
};

/// A waiter between two calls still learns for so long that its deleted latch had opened.
constexpr std::chrono::minutes opening_memory{5};
constexpr std::size_t opening_record_bytes = 512;  ///< An upper bound, with the record's timer.

std::string opening_key(const sdk::znode& node, std::uint64_t instance) {
  return "opened-latch/" + node.name() + "/" + std::to_string(instance);
}

/// A latch opens even if there is no room for this record.
void remember_opening(sdk::txn& txn, const sdk::znode& node, std::uint64_t instance) {
  const auto key = opening_key(node, instance);
  if (txn.has_room(node, opening_record_bytes) && !txn.recall(key))
    txn.remember(key, {}, opening_memory);
}

/// An empty znode is no latch yet: it only carries an ACL.
latch_state read_latch(sdk::txn& txn, const sdk::znode& node) {
  const auto found = txn.find(node);
  if (!found || found->data.size() == 0)
    sdk::txn::refuse(error_code::no_node,
                     troupe::formatted("there is no latch {}; create it with `troupe latch create`",
                                       node.name()));
  const auto count = decode(found->data.view(), encoding::ascii);
  if (!count || *count < 0)
    sdk::txn::refuse(error_code::bad_arguments,
                     node.path() + " holds no valid count; delete the latch and create it again");
  return {*count, found->stat.czxid.value};
}

void create_latch(sdk::txn& txn, const settings& options, Sync::CreateLatchParams::Reader params,
                  Sync::CreateLatchResults::Builder /*results*/) {
  const auto parent = txn.mount() / latches_znode;
  const auto node = parent / params.getName();
  txn.require(node, troupe::permission_create);
  if (params.getCount() < 1)
    sdk::txn::refuse(error_code::bad_arguments, "count must be at least 1");
  const auto found = txn.find(node);
  if (!found) require_room_in(txn, options, parent);
  if (found && found->data.size() > 0)
    sdk::txn::refuse(
        error_code::node_exists,
        troupe::formatted("the latch {} exists; delete it, or use another name", node.name()));
  txn.put(node, encode(params.getCount(), encoding::ascii));
}

void count_down(sdk::txn& txn, const settings& options, Sync::CountDownParams::Reader params,
                Sync::CountDownResults::Builder results) {
  const auto node = txn.mount() / latches_znode / params.getName();
  txn.require(node, troupe::permission_read);
  txn.require(node, troupe::permission_write);
  const auto [count, instance] = read_latch(txn, node);
  if (count == 0) return txn.keep_results();
  txn.put(node, encode(count - 1, encoding::ascii));
  results.setCount(count - 1);
  if (count > 1) return;
  remember_opening(txn, node, instance);
  txn.count(options.latch_opened);
}

void wait_latch(sdk::txn& txn, Sync::WaitLatchParams::Reader params,
                Sync::WaitLatchResults::Builder results) {
  const auto node = txn.mount() / latches_znode / params.getName();
  txn.require(node, troupe::permission_read);
  if (const auto instance = params.getInstance(); instance != 0) {
    const auto found = txn.find(node);
    if ((!found || found->stat.czxid.value != instance) && txn.recall(opening_key(node, instance)))
      return results.setInstance(instance);
  }
  const auto latch = read_latch(txn, node);
  if (params.getInstance() != 0 && params.getInstance() != latch.instance)
    sdk::txn::refuse(
        error_code::no_node,
        troupe::formatted(
            "the latch {} was deleted and created again; start a new wait for the new latch",
            node.name()));
  results.setCount(latch.count);
  results.setInstance(latch.instance);
  if (latch.count > 0) txn.wait_for(node);
}

void delete_latch(sdk::txn& txn, Sync::DeleteLatchParams::Reader params,
                  Sync::DeleteLatchResults::Builder /*results*/) {
  const auto node = txn.mount() / latches_znode / params.getName();
  require_delete(txn, node);
  if (!sdk::remove_leaf(txn, node))
    sdk::txn::refuse(
        error_code::no_node,
        troupe::formatted("there is no latch {}; `troupe latch list` lists them", node.name()));
}

void list_latches(sdk::txn& txn, Sync::ListLatchesParams::Reader params,
                  Sync::ListLatchesResults::Builder results) {
  const auto names = list_names(txn, latches_znode, params, results);
  describe_each(names, results.initLatches(static_cast<unsigned>(names.size())),
                [&](const std::string& name, api::LatchStatus::Builder entry) {
                  entry.setCount(read_latch(txn, txn.mount() / latches_znode / name).count);
                });
}

}  // namespace

void serve_barriers(sdk::recipe& recipe, const shared_settings& options) {
  using methods = Sync::Client;
  recipe.serve(&methods::setBarrierRequest, options, set_barrier);
  recipe.serve(&methods::removeBarrierRequest, options, remove_barrier);
  recipe.serve(&methods::waitBarrierRequest, wait_barrier);
  recipe.serve(&methods::enterRequest, options, enter);
  recipe.serve(&methods::leaveRequest, options, leave);
  recipe.serve(&methods::withdrawRequest, options, withdraw);
  recipe.serve(&methods::getDoubleBarrierRequest, options, get_double_barrier);
  recipe.serve(&methods::deleteDoubleBarrierRequest, options, delete_double_barrier);
  recipe.serve(&methods::createLatchRequest, options, create_latch);
  recipe.serve(&methods::countDownRequest, options, count_down);
  recipe.serve(&methods::waitLatchRequest, wait_latch);
  recipe.serve(&methods::deleteLatchRequest, delete_latch);
  recipe.serve(&methods::listBarriersRequest, list_barriers);
  recipe.serve(&methods::listDoubleBarriersRequest, options, list_double_barriers);
  recipe.serve(&methods::listLatchesRequest, list_latches);
}

}  // namespace synchronization
