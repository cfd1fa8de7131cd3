"""The parts of scripts/reference: one module for each generated page, and the inputs that they share."""
