#include <troupe/sdk/leases.hpp>

#include <algorithm>
#include <memory>
#include <mutex>
#include <utility>

#include <troupe/sdk/findings.hpp>
#include <troupe/sdk/outages.hpp>

#include "runtime/sdk/leader/recipe_driver.hpp"
#include "runtime/sdk/typed/timer_store.hpp"

namespace troupe::sdk {
namespace {

/// Passes each term's reader from the recipe's thread to the timer's handler.
class term_outages {
public:
  void begin_term(outage_reader reader) {
    const std::lock_guard lock{mutex_};
    reader_ = std::move(reader);
  }
  [[nodiscard]] outages read() const {
    const std::lock_guard lock{mutex_};
    return reader_ ? reader_() : outages{.restarted_ago = milliseconds{0}};
  }

private:
  mutable std::mutex mutex_;
  outage_reader reader_;  ///< Empty before the first term. That of a past term reports an outage.
};

/// Holds the id of the lease's timer.
znode lease_znode(const txn& in, std::string_view name, std::string_view key) {
  return in.private_data() / name / hashed_name(key);
}

/// A renewal sets the timer to the whole length, and an extension to less. That tells them apart
/// without a stored flag, so that only the first pause after a renewal restarts the lease.
milliseconds extension_of_lease(txn& in, const tree_view::node_facts& lease, milliseconds length,
                                const outages& past) {
  const auto age = time_since_change(in, lease.stat);
  const auto granted = typed::due_time_of(lease.data.view()) - (in.elapsed() - age);
  const auto used = std::max(length - granted, milliseconds{0});
  return std::min(past.extension(length, age, used), length - milliseconds{1});
}

}  // namespace

outage_reader watch_outages(recipe_actor& actor) {
  return detail::recipe_driver::of(actor).outage_watch().start();
}

outage_reader watch_outages(leader_context& context) {
  return watch_outages(dynamic_cast<recipe_actor&>(context));
}

void on_lease_end(recipe& owner, const std::string& name, lease_length length,
                  std::function<void(txn&, const std::string& key)> handler) {
  const auto term = std::make_shared<term_outages>();
  owner.while_leading([term](leader_context& context) {
    term->begin_term(watch_outages(context));
    return std::make_unique<leader_task>();
  });
  owner.on_timer(name, [term, name, length_of = std::move(length),
                        end = std::move(handler)](txn& in, const std::string& key) {
    const auto node = lease_znode(in, name, key);
    if (const auto lease = in.find(node)) {
      const auto extension = extension_of_lease(in, *lease, length_of(in, key), term->read());
      if (extension > milliseconds{0}) return renew_lease(in, name, key, extension);
      in.remove_some(node);
    }
    end(in, key);
  });
}

void renew_lease(txn& in, std::string_view name, std::string_view key, milliseconds length) {
  const auto node = lease_znode(in, name, key);
  if (const auto lease = in.find(node)) in.cancel_timer(lease->data.view());
  in.put(node, in.set_timer(name, key, in.now() + length));
}

void cancel_lease(txn& in, std::string_view name, std::string_view key) {
  const auto node = lease_znode(in, name, key);
  const auto lease = in.find(node);
  if (!lease) return;
  in.cancel_timer(lease->data.view());
  in.remove_some(node);
}

bool has_lease(txn& in, std::string_view name, std::string_view key) {
  return in.find(lease_znode(in, name, key)).has_value();
}

}  // namespace troupe::sdk
