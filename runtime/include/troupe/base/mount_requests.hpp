/// An administrator's requests about the stored data of a recipe.
#pragma once

#include <string>
#include <variant>

namespace troupe {

struct timers_request {
  std::string mount;
  std::string after = {};  ///< The `next` of the previous page.
  std::string drop = {};   ///< The page's timers with this handler are deleted.
};

struct purge_request {
  std::string mount;
  bool apply = false;
  bool force = false;  ///< Deletes a subtree even if it has no child `.sdk`.
};

using mount_request = std::variant<timers_request, purge_request>;

}  // namespace troupe
