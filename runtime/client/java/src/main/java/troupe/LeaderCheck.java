package troupe;

import java.util.function.Supplier;
import troupe.api.Tasks;

/**
 * Keeps a leader of an older release from dropping a placement or a tenant limit, which an upgraded
 * member would pass on. A leader that has {@code list_pools} knows those fields, and refuses them
 * below feature level 9. So one accepted request proves that level, which never falls.
 */
final class LeaderCheck {
  private volatile boolean isLevelProven;

  <T> T send(Tasks tasks, boolean hasNewFields, Supplier<T> request) {
    if (!hasNewFields || isLevelProven) return request.get();
    try {
      tasks.listPools(new Tasks.ListPoolsParams());
    } catch (TroupeException error) {
      if (error.isOlderServer()) {
        throw new TroupeException(error.code(), "labels, costs, patience and tenantLimit need "
            + "feature level 9, but the server is older than this client; upgrade all members");
      }
      // Only a leader that has the method checks its grant.
      if (!(error instanceof TroupeException.NoAuth)) throw error;
    }
    T result = request.get();
    isLevelProven = true;
    return result;
  }
}
