"""What the handles of one scheduler's jobs and runs share."""

from .._fork import PerProcess
from .calls import Calls
from .components import Component
from .definitions import Definitions
from .leader_check import LeaderCheck
from .reads import Reads
from .run_monitor import RunMonitor
from .session import Sessions
from .transport import Transport


class Scheduler:
    """A client has one for each component that it has made a handle for."""

    def __init__(self, transport: Transport, sessions: Sessions, component: Component) -> None:
        self.sessions = sessions
        self.component = component
        self.call = Calls(sessions.shared, component)
        self.reads = Reads(transport, component)
        self.leader_check = LeaderCheck(self.reads)
        self.definitions = Definitions(sessions, component, self.leader_check)
        self.monitor = PerProcess(lambda: RunMonitor(transport, sessions, self.reads))
