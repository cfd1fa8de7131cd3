// Every command writes messages, so one import provides both modules.
@_exported import CommandBasics
