"""`discovery watch` with a file that is a mount."""
import subprocess

from harness import DISCOVERY, eventually


def test_a_file_that_is_a_mount_is_overwritten(node, programs, tmp_path):
    node.register("demo", "a", "http://10.0.0.2")
    source, mount = tmp_path / "source", tmp_path / "mount"
    source.write_text("a text that is longer than the new one\n")
    mount.touch()
    (tmp_path / "in").write_text("{{each demo}}\n{{host}}:{{port}}\n{{end}}\n")
    watch = programs.start(
        "unshare", "--mount", "sh", "-ec", f'mount --bind {source} {mount}; exec "$@"', "-",
        DISCOVERY, "watch", "demo", "--server", node, "--env", "dev",
        "--template", tmp_path / "in", "--output", mount, stderr=subprocess.PIPE, text=True)
    eventually(lambda: source.read_text() == "10.0.0.2:80\n")
    assert "so it is overwritten" in watch.stderr.readline()
