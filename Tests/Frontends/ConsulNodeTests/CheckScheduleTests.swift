import Automata
import Coordination
import Testing

@testable import ConsulNode

@Suite("Checks that a node runs") struct CheckScheduleTests {
    private func check(_ status: String = "critical", output: String = "") -> CatalogCheck {
        var check = CatalogCheck(id: "c")
        (check.status, check.output, check.interval) = (status, output, "10s")
        (check.probe, check.serviceID, check.endsServiceAfter) = ("{}", "s", 60_000)
        return check
    }

    private func at(_ seconds: UInt64) -> Instant { .zero + .seconds(seconds) }

    @Test("a check runs once in its interval, and never twice at once")
    func intervals() {
        var schedule = CheckSchedule()
        schedule.update([check()], at: at(0))
        #expect(schedule.takeDue(at: at(0)).count == 1 && schedule.takeDue(at: at(20)).isEmpty)
        _ = schedule.onResult(.init(status: "critical", output: ""), of: "c", at: at(20))
        #expect(schedule.takeDue(at: at(20)).count == 1)
        _ = schedule.onResult(.init(status: "critical", output: ""), of: "c", at: at(21))
        #expect(schedule.takeDue(at: at(29)).isEmpty && schedule.takeDue(at: at(30)).count == 1)
    }

    @Test("the catalog is told of another status at once, and of another output alone once in five minutes")
    func told() {
        var schedule = CheckSchedule()
        schedule.update([check()], at: at(0))
        func isTold(_ status: String, _ output: String, after seconds: UInt64) -> Bool {
            schedule.onResult(.init(status: status, output: output), of: "c", at: at(seconds)) != nil
        }
        #expect(isTold("passing", "1", after: 1))
        schedule.update([check("passing", output: "1")], at: at(1))
        #expect(!isTold("passing", "1", after: 2) && !isTold("passing", "2", after: 3))
        #expect(isTold("passing", "3", after: 302) && isTold("critical", "3", after: 303))
        schedule.update([], at: at(303))
        #expect(!isTold("passing", "", after: 303))
    }

    @Test("a status changes after as many results in a row as its client has said")
    func thresholds() {
        var schedule = CheckSchedule()
        var check = check("passing")
        check.probe = #"{"SuccessBeforePassing": 2, "FailuresBeforeCritical": 3}"#
        schedule.update([check], at: at(0))
        let results = ["passing", "critical", "critical", "passing", "critical", "critical", "critical"]
        let told = results.map { schedule.onResult(.init(status: $0, output: ""), of: "c", at: at(1)) != nil }
        #expect(told == [false, false, false, false, false, false, true])
        check.status = "critical"
        schedule.update([check], at: at(2))
        let well = ["passing", "passing"].map {
            schedule.onResult(.init(status: $0, output: ""), of: "c", at: at(3)) != nil
        }
        #expect(well == [false, true])
    }

    @Test("failures make a check warn before they make it critical", arguments: ["passing", "critical"])
    func warningThreshold(first: String) {
        var (schedule, check) = (CheckSchedule(), check(first))
        check.probe = #"{"FailuresBeforeWarning": 2, "failures_before_critical": 4}"#
        schedule.update([check], at: at(0))
        _ = schedule.onResult(.init(status: "passing", output: ""), of: "c", at: at(0))
        let statuses = (UInt64(1)...5).map { number in
            schedule.update([check], at: at(number))
            let update = schedule.onResult(.init(status: "critical", output: ""), of: "c", at: at(number))
            check.status = update?.status ?? check.status
            return check.status
        }
        let expected = ["passing", "warning", "warning", "critical", "critical"]
        #expect(statuses == (first == "passing" ? expected : Array(repeating: first, count: 5)))
    }

    @Test("the first result counts whatever the thresholds", arguments: ["passing", "critical"])
    func firstResult(status: String) {
        var (schedule, check) = (CheckSchedule(), check("warning"))
        check.probe = #"{"SuccessBeforePassing": 9, "FailuresBeforeWarning": 5, "FailuresBeforeCritical": 9}"#
        schedule.update([check], at: at(0))
        #expect(schedule.onResult(.init(status: status, output: ""), of: "c", at: at(1))?.status == status)
    }

    @Test("a service goes that was not well for as long as its client has said")
    func ended() {
        var schedule = CheckSchedule()
        schedule.update([check()], at: at(0))
        #expect(schedule.endedServices(at: at(59)).isEmpty && schedule.endedServices(at: at(60)) == ["s"])
        schedule.update([check("passing")], at: at(60))
        schedule.update([check()], at: at(70))
        #expect(schedule.endedServices(at: at(129)).isEmpty && schedule.endedServices(at: at(130)) == ["s"])
    }
}
