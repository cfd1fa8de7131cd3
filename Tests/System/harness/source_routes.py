"""The routes of every listener, read from the tables and enumerations in the sources."""

import re
from pathlib import Path

from . import places

SOURCES = Path(places.ROOT) / "Sources"
#: The enumerations into which Consul's paths are parsed.
CONSUL_ENUMERATIONS = ("ConsulRoute", "AgentRoute", "OperatorRoute", "AccessRoute", "AgentProtocolRoute")


def source(module, name):
    """The text of a file without its comment lines."""
    (file,) = SOURCES.glob(f"*/{module}/**/{name}")
    return re.sub(r"(?m)^ *//.*\n", "", file.read_text())


def enumeration(module, name):
    """The body of an enumeration."""
    pattern = re.compile(rf"(?ms)^( *)(?:\w+ )?enum {name}\b[^\n]*\n(.*?)^\1}}")
    (body,) = (found[2] for file in SOURCES.glob(f"*/{module}/**/*.swift") if (found := pattern.search(file.read_text())))
    return re.sub(r"(?m)^ *//.*\n", "", body)


def cases(module, name):
    """The raw value of each case of an enumeration, or else its name."""
    body = enumeration(module, name)
    indent = re.search(r"(?m)^ *(?=case )", body)[0]
    declarations = re.findall(rf"(?m)^{indent}case ((?:.*,\n)*.*)", body)
    each = re.sub(r"\(.*?\)", "", ",".join(declarations)).split(",")
    return {(re.search(r'"(.*)"', case) or re.search(r"(\w+)", case))[1] for case in each}


def listeners():
    """`command --flag` of each row of the page of ports, whose generator compares it with the flags of the binary."""
    page = (Path(places.ROOT) / "docs/reference/ports.md").read_text()
    sections = re.findall(r"(?s)These are the listeners of `synod (\w+)`(.*?)(?=\n## |\Z)", page)
    flags = re.compile(r"\| `(--[\w-]+)` \|")
    found = {f"{command} {flag}" for command, text in sections for flag in flags.findall(text)}
    assert len(found) == len(flags.findall(page))
    return found


def etcd_calls():
    """{gRPC path: paths of the JSON gateway}"""
    rows = re.findall(r'\.init\(\s*\.\w+,\s*"([\w.]+)",\s*"(\w+)",\s*\[(.*?)\]', source("EtcdDialect", "EtcdMethod.swift"), re.S)
    assert len(rows) == len(cases("EtcdDialect", "EtcdMethod"))
    return {f"/{service}/{name}": re.findall(r'"(.*?)"', paths) for service, name, paths in rows}


def admin_routes(name):
    """`METHOD path` of each row in the table of `AdminRoute` or `ConsoleRoute`."""
    text = source("AdminAPI", f"{name}.swift")
    rows = re.findall(rf'\b{name}\(\s*\.(\w+),\s*"(.*?)"', text)
    assert len(rows) == len(re.findall(rf"\b{name}\(", text))
    return {" ".join(row) for row in rows}


def consul_cases():
    """`Enumeration.case` of each route, without the cases that only hold another enumeration."""
    found = {f"{name.removesuffix('Route')}.{case}" for name in CONSUL_ENUMERATIONS for case in cases("Consul*", name)}
    return found - {"Consul.agent", "Consul.operators", "Consul.access", "Consul.agentProtocol"}


def consul_path_parts():
    """The literals that Consul's paths are compared with. Several paths can lead to one case."""
    text = "".join(enumeration("Consul*", name) for name in CONSUL_ENUMERATIONS)
    text += source("ConsulDialect", "FencedPath.swift")
    return {part.strip("/") for part in re.findall(r'(?<!\.tell\()"([a-z0-9/-]+)"', text)} - {""}


def consul_rpc_methods():
    """`Service.Method` of each method on the server port, and `Service.*` for a service that is refused as a whole."""
    text = "".join(source("ConsulRPC", file.name) for file in SOURCES.glob("*/ConsulRPC/**/RPCTranslation*.swift"))

    def names(function):
        (body,) = re.findall(rf"(?ms)^    (?:private )?static func {function}\(.*?^    }}", text)
        labels = " ".join(re.findall(r"(?ms)^        case (.*?)(?::| where )", body))
        return re.findall(r'"([A-Z][\w.]*)"', labels) + re.findall(r'(?:name == "|method == "|hasSuffix\("\.)([\w.]+)"', body)

    (dispatch,) = re.findall(r"(?s)switch service \{(.*?)default:", text)
    rows = re.findall(r"case (.*?): (?:(?:try )?Self\.(\w+)\(|throw )", dispatch)
    assert len(rows) == dispatch.count("case ")
    found = {f"ACL.{kind}{verb}" for kind in re.findall(r'ObjectKind\(\s*name: "(\w+)"', text) for verb in names("manage")}
    for services, function in rows:
        for service in re.findall(r'"(\w+)"', services):
            found |= {name if "." in name else f"{service}.{name}" for name in (names(function) if function else ["*"])}
    return found


def consul_streams():
    """The gRPC paths on the server port."""
    text = "".join(source("ConsulRPC", file.name) for file in SOURCES.glob("*/ConsulRPC/**/*.swift"))
    return set(re.findall(r'"(/[\w.]+/\w+)"', text))


def dns_labels():
    """The labels that give a name its meaning, such as `service`."""
    (labels,) = re.findall(r"let kinds = \[(.*?)\]", enumeration("Consul*", "NameMeaning"))
    return re.findall(r'"(\w+)"', labels)


def dns_record_types():
    return [int(number) for number in re.findall(r"RecordType\(rawValue: (\d+)\)", source("DNS", "DomainRecord.swift"))]


def chubby_request(call):
    """The name of the message that a call takes."""
    return re.search(rf"rpc {call}\((?:stream )?(\w+)", source("ChubbyProtocol", "chubby.proto"))[1]


def chubby_fields(message):
    """{name: (type, number)}"""
    body = re.search(rf"(?ms)^message {message} {{(}}|.*?^}})", source("ChubbyProtocol", "chubby.proto"))[1]
    return {name: (kind, int(number)) for kind, name, number in re.findall(r"(\w+) (\w+) = (\d+);", body)}


def chubby_calls():
    return set(re.findall(r"rpc (\w+)", source("ChubbyProtocol", "chubby.proto"))) | cases("ChubbyProtocol", "CellMethod")


def admin_server_commands():
    backups = re.findall(r'case "/commands/(\w+)"', source("ZooKeeperDialect", "SnapshotCommand.swift"))
    return cases("ZooKeeperDialect", "AdminCommand") | set(backups)
