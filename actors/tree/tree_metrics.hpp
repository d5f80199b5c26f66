/// What the tree shows to monitoring.
#pragma once

#include <memory>

#include <troupe/sdk/metrics.hpp>

namespace troupe::tree {

/// Set whenever somebody is about to look.
struct tree_metrics {
  explicit tree_metrics(sdk::metrics& all)
      : znodes(all.gauge("troupe_tree_znodes", "Number of znodes.")),
        ephemerals(all.gauge("troupe_tree_ephemerals", "Ephemeral znodes.")),
        watches(all.gauge("troupe_tree_watches", "Watches set on this server.")),
        data_bytes(all.gauge("troupe_tree_data_bytes", "Bytes of paths and data of all znodes.")),
        sessions(all.gauge("troupe_tree_sessions", "Open sessions in the ensemble.")),
        applied_zxid(all.gauge("troupe_tree_applied_zxid",
                               "Zxid of the last applied transaction.")),
        parked_reads(all.gauge("troupe_tree_parked_reads",
                               "Reads that wait for an earlier write of their session.")),
        unfinished_lists(all.gauge("troupe_tree_unfinished_lists",
                                   "Running or queued requests for long lists of children.")) {}

  sdk::gauge znodes, ephemerals, watches, data_bytes, sessions, applied_zxid, parked_reads,
      unfinished_lists;
};

}  // namespace troupe::tree
