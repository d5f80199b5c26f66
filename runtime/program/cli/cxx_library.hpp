/// Chooses between the libstdc++ of the archive or package and the host's.
///
/// A process has one libstdc++, and the dynamic linker finds the bundled one first. The host's
/// libraries, which plugins and NSS modules load later, may need the host's newer one.
#pragma once

namespace troupe::cli {

/// Restarts the program with the host's libstdc++ if that is newer than a bundled one. Returns
/// with the original environment, which child processes inherit. No second thread may exist yet.
void use_newest_cxx_library(char** argv);

}  // namespace troupe::cli
