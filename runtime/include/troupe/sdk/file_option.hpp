/// Lets a component type's `check` judge the files that its options name, and still stay pure.
#pragma once

#include <optional>
#include <string>

#include <troupe/base/result.hpp>
#include <troupe/sdk/options.hpp>

namespace troupe::sdk {

/// `troupe check` reads the file of each text option whose name ends in `_file`, and stores the
/// outcome under the option's name with one of these suffixes. So does the start of a server, for a
/// dispensable component. An unreadable file that the type's `check` accepts is a warning.
inline constexpr const char* file_contents_suffix = ":contents";
inline constexpr const char* file_error_suffix = ":error";
/// Only a library can read a Kerberos keytab. For a text option whose name ends in `_keytab`,
/// `troupe check` stores the file's path with this suffix.
inline constexpr const char* keytab_path_suffix = ":keytab";

/// Returns the first 64 KiB of the file that `option` names, or the reason why it is unreadable.
/// Returns nothing if the file was not examined: the option is not set, the file is a pipe or a
/// device, or the caller reads no files. A plugin's path starts at the working directory.
inline std::optional<result<std::string>> examined_file(const option_values& values,
                                                        const std::string& option) {
  if (values.has(option + file_error_suffix))
    return failure{values.text(option + file_error_suffix)};
  if (values.has(option + file_contents_suffix)) return values.text(option + file_contents_suffix);
  return std::nullopt;
}

}  // namespace troupe::sdk
