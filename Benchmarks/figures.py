"""What one server did under one load, and the rows that say so."""

import binaries

# The name of each column, and the place of its percentile among a thousand sorted latencies.
PERCENTILES = {"p50": 500, "p99": 990, "p99.9": 999}


def percentile(ordered, of_thousand):
    return ordered[len(ordered) * of_thousand // 1000]


class Cell:
    """What one server did under one load, over all rounds."""

    def __init__(self):
        self.count, self.seconds, self.cpu, self.times = 0, 0.0, 0.0, []

    def add(self, seconds, cpu, times):
        self.count += len(times)
        self.seconds += seconds
        self.cpu += cpu
        self.times += times

    def figures(self):
        ordered = sorted(self.times)
        return {
            "rate": self.count / self.seconds,
            **{name: percentile(ordered, place) / 1000 for name, place in PERCENTILES.items()},
            "cpu": self.cpu / self.count * 1e6,
        }


HEAD = (f"{'load':<15}{'in flight':>9}  {binaries.column('server')}{'ops/s':>9}"
        + "".join(f"{name + ' ms':>10}" for name in PERCENTILES) + f"{'CPU µs':>8}   ratios of Synod to it")


def print_row(operation, label, row):
    reference = "synod" if "synod" in row else "synod-leases"
    ours = row.get(reference)
    for kind, figures in row.items():
        line = f"{operation:<15}{label:>9}  {binaries.column(kind)}{figures['rate']:>9.0f}"
        line += "".join(f"{figures[name]:>10.2f}" for name in PERCENTILES) + f"{figures['cpu']:>8.1f}"
        if ours and kind != reference:
            ratios = [(ours[name] / max(figures[name], 1e-9), name) for name in PERCENTILES]
            line += f"   {ours['rate'] / figures['rate']:.2f}× ops/s, "
            line += ", ".join(f"{ratio:.2f} {name}" for ratio, name in ratios)
            line += f", {ours['cpu'] / max(figures['cpu'], 1e-9):.2f} CPU"
        print(line, flush=True)
        operation = label = ""


def processes(size):
    return f"{size} process{'es' if size > 1 else ''}"


def memory(clusters):
    """The highest of any process of each cluster, MiB."""
    return {kind: max(member.reading("VmHWM") for member in cluster.members) / 1024 for kind, cluster in clusters.items()}


def print_memory(peaks):
    print_alone("peak memory of one process", peaks, "MiB")


def print_alone(name, row, unit, digits=0):
    """A figure that is no column of a table, with the ratios of Synod's to the others'."""
    text = ", ".join(f"{binaries.label(kind)} {figure:.{digits}f} {unit}" for kind, figure in row.items())
    ratios = [f"{row['synod'] / figure:.2f} of {binaries.label(kind)}'s"
              for kind, figure in row.items() if "synod" in row and kind != "synod"]
    print(f"{name}: {text}{'; Synod ' + ', '.join(ratios) if ratios else ''}\n", flush=True)


def print_own(cpu):
    """What the generator itself took: {in flight: microseconds per request, one for each load}."""
    means = (f"{sum(each) / len(each):.1f} µs at {in_flight} in flight" for in_flight, each in cpu.items())
    print(f"CPU per request of the generator itself: {', '.join(means)}", flush=True)


def revision(cluster):
    asked = next(member for member in cluster.members if member.running)
    return int(asked.gateway.range("bench/key")["header"]["revision"])


def cpu_seconds(cluster):
    return sum(member.cpu_seconds() for member in cluster.members if member.running)
