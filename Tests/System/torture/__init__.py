"""Fault injection on three real members: `make torture` and `make bit-flips`. See docs/internals/testing.md."""
