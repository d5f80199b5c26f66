#include "runtime/server/compose/deployment.hpp"

#include <utility>

#include <troupe/sdk/ensemble_clock.hpp>
#include <troupe/sdk/fault_board.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/mount_board.hpp>
#include <troupe/version.hpp>

#include "runtime/base/internal/local_admins.hpp"

namespace troupe::compose {

deployment::deployment(const plan& what, std::vector<place> places, observer owner)
    : info_{server_id{what.node_id}, what.data_dir, std::string{version},
            std::make_shared<sdk::fault_board>(server_id{what.node_id},
                                               places.front().ports->disk),
            std::make_shared<sdk::ensemble_clock>(), std::make_shared<sdk::mount_board>(),
            std::make_shared<local_admins>(what.local_admins)},
      supervisor_(sdk::spawn_pinned<supervisor>(*places.front().unit, what, places, info_, archive_,
                                                std::move(owner))) {
  if (what.log_level) sdk::log::set_level(*what.log_level);
}

void deployment::reload(reload_request wanted) { supervisor_.send(std::move(wanted)); }

void deployment::stop() { supervisor_.send(stop_deployment{}); }

void deployment::abandon() { supervisor_.send(abandon_deployment{}); }

void deployment::collect_status(std::function<void(std::vector<component_status>)> answer) {
  supervisor_.send(compose::collect_status{std::move(answer)});
}

void deployment::collect_metrics(std::function<void(embed::metrics_report)> answer) {
  supervisor_.send(compose::collect_metrics{std::move(answer)});
}

}  // namespace troupe::compose
