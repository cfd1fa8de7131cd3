"""The pytest plugin that marks tests by the table, and with --parallel runs each file as a stage in one of several lanes."""

import contextlib
import sys

from . import lanes, results, table


class Totals:
    """Adds up the tests or the stages for the closing line."""

    def __init__(self, config):
        self.config, self.results = config, []

    def pytest_runtest_logreport(self, report):
        if report.when == "call" or not report.passed:
            self.results.append(results.Result(report.nodeid, **{report.outcome: 1}))

    def pytest_collectreport(self, report):
        if not report.passed:
            self.results.append(results.Result(report.nodeid, **{report.outcome: 1}))

    def pytest_unconfigure(self):
        if self.results and not self.config.option.no_totals:
            print(results.summary(self.results))


def pytest_addoption(parser):
    parser.addoption("--parallel", action="store_true", help="run in lanes, with each file as one stage")
    parser.addoption("--no-totals", action="store_true", help="omit the slowest stages and the closing line")


def pytest_configure(config):
    # The tests of each folder import packages of the other.
    sys.path += [str(table.TESTS / folder) for folder in ("System", "Conformance")]
    for marker, description in table.MARKERS.items():
        config.addinivalue_line("markers", f"{marker}: {description}")
    config.pluginmanager.register(Totals(config), "totals")


def pytest_itemcollected(item):
    for marker in table.entry(item.path).markers.split():
        item.add_marker(marker)


def pytest_collection_modifyitems(items):
    items.sort(key=lambda item: table.position(table.entry(item.path)))


def pytest_runtestloop(session):
    option = session.config.option
    if not option.parallel or option.collectonly:
        return None
    if session.testsfailed:
        raise session.Failed("some files could not be collected")
    # Each stage repeats the selection within its file.
    selection = ("-m", option.markexpr, "-k", option.keyword)
    paths = dict.fromkeys(item.path for item in session.items)
    for group in table.GROUPS:
        stages = [entry.stage(path, selection) for path in paths if (entry := table.entry(path)).group is group]
        with contextlib.closing(lanes.run(stages, group.lanes, group.extra_lanes)) as runs:
            for run in runs:
                session.config.get_terminal_writer().line(run.report(), flush=True)
                session.config.pluginmanager.get_plugin("totals").results.append(run.result)
                session.testsfailed += run.result.failed
                if option.maxfail and session.testsfailed >= option.maxfail:
                    raise session.Failed(f"stopping after the failure of {run.stage.name}")
    return True
