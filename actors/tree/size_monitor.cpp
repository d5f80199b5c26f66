#include "actors/tree/size_monitor.hpp"

#include <utility>

#include <troupe/sdk/log.hpp>

namespace troupe::tree {

size_monitor::size_monitor(std::uint64_t limit, sdk::metrics& metrics)
    : limit_(limit),
      size_bytes_(metrics.gauge("troupe_tree_size_bytes", "Estimated memory of znodes and ACLs.")),
      max_bytes_(metrics.gauge("troupe_tree_max_bytes",
                               "Limit of troupe_tree_size_bytes; 0 if there is none.")),
      nearly_full_(metrics.gauge("troupe_tree_nearly_full",
                                 "1 if the tree has reached 80 percent of its limit.")) {}

void size_monitor::observe(std::uint64_t size) {
  size_ = size;
  if (size_ < limit_ / 10 * 7) logged_ = false;
  if (!is_nearly_full() || std::exchange(logged_, true)) return;
  sdk::log::warning("tree_nearly_full", {{"size_bytes", size_},
                                         {"max_bytes", limit_},
                                         {"do", "delete znodes, or give the servers more memory"}});
}

void size_monitor::publish() const {
  size_bytes_.set(size_);
  max_bytes_.set(limit_);
  nearly_full_.set(is_nearly_full() ? 1.0 : 0.0);
}

std::string size_monitor::warning() const {
  if (!is_nearly_full()) return {};
  return "the tree takes " + std::to_string(size_) + " of " + std::to_string(limit_) +
         " bytes (max_bytes); at the limit, writes that make it grow are refused";
}

}  // namespace troupe::tree
