/// Reads and writes the file `origin` of a data directory.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <troupe/base/history_origin.hpp>
#include <troupe/base/result.hpp>
#include <troupe/sdk/disk.hpp>

namespace troupe::sdk {

/// A directory without the file has an ordinary origin.
result<history_origin> read_origin(disk& directory);
io_status write_origin(disk& directory, const history_origin& origin);

}  // namespace troupe::sdk
