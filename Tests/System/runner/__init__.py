"""Runs test scripts as stages: the table of stages, one stage with its log and time limit, and many stages in lanes."""
