# SPDX-License-Identifier: BSD-3-Clause
"""What docs/mirror.md promises about the states of one guest.  The model knows
only the listed states and the real time, and nothing of the catalog."""
import calendar
import dataclasses
import time

PERIODS = {"minutely": 60, "hourly": 3600, "daily": 24 * 3600}
# A round reads its clock, and takes the snapshot, within this time.
SLACK = 60


def time_of(name):
    return calendar.timegm(time.strptime(name, "%Y-%m-%dT%H:%M:%SZ"))


@dataclasses.dataclass
class State:
    fingerprint: tuple
    earliest: float             # the real time of its creation is not before
    is_held: bool = False


class Promises:
    def __init__(self):
        self.states = {}        # all that were ever read, by name
        self.listed = []        # the names in the last list, oldest first

    def why_kept(self, name, names, rules):
        """Returns the reason why the new list NAMES must still have NAME."""
        older = self.listed[:self.listed.index(name)]
        newer = [one for one in names if one not in older]
        age = time.time() - self.states[name].earliest + SLACK
        if self.states[name].is_held:
            return "held"
        if not newer:
            return "the newest"
        for rule, count in rules.items():
            period = PERIODS[rule]
            is_first = all(time_of(one) // period != time_of(name) // period
                           for one in older)
            if is_first and (len(newer) < count or age < count * period):
                return "%s=%d" % (rule, count)
        return None

    def update(self, names, rules):
        """Takes a new list.  Returns the promises that it breaks."""
        stayed = [one for one in self.listed if one in names]
        assert stayed == [one for one in names if one in stayed], \
            "the order has changed from %s to %s" % (self.listed, names)
        reasons = {one: self.why_kept(one, names, rules) for one in self.listed
                   if one not in names and one in self.states}
        self.listed = names
        return ["%s (%s)" % pair for pair in reasons.items() if pair[1]]
