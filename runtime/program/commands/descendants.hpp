/// The processes below this one.
#pragma once

#include <string>

namespace troupe::cli {

/// Sends a signal to the children of this process, to theirs, and so on, parents first; never to
/// another process, also if ids are used again meanwhile. One that is just begun may be missed.
/// False if none was reached, as where there is no /proc.
bool signal_descendants(int number);

/// Whether every descendant has left this process's session, as a daemon does. False if none can be
/// found, so that a caller without /proc keeps waiting for its children.
bool are_descendants_detached();

/// Names the first few living descendants in this process's session, such as "gzip (812), sleep
/// (815)". Empty without any.
std::string describe_descendants();

}  // namespace troupe::cli
