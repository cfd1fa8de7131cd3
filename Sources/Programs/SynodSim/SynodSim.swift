import ServerSimulation

/// `synod-sim`, the simulator of whole servers.
@main enum SynodSim {
    static func main() { Sweep.main() }
}
