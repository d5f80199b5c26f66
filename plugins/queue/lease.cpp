#include "lease.hpp"

#include <algorithm>
#include <limits>
#include <map>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/sdk/typed_recipe.hpp>

namespace queues {
namespace {

using troupe::api::queues::LeasedMessage;
using troupe::api::queues::StoredLease;
using troupe::api::queues::StoredTerms;

/// Upper bounds on the bytes of a struct with its padding, without its texts and data.
constexpr std::size_t lease_head_bytes = 256, lease_item_bytes = 96;

sdk::znode terms_of(const sdk::znode& node) { return sdk::znode{node.path() + "/terms"}; }

/// Builds a record of up to `max_bytes` in one segment, so that its fields lie in their order, and
/// its size depends only on its contents.
template <class Struct, class Fill>
void write_in_one_segment(sdk::txn& txn, const sdk::znode& node, std::size_t max_bytes, Fill fill) {
  capnp::MallocMessageBuilder builder{static_cast<unsigned>(max_bytes / sizeof(capnp::word))};
  fill(builder.initRoot<Struct>());
  const auto flat = capnp::messageToFlatArray(builder);
  txn.put(node, sdk::view_of(capnp::Data::Reader{flat.asBytes()}));
}

void encode_leased(const message& from, LeasedMessage::Builder to) {
  to.setId(from.id);
  to.setData(sdk::data_of(from.data));
  if (!from.group.empty()) to.setGroup(from.group);
  if (!from.reason.empty()) to.setReason(from.reason);
  to.setDeliveries(from.deliveries);
  to.setLosses(from.losses);
  to.setPutAtMs(from.put_at_ms);
  to.setExpiresAtMs(from.expires_at_ms);
  to.setShowsData(from.delivery.shows_data);
}

message decode_leased(LeasedMessage::Reader from, bool with_data) {
  return {.id = from.getId(),
          .data = std::string{with_data ? sdk::view_of(from.getData()) : std::string_view{}},
          .group = std::string{sdk::view_of(from.getGroup())},
          .reason = from.getReason(),
          .deliveries = from.getDeliveries(),
          .put_at_ms = from.getPutAtMs(),
          .expires_at_ms = from.getExpiresAtMs(),
          .delivery = {.shows_data = from.getShowsData()},
          .losses = from.getLosses()};
}

}  // namespace

void lease::create(sdk::txn& txn, const sdk::znode& node, std::span<const message> taken,
                   const delivery_info& delivery, troupe::session_id session,
                   const std::string& timer) {
  TROUPE_CHECK(!taken.empty() && taken.size() <= max_batch, "a lease holds one batch");
  const auto count = static_cast<unsigned>(taken.size());
  auto bytes = lease_head_bytes + delivery.consumer.name.size() + timer.size();
  for (const auto& item : taken)
    bytes += lease_item_bytes + item.id.size() + item.data.size() + item.group.size() +
             item.reason.size();
  write_in_one_segment<StoredLease>(txn, node, bytes, [&](StoredLease::Builder record) {
    encode_delivery(delivery, record.initDelivery());
    record.setSession(session.value);
    record.setTimer(timer);
    auto list = record.initMessages(count);
    for (unsigned i = 0; i < count; ++i) {
      encode_leased(taken[i], list[i]);
      if (!taken[i].group.empty()) record.setHasGroups(true);
    }
  });
  // A partial acknowledgement then needs no new znode.
  if (count > 1)
    write_in_one_segment<StoredTerms>(txn, terms_of(node), lease_head_bytes,
                                      [&](StoredTerms::Builder terms) { terms.initEnded(count); });
}

lease::lease(sdk::znode node, const troupe::tree_view::node_facts& found)
    : node_(std::move(node)), record_(found.data), delivery_{.taken_at_ms = found.stat.ctime_ms},
      has_children_(found.stat.num_children > 0) {}

std::optional<lease> lease::read(sdk::txn& txn, const sdk::znode& node) {
  const auto found = txn.find(node);
  if (!found) return std::nullopt;
  lease stored{node, *found};
  stored.decode_record();
  if (stored.has_children_ && !stored.is_corrupt_) {
    if (const auto terms = txn.find(terms_of(node))) stored.decode_terms(terms->data);
  }
  stored.in_flight_ = static_cast<std::size_t>(
      std::ranges::count_if(stored.terms_, [](const auto& term) { return term.has_value(); }));
  return stored;
}

void lease::decode_record() {
  const auto decode = [this](StoredLease::Reader record) {
    const std::size_t count = record.getMessages().size();
    if (count == 0 || count > max_batch) return false;
    timer_ = record.getTimer().cStr();
    delivery_ = decode_delivery(record.getDelivery());
    has_groups_ = record.getHasGroups();
    first_term_ = {delivery_.deadline_ms, troupe::session_id{record.getSession()}};
    terms_.assign(count, first_term_);
    return true;
  };
  try {
    is_corrupt_ = record_.size() == 0 || !sdk::read_params<StoredLease>(record_, decode);
  } catch (const sdk::bad_call&) {
    is_corrupt_ = true;
  }
  if (is_corrupt_) terms_.assign(1, lease_term{});
}

/// Corrupt terms count as those of the take, so a message may be repeated, but none is lost.
void lease::decode_terms(const troupe::blob& stored) {
  const auto decode = [this](StoredTerms::Reader terms) {
    const auto ended = terms.getEnded();
    if (ended.size() != size() || terms.getExtensions().size() > size()) return;
    for (const auto extension : terms.getExtensions()) {
      const lease_term term{extension.getDeadlineMs(), troupe::session_id{extension.getSession()}};
      for (const auto position : extension.getPositions())
        if (position < size()) terms_[position] = term;
    }
    for (unsigned i = 0; i < ended.size(); ++i)
      if (ended[i]) terms_[i].reset();
    if (!terms.hasTimer()) return;
    timer_ = terms.getTimer().cStr();
    has_moved_timer_ = true;
  };
  try {
    if (stored.size() != 0) sdk::read_params<StoredTerms>(stored, decode);
  } catch (const sdk::bad_call&) {
    terms_.assign(size(), first_term_);
  }
}

std::optional<lease_term> lease::term_at(std::size_t position) const {
  return position < size() ? terms_[position] : std::nullopt;
}

std::set<troupe::session_id> lease::sessions() const {
  std::set<troupe::session_id> all;
  troupe::session_id previous;
  for (const auto& term : terms_) {
    if (term && term->session && std::exchange(previous, term->session) != term->session)
      all.insert(term->session);
  }
  return all;
}

message lease::message_at(std::size_t position, bool with_data) const {
  const auto term = term_at(position);
  TROUPE_CHECK(term.has_value(), "only a message in flight is read from its lease");
  std::optional<message> found;
  try {
    if (!is_corrupt_)
      found = sdk::read_params<StoredLease>(record_, [&](StoredLease::Reader record) {
        return decode_leased(record.getMessages()[static_cast<unsigned>(position)], with_data);
      });
  } catch (const sdk::bad_call&) {
    found.reset();
  }
  if (!found || found->id.empty()) {
    const bool keeps_record = with_data && is_corrupt_;
    return corrupt_message(node_.name(), keeps_record ? record_.view() : std::string_view{},
                           delivery_.taken_at_ms);
  }
  found->session = term->session;
  found->delivery = {delivery_.consumer, delivery_.taken_at_ms, term->deadline_ms,
                     found->delivery.shows_data};
  return *std::move(found);
}

void lease::end(std::size_t position) {
  TROUPE_CHECK(term_at(position).has_value(), "a delivery ends once");
  terms_[position].reset();
  --in_flight_;
  is_changed_ = true;
}

void lease::extend(std::size_t position, lease_term term) {
  TROUPE_CHECK(term_at(position).has_value(), "only a message in flight is extended");
  terms_[position] = term;
  is_changed_ = needs_timer_ = true;
}

void lease::save(sdk::txn& txn, const std::string& queue) {
  if (!is_changed_) return;
  if ((in_flight_ == 0 || needs_timer_) && !timer_.empty()) txn.cancel_timer(timer_);
  if (in_flight_ == 0) {
    if (has_children_) txn.remove_some(terms_of(node_));
    txn.remove_some(node_);
    return;
  }
  if (needs_timer_) {
    auto due_ms = std::numeric_limits<std::int64_t>::max();
    for (const auto& term : terms_)
      if (term) due_ms = std::min(due_ms, term->deadline_ms);
    timer_ = txn.set_elapsed_timer(lease_timer, queue + "/" + node_.name(), {due_ms});
    has_moved_timer_ = true;
  }
  write_terms(txn);
}

void lease::write_terms(sdk::txn& txn) const {
  std::map<lease_term, std::vector<std::uint16_t>> extended;
  for (std::size_t i = 0; i < size(); ++i) {
    if (terms_[i] && *terms_[i] != first_term_)
      extended[*terms_[i]].push_back(static_cast<std::uint16_t>(i));
  }
  const auto bytes = lease_head_bytes + timer_.size() + size() * sizeof(std::uint16_t) +
                     extended.size() * lease_item_bytes;
  write_in_one_segment<StoredTerms>(txn, terms_of(node_), bytes, [&](StoredTerms::Builder terms) {
    auto ended = terms.initEnded(static_cast<unsigned>(size()));
    for (unsigned i = 0; i < ended.size(); ++i)
      ended.set(i, !terms_[i]);
    if (has_moved_timer_) terms.setTimer(timer_);
    if (extended.empty()) return;
    auto extensions = terms.initExtensions(static_cast<unsigned>(extended.size()));
    unsigned next = 0;
    for (const auto& [term, positions] : extended) {
      auto extension = extensions[next++];
      extension.setPositions(kj::arrayPtr(positions.data(), positions.size()));
      extension.setDeadlineMs(term.deadline_ms);
      extension.setSession(term.session.value);
    }
  });
}

}  // namespace queues
