"""The order of the faults."""

import random

from . import unseen_rollback
from .faults import FAULTS, OVERLAPPING
from .scenarios import SCENARIOS

KINDS = [*FAULTS, *SCENARIOS, unseen_rollback.KIND]
# It needs a cluster that grew from one server.
GROWN_ONLY = "wipe-first"


class Schedule:
    """Each pass has every kind once. A round draws from its own generator, so timing cannot shift later rounds."""

    def __init__(self, kinds: list[str], seed: int) -> None:
        self._kinds, self._chance = [kind for kind in kinds if kind != unseen_rollback.KIND], random.Random(seed)
        self._pass: list[str] = []
        # The kinds that have not run yet.
        self.untried = set(self._kinds)

    def is_grown(self, cluster_number: int) -> bool:
        """Clusters that grew from one server alternate with those from `--initial-cluster`."""
        return GROWN_ONLY in self._kinds and (cluster_number % 2 == 1 or GROWN_ONLY in self.untried or len(self._kinds) == 1)

    def next(self, is_grown: bool) -> tuple[list[str], random.Random] | None:
        """The kinds of the next round, or None if there is no kind for such a cluster."""
        chance = self._chance
        if not (possible := [kind for kind in self._kinds if is_grown or kind != GROWN_ONLY]):
            return None
        self._pass = [kind for kind in self._pass if kind in possible] or chance.sample(possible, len(possible))
        kind = self._pass.pop()
        self.untried.discard(kind)
        second = [other for other in OVERLAPPING if other in self._kinds and other != kind and kind in FAULTS]
        overlaps = second and chance.random() < 0.3
        return [kind, chance.choice(second)] if overlaps else [kind], random.Random(chance.getrandbits(64))
