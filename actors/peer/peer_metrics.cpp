#include "actors/peer/peer_metrics.hpp"

#include <utility>

namespace troupe::peer {

peer_metrics::peer_metrics(std::shared_ptr<sdk::metrics> all) : all_(std::move(all)) {
  messages_in_ = all_->counter("troupe_peer_messages_received_total",
                               "Messages received from other servers.");
  messages_out_ =
      all_->counter("troupe_peer_messages_sent_total", "Messages sent to other servers.");
  bytes_in_ = all_->counter("troupe_peer_received_bytes_total", "Bytes received from other "
                                                                "servers.");
  bytes_out_ = all_->counter("troupe_peer_sent_bytes_total", "Bytes sent to other servers.");
  links_lost_ = all_->counter("troupe_peer_links_lost_total", "Established links that were lost.");
  refusals_ = all_->counter("troupe_peer_refusals_total",
                            "Peer handshakes that were rejected, for example for a wrong secret, "
                            "id or version.");
  dials_failed_ =
      all_->counter("troupe_peer_dials_failed_total", "Failed attempts to connect a peer link.");
  accepts_failed_ =
      all_->counter("troupe_peer_accepts_failed_total", "Failures to accept a peer connection.");
  links_ = all_->gauge("troupe_peer_links", "Links that are up, one per server and channel.");
  unsent_bytes_ =
      all_->gauge("troupe_peer_unsent_bytes", "Bytes that wait to be sent to other servers.");
  untaken_bytes_ =
      all_->gauge("troupe_peer_untaken_bytes",
                  "Bytes of received messages that this server has not processed yet.");
}

void peer_metrics::publish(const link_counters& counted, std::size_t links,
                           std::size_t unsent_bytes, std::size_t untaken_bytes) {
  messages_in_.advance_to(counted.messages_in);
  messages_out_.advance_to(counted.messages_out);
  bytes_in_.advance_to(counted.bytes_in);
  bytes_out_.advance_to(counted.bytes_out);
  links_lost_.advance_to(counted.links_lost);
  refusals_.advance_to(counted.refusals);
  dials_failed_.advance_to(counted.dials_failed);
  accepts_failed_.advance_to(counted.accepts_failed);
  links_.set(static_cast<std::uint64_t>(links));
  unsent_bytes_.set(static_cast<std::uint64_t>(unsent_bytes));
  untaken_bytes_.set(static_cast<std::uint64_t>(untaken_bytes));
}

}  // namespace troupe::peer
