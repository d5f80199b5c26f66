/// Series that end with their subject, such as those of a job.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <string>

#include <troupe/sdk/metrics.hpp>

namespace troupe::sdk {

/// A series whose labels name users' data has this as its last label. `/metrics` shows the series,
/// without this label, only to the callers that the value names. Besides the two values below, it
/// can be the path of a znode with an open ACL, for the callers with the grant `read` on it.
inline constexpr const char* readers_label = "troupe_readers";
/// Every caller that may use the tree, which with `require_authentication` takes a login.
inline constexpr const char* client_readers = "clients";
/// Administrators. This is the value for data that an ACL restricts.
inline constexpr const char* admin_readers = "admins";

/// This prefix and the name of a recipe's finding make the status fact with the finding's detail.
/// Pages show it to the callers of `client_readers`, so it names only data with an open ACL.
inline constexpr const char* finding_detail_prefix = "finding_detail:";

/// The `metrics` of a server implement this. It is a class of its own, so that other
/// implementations of `metrics` stay valid.
class removable_metrics : public metrics {
public:
  virtual void remove(const std::string& name, const metric_labels& labels) = 0;
};

/// Stops showing the series that was made with this name and these labels. Its handles stay valid.
inline void remove_series(metrics& from, const std::string& name, const metric_labels& labels) {
  if (auto* const removable = dynamic_cast<removable_metrics*>(&from))
    removable->remove(name, labels);
}

}  // namespace troupe::sdk
