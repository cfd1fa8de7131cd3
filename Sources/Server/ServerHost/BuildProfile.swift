/// Whether this binary comes from `make release` or from the development build of `make run`.
package enum BuildProfile {
    #if DEBUG
        package static let isOptimized = false
    #else
        package static let isOptimized = true
    #endif

    /// A server that is not optimized logs this at startup.
    static let notice =
        "this binary is not optimized and is several times slower than a release; "
        + "for production and for benchmarks, build one with `make release`"
}
