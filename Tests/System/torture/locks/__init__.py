"""Locks that real client libraries hold during the faults. A hold lasts as long as the application believes in it."""
