"""How long one client waits beside another that asks for much: the rows, servers alternating."""

import binaries
from figures import percentile

# Places among a thousand sorted waits; the last of all is the worst.
PLACES = {"p50": 500, "p90": 900, "p99": 990, "p99.9": 999}
COLUMNS = [*PLACES, "worst"]


def compare(title, clusters, loads, rounds, measure):
    """{load: {server: figures}}. `measure(cluster, load)` gives the milliseconds of every wait, and how often a second
    the other client was answered; None where there is no other."""
    print(f"{title:<15}{'':>9}  {binaries.column('server')}" + "".join(f"{column + ' ms':>10}" for column in COLUMNS)
          + f"{'reads/s':>9}", flush=True)
    figures = {}
    for name, load in loads.items():
        rows = {kind: ([], []) for kind in clusters}
        for _ in range(rounds):
            for kind, cluster in clusters.items():
                times, rate = measure(cluster, load)
                rows[kind][0].extend(times)
                if rate is not None:
                    rows[kind][1].append(rate)
        figures[name] = {}
        label = name
        for kind, (times, rates) in rows.items():
            times.sort()
            row = {column: percentile(times, place) for column, place in PLACES.items()} | {"worst": times[-1]}
            if rates:
                row["reads"] = sum(rates) / len(rates)
            figures[name][kind] = row
            print(f"{label:<15}{'':>9}  {binaries.column(kind)}" + "".join(f"{row[column]:>10.2f}" for column in COLUMNS)
                  + f"{row.get('reads', 0):>9.1f}", flush=True)
            label = ""
    return figures
