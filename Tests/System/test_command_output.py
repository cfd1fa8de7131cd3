"""Commands write through devices, pipes and symlinks, and end or fail when their output does."""

import os
import resource
import signal
import stat
import subprocess

import pytest
from harness import places
from harness.cells import Cell
from harness.commands import synod
from harness.servers import free_port, until

WAIT = 60
SAVERS = ["backup", "admin", "consul"]


@pytest.fixture(scope="module")
def cell():
    consul, admin = f"127.0.0.1:{free_port()}", f"127.0.0.1:{free_port()}"
    with Cell(1, f"--listen-consul={consul}", f"--listen-admin={admin}") as cell:
        cell.consul, cell.admin = consul, admin
        cell.run("put", "/ls/local/file", "contents")
        yield cell


def save(cell, saver, path, **options):
    directory = f"--data-dir={cell.members[0].directory}"
    words = {
        "backup": ["backup", path, directory],
        "admin": ["admin", "backup", path, directory],
        "consul": ["consul", "snapshot", "save", f"-http-addr={cell.consul}", path],
    }[saver]
    return synod(*words, timeout=WAIT, text=False, **options)


def assert_is_complete(saver, path):
    words = ["consul", "snapshot", "inspect"] if saver == "consul" else ["backup", "verify"]
    synod(*words, path, timeout=WAIT, code=0)


def watchers(cell):
    return cell.run("sessions").count('"watcher"')


@pytest.mark.parametrize("saver", SAVERS)
def test_a_symlink_stays_and_its_target_is_replaced(cell, saver, tmp_path):
    (tmp_path / "target").write_text("old")
    (tmp_path / "link").symlink_to("target")
    save(cell, saver, tmp_path / "link", check=True)
    assert (tmp_path / "link").is_symlink() and sorted(os.listdir(tmp_path)) == ["link", "target"]
    assert_is_complete(saver, tmp_path / "target")


@pytest.mark.parametrize("saver", SAVERS)
def test_a_pipe_receives_the_file_and_nothing_else(cell, saver, tmp_path):
    (tmp_path / "stdout").symlink_to("/proc/self/fd/1")
    (tmp_path / "copy").write_bytes(save(cell, saver, tmp_path / "stdout", check=True).stdout)
    assert_is_complete(saver, tmp_path / "copy")


@pytest.mark.parametrize("saver", SAVERS)
def test_a_device_stays_a_device(cell, saver, tmp_path):
    try:
        os.mknod(tmp_path / "null", stat.S_IFCHR | 0o600, os.makedev(1, 3))
        os.mknod(tmp_path / "full", stat.S_IFCHR | 0o600, os.makedev(1, 7))
        (tmp_path / "null").write_text("")
    except PermissionError:
        pytest.skip("this user cannot create devices here")
    save(cell, saver, tmp_path / "null", check=True)
    done = save(cell, saver, tmp_path / "full")
    assert done.returncode == 1 and b"No space left on device" in done.stderr
    assert (tmp_path / "null").is_char_device() and (tmp_path / "full").is_char_device()


def test_an_agent_does_not_remove_the_pipe_that_its_pid_file_names(tmp_path):
    os.mkfifo(tmp_path / "pid")
    reader = os.open(tmp_path / "pid", os.O_RDONLY | os.O_NONBLOCK)
    words = ["consul", "agent", f"-pid-file={tmp_path}/pid", f"-data-dir={tmp_path}/data", "-bind=127.0.0.1", "-node=a"]
    with subprocess.Popen([places.synod(), *words, f"-http-port={free_port()}", "-dns-port=-1"], stdout=subprocess.PIPE) as agent:
        try:
            assert agent.stdout.readline().startswith(b"Serving")
            assert os.read(reader, 100) == str(agent.pid).encode()
        finally:
            agent.terminate()
            os.close(reader)
    assert (tmp_path / "pid").is_fifo()


def test_every_kind_of_command_fails_when_its_output_cannot_be_written(cell, tmp_path):
    def limit_file_size():
        signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
        resource.setrlimit(resource.RLIMIT_FSIZE, (0, 0))

    others = [
        ["version"],
        ["serve", "--help"],
        ["lab", "--help"],
        ["consul", "members", f"-http-addr={cell.consul}"],
        ["admin", "status", f"--data-dir={cell.members[0].directory}"],
    ]
    chubby = [cell.command(verb, "/ls/local/file") for verb in ("cat", "watch", "lock")]
    for command in [[places.synod(), *words] for words in others] + chubby:
        with open(tmp_path / "output", "w") as output:
            done = subprocess.run(command, stdout=output, stderr=subprocess.PIPE, preexec_fn=limit_file_size, timeout=WAIT)
        assert (done.returncode, done.stderr) == (1, b"synod: cannot write to standard output: File too large\n"), command


@pytest.mark.parametrize("ending", ["closed pipe", "SIGHUP"])
def test_a_watch_ends_and_closes_its_session(cell, ending):
    def heed_hangup():
        signal.signal(signal.SIGHUP, signal.SIG_DFL)

    command = cell.command("watch", "--principal=watcher", "/ls/local/file")
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, preexec_fn=heed_hangup) as watch:
        try:
            assert watch.stdout.readline() == b"watching /ls/local/file\n"
            assert watchers(cell) == 1
            if ending == "SIGHUP":
                watch.send_signal(signal.SIGHUP)
            else:
                watch.stdout.close()
            assert watch.wait(WAIT) == 0 and watch.stderr.read() == b""
        finally:
            watch.kill()
    assert watchers(cell) == 0


def test_a_lock_is_kept_when_the_reader_of_its_sequencer_leaves(cell):
    with subprocess.Popen(cell.command("lock", "/ls/local/lock"), stdout=subprocess.PIPE, text=True) as holder:
        try:
            sequencer = holder.stdout.readline().strip()
            holder.stdout.close()
            cell.run("lock", "--timeout=1", "/ls/local/lock", code=75)
            cell.run("check", sequencer)
        finally:
            holder.terminate()


def test_a_consul_watch_ends_when_its_handler_cannot_print(cell):
    consul = [places.synod(), "consul"]
    address = f"-http-addr={cell.consul}"
    with subprocess.Popen([*consul, "watch", address, "-type=key", "-key=k", "cat"], stdout=subprocess.PIPE) as watch:
        try:
            watch.stdout.readline()
            watch.stdout.close()
            subprocess.run([*consul, "kv", "put", address, "k", "v"], check=True, timeout=WAIT)
            until(WAIT, lambda: watch.poll() == 141, "the watch goes on")
        finally:
            watch.kill()


@pytest.mark.parametrize("flags", [[], ["--user=root:secret"]])
def test_backup_names_the_command_for_the_admin_port(cell, flags, tmp_path):
    done = synod("backup", tmp_path / "file", f"--endpoint={cell.admin}", *flags, timeout=WAIT)
    assert done.returncode == 1 and "this is the admin port. Use synod admin backup" in done.stderr
