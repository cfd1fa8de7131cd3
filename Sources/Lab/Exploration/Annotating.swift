/// A steered run that adds marks and a cut to its diagram.
package protocol Annotating {
    /// One element for each step taken. `cut` is set if the step records a state for a snapshot: it is 0 if the
    /// cut passes after the step, and -1 if it passes before. `reply` is a response that the model's state leaves out.
    var annotations: [(mark: String?, cut: Int?, reply: String?)] { get }
}
