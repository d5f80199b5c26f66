#include "zones/zone_reader.hpp"

#include <utility>

namespace scheduler {

zone_reader::zone_reader(troupe::sdk::workers& workers, deferrer defer)
    : workers_(workers), defer_(std::move(defer)) {}

void zone_reader::read(std::vector<std::string> names, std::function<void(const outcome&)> done) {
  if (!lane_) lane_ = workers_.new_lane("time_zones", troupe::sdk::priority::normal);
  const auto found = std::make_shared<outcome>();
  const std::weak_ptr pending = *reads_.insert(std::make_shared<troupe::sdk::timer>()).first;
  workers_.run(
      *lane_,
      [found, names = std::move(names)] {
        for (const auto& name : names) {
          if (auto zone = read_zone(name))
            found->zones.emplace(name, *std::move(zone));
          else
            found->problems.push_back(zone.error().message);
        }
      },
      [this, pending, found, done = std::move(done)] {
        const auto timer = pending.lock();
        if (!timer) return;
        *timer = defer_([this, pending, found, done] {
          const auto running = reads_.extract(pending.lock());
          done(*found);
        });
      });
}

}  // namespace scheduler
