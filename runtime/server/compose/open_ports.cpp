#include "runtime/server/compose/open_ports.hpp"

namespace troupe::compose {

bool is_open(const plan& deployment, const planned_component& component,
             const sdk::port_use& port) {
  if (sdk::is_loopback(port.where)) return false;
  const auto wire = component.wires.find(port.forwards_to);
  return port.anonymous || (wire != component.wires.end() &&
                            !deployment.find(wire->second)->has_trait(sdk::trait::authentication));
}

}  // namespace troupe::compose
