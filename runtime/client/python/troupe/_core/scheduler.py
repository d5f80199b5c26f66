"""What the handles of one scheduler's jobs and runs share."""

from .._fork import PerProcess
from .calls import Calls
from .components import Component
from .definitions import Definitions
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
        self.definitions = Definitions(sessions, component)
        self.reads = Reads(transport, component)
        self.monitor = PerProcess(lambda: RunMonitor(transport, sessions, self.reads))
