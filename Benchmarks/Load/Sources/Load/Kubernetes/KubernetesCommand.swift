/// `load kubernetes`: runs the workload and prints its result.
enum KubernetesCommand {
    static func run(_ arguments: [String]) {
        if arguments.contains("--help") { return Load.say(KubernetesOptions.usage, to: 1) }
        let options: KubernetesOptions
        do { options = try KubernetesOptions(arguments) } catch { Load.fail(error, code: 2) }

        let workload = KubernetesWorkload(options) { Load.say($0 + "\n", to: 1) }
        var overload = "null"
        do {
            try workload.run()
        } catch let error as Overload {
            overload = quoted(error.reason)
        } catch let error as GRPCError {
            guard error.isOverload else { Load.fail(Failure(error.text), code: 1) }
            overload = quoted(error.text)
        } catch {
            Load.fail(error as? Failure ?? Failure("\(error)"), code: 1)
        }
        let cpu = workload.cpuSecondsAtStart.map { Load.processorSeconds() - $0 } ?? 0
        let seconds = Double(max(0, .now - workload.measurements.start)) / 1e9
        Load.say(
            """
            {"type": "result", "overload": \(overload), "seconds": \(seconds), "cpu": \(cpu), \
            "rows": \(workload.measurements.json)}

            """, to: 1)
    }

    /// A JSON string, without the characters that would need an escape.
    private static func quoted(_ text: String) -> String {
        "\"" + text.filter { $0 >= " " && $0 != "\"" && $0 != "\\" } + "\""
    }
}
