"""The package's exceptions."""


class GroupError(Exception):
    """An operation or the membership has failed. `code` is the name of a gRPC status, as listed in group.proto."""

    def __init__(self, code: str, message: str) -> None:
        super().__init__(code, message)
        self.code, self.message = code, message

    def __str__(self) -> str:
        return f"{self.code}: {self.message}"


class ReplicaError(GroupError):
    """An operation has no result. With `outcome_unknown`, the command may be applied once. Otherwise it never will be."""

    def __init__(self, code: str, message: str, outcome_unknown: bool = True) -> None:
        super().__init__(code, message)
        self.outcome_unknown = outcome_unknown

    def __str__(self) -> str:
        return f"{super().__str__()}; {'the outcome is unknown' if self.outcome_unknown else 'nothing was changed'}"


class CommandError(Exception):
    """`on_command` has raised an exception at every member. What it had changed before that remains."""
