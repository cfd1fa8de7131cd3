"""The pytest plugin that makes each script of the table a test item, and runs the items in lanes with --parallel."""

import contextlib
import sys

import pytest

from . import lanes, results, table


class StageFile(pytest.File):
    def collect(self):
        entry = table.entry(self.path)
        yield StageItem.from_parent(self, name=entry.name, entry=entry)


class StageItem(pytest.Item):
    """A script, or with --parallel also a file of native tests, that runs as a process of its own."""

    def __init__(self, *, entry, **keywords):
        super().__init__(**keywords)
        self.entry, self.run = entry, None

    def runtest(self):
        if not self.run:
            [self.run] = lanes.run([self.entry.stage()], lanes=1)
        result = self.run.result
        if result.failed:
            pytest.fail(f"{result.failed} failed; see {self.run.log}", pytrace=False)
        if not result.passed:
            pytest.skip(f"{self.name} skipped all of its checks; see {self.run.log}")

    def reportinfo(self):
        return self.path, 0, self.name


class Totals:
    """Prints the log of each stage, and adds up the scripts' own checks and the native tests."""

    def __init__(self, config):
        self.config, self.results = config, []

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item):
        report = yield
        if isinstance(item, StageItem) and item.run:
            if report.when == "call":
                self.results.append(item.run.result)
                self.config.get_terminal_writer().line("\n" + item.run.report())
        elif report.when == "call" or not report.passed:
            self.results.append(results.Result(item.nodeid, **{report.outcome: 1}))
        return report

    def pytest_collectreport(self, report):
        if not report.passed:
            self.results.append(results.Result(report.nodeid, **{report.outcome: 1}))

    def pytest_unconfigure(self):
        if self.results and not self.config.option.no_totals:
            print(results.summary(self.results))


def pytest_addoption(parser):
    parser.addoption("--parallel", action="store_true", help="run in lanes, with each test_*.py file as one stage")
    parser.addoption("--no-totals", action="store_true", help="omit the slowest stages and the closing line")


def pytest_configure(config):
    # The tests of each folder import packages of the other.
    sys.path += [str(table.TESTS / folder) for folder in ("System", "Conformance")]
    for area, description in table.AREAS.items():
        config.addinivalue_line("markers", f"{area}: {description}")
    config.pluginmanager.register(Totals(config))


@pytest.hookimpl(wrapper=True)
def pytest_collect_file(file_path, parent):
    collectors = yield
    entry = table.entry(file_path)
    if entry and (parent.config.option.parallel or not entry.is_native):
        return [StageFile.from_parent(parent, path=file_path)]
    return collectors


def pytest_itemcollected(item):
    entry = table.entry(item.path)
    for area in entry.areas.split() if entry else []:
        item.add_marker(area)


def pytest_collection_modifyitems(items):
    items.sort(key=lambda item: table.position(item.path))


def pytest_runtestloop(session):
    if not session.config.option.parallel or session.config.option.collectonly:
        return None
    items = {item.name: item for item in session.items if isinstance(item, StageItem)}
    if session.testsfailed or len(items) != len(session.items):
        raise session.Failed("--parallel needs files from Tests/System or Tests/Conformance with distinct stage names")
    for group in table.GROUPS:
        stages = [item.entry.stage() for item in items.values() if item.entry.group is group]
        with contextlib.closing(lanes.run(stages, group.lanes, group.extra_lanes)) as runs:
            for run in runs:
                item = items[run.stage.name]
                item.run = run
                item.ihook.pytest_runtest_protocol(item=item, nextitem=None)
                if session.shouldfail:
                    raise session.Failed(session.shouldfail)
    return True
