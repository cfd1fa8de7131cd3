import Foundation
import RunSolver
import Testing

/// The files in `Published` restate public exercises and lecture examples, each with its source. A model transcribed the
/// runs and the published answers. Names and ballots are changed, clocks start higher, and vectors are reversed.
///
/// An answer is a line `#> TOPIC | QUESTION = VALUE`, which may end with `| PART OF THE REASON`.
@Suite struct PublishedExerciseTests {
    @Test(
        "the solver gives the published answers",
        arguments: [("clocks", 5), ("snapshots", 2), ("multicast", 12), ("paxos", 7)])
    func published(file: String, count: Int) throws {
        let url = URL(filePath: #filePath).deletingLastPathComponent().appending(
            path: "Published/\(file).txt")
        let exercises = try String(contentsOf: url, encoding: .utf8).components(separatedBy: "\n\n")
        #expect(exercises.count == count)
        for exercise in exercises {
            let solution = try Solution(exercise)
            let lines = exercise.split(separator: "\n")
            #expect(lines.last?.hasPrefix("#> ") == true)
            for line in lines where line.hasPrefix("#> ") {
                let parts = line.dropFirst(3).components(separatedBy: " | ")
                let answer = solution.sections.first { $0.topic.rawValue == parts[0] }?.answers.first {
                    parts[1].hasPrefix("\($0.question) = ")
                }
                #expect(answer.map { "\($0.question) = \($0.value)" } == parts[1], "\(lines[0])")
                #expect(answer?.reason.contains(parts.count > 2 ? parts[2] : ".") == true, "\(lines[0])")
            }
        }
    }
}
