"""Builds the Debian packages, judges them, and runs what is in them. Installs none of them.

Usage: package.py [--lintian]

The packages lie in build/release/packages/, all else in build/package-test/. systemd-analyze has its
say where it is installed, lintian when asked: it takes longer than all the rest.
"""

import contextlib
import glob
import os
import re
import shlex
import shutil
import stat
import string
import subprocess
import sys

from install import ROOT, cluster, fail, output_of, run, run_marked, say

PLACE = os.path.join(ROOT, "build", "package-test")
BUILT = os.path.join(ROOT, "build", "release", "packages")
UNPACKED = os.path.join(PLACE, "unpacked")
PACKAGES = ("quorate-server", "quorate-cli", "libquorate-dev")
# (package, path, mode): what must be there, beside much else.
FILES = (
    ("quorate-server", "usr/bin/kvd", 0o755),
    ("quorate-server", "lib/systemd/system/quorate.service", 0o644),
    ("quorate-server", "lib/systemd/system/quorate-backup.service", 0o644),
    ("quorate-server", "lib/systemd/system/quorate-backup.timer", 0o644),
    ("quorate-server", "etc/quorate/kvd.toml", 0o644),
    ("quorate-server", "etc/quorate/backup.env", 0o600),
    ("quorate-server", "usr/share/man/man8/kvd.8.gz", 0o644),
    ("quorate-cli", "usr/bin/kvctl", 0o755),
    ("quorate-cli", "usr/share/man/man1/kvctl.1.gz", 0o644),
    ("quorate-cli", "usr/share/bash-completion/completions/kvctl", 0o644),
    ("quorate-cli", "usr/share/zsh/vendor-completions/_kvctl", 0o644),
    ("quorate-cli", "usr/share/fish/vendor_completions.d/kvctl.fish", 0o644),
    ("libquorate-dev", "usr/include/quorate/client.h", 0o644),
    ("libquorate-dev", "usr/lib/libquorate.a", 0o644),
    ("libquorate-dev", "usr/lib/libquorate_testing.a", 0o644),
    ("libquorate-dev", "usr/lib/pkgconfig/quorate.pc", 0o644),
    ("libquorate-dev", "usr/share/quorate/proto/kv/v1/key_value.proto", 0o644),
)


def build_packages():
    """Name → file."""
    say("the packages, built as docs/operating/install.md says")
    for folder in (PLACE, BUILT):
        shutil.rmtree(folder, ignore_errors=True)
    os.makedirs(PLACE)
    run_marked("package", "docs/operating/install.md", ROOT)
    shutil.rmtree(os.path.join(BUILT, "_CPack_Packages"))
    found = {os.path.basename(path).split("_")[0]: path for path in glob.glob(BUILT + "/*.deb")}
    if set(found) != set(PACKAGES):
        fail(f"cpack made {sorted(found)}")
    return found


def field(package, name):
    return output_of("dpkg-deb", "-f", package, name).strip()


def check_control(packages):
    say("control files")
    version = re.search(r"project\(quorate VERSION (\S+)",
                        open(os.path.join(ROOT, "CMakeLists.txt"), encoding="utf-8").read())[1]
    for name, package in packages.items():
        if field(package, "Version") != version:
            fail(f"{name} has version {field(package, 'Version')}, the tree {version}")
    server = packages["quorate-server"]
    for needed in ("adduser", "libgrpc++", "librocksdb", "libc6"):
        if needed not in field(server, "Depends"):
            fail(f"quorate-server does not depend on {needed}: {field(server, 'Depends')}")
    if "librocksdb" in field(packages["quorate-cli"], "Depends"):
        fail("kvctl is linked with RocksDB, which it has no use for")
    for needed in ("libcurl4t64 | libcurl4", "ca-certificates", "libtinyxml2"):
        if needed not in field(packages["quorate-cli"], "Depends"):
            fail(f"quorate-cli does not depend on {needed}, which S3 needs")
    control = os.path.join(PLACE, "control")
    run("dpkg-deb", "-e", server, control)
    with open(os.path.join(control, "conffiles"), encoding="utf-8") as conffiles:
        if conffiles.read() != "/etc/quorate/backup.env\n/etc/quorate/kvd.toml\n":
            fail("the configuration is no conffile, so an upgrade would overwrite it")
    for script in ("postinst", "prerm", "postrm"):
        path = os.path.join(control, script)
        if not os.stat(path).st_mode & stat.S_IXUSR:
            fail(f"{script} is not executable")
        run("sh", "-n", path)
        with open(path, encoding="utf-8") as text:
            if re.search(r"systemctl\s.*\b(start|restart|enable)\b", text.read()):
                fail(f"{script} starts the service")
    return version


def unpack(packages):
    say("unpack")
    for name, package in packages.items():
        run("dpkg-deb", "-x", package, UNPACKED)
        if not os.path.isfile(os.path.join(UNPACKED, "usr/share/doc", name, "copyright")):
            fail(f"{name} has no copyright file")
    for name, path, mode in FILES:
        found = os.lstat(os.path.join(UNPACKED, path))
        if stat.S_IMODE(found.st_mode) != mode:
            fail(f"{name}: {path} has mode {stat.S_IMODE(found.st_mode):o}")
    for path in glob.glob(UNPACKED + "/**/*", recursive=True):
        if re.search(r"\.(cmake|pc|h|proto|toml|service)$", path):
            with open(path, encoding="utf-8") as file:
                if ROOT in file.read():
                    fail(f"{path} names {ROOT}")


def unpacked_text(path):
    with open(os.path.join(UNPACKED, path), encoding="utf-8") as file:
        return file.read()


def check_units():
    """systemd wants the program where the unit says, which is not where it was unpacked."""
    if shutil.which("systemd-analyze") is None:
        say("missing capability: systemd-analyze, to verify the unit; the rest passed")
        sys.exit(77)
    say("systemd units")
    units = {name: unpacked_text(f"lib/systemd/system/{name}")
             for name in ("quorate.service", "quorate-backup.service", "quorate-backup.timer")}
    if "ExecStart=/usr/bin/kvd " not in units["quorate.service"]:
        fail("the unit does not start /usr/bin/kvd")
    hardening = re.search(r"^CapabilityBoundingSet=\n(.+\n)+", units["quorate.service"], re.MULTILINE)[0]
    if hardening not in units["quorate-backup.service"]:
        fail("quorate-backup.service is not hardened like quorate.service")
    for name, text in units.items():
        with open(os.path.join(PLACE, name), "w", encoding="utf-8") as unit:
            unit.write(text.replace("=/usr/bin/", f"={UNPACKED}/usr/bin/"))
    said = run("systemd-analyze", "verify", "--man=no", *(os.path.join(PLACE, name) for name in units),
               stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout
    if any(name in said for name in units):
        fail(f"systemd-analyze says: {said}")


def check_lintian(packages):
    say("lintian")
    # Who answers for the packages is whoever builds them for others, and says so to CMake.
    run("lintian", "--allow-root", "--fail-on", "error", "--suppress-tags",
        "bogus-mail-host,bogus-mail-host-in-debian-changelog",
        *packages.values())


def check_backup(one):
    """Runs the commands of the backup unit with its environment file, as systemd would."""
    settings = dict(re.findall(r"^(\w+)=(.*)", unpacked_text("etc/quorate/backup.env"), re.MULTILINE))
    url = os.path.join(PLACE, "backups")
    settings.update(BACKUP_URL=url, KVCTL_ENDPOINTS=one.nodes[0].address)
    unit = unpacked_text("lib/systemd/system/quorate-backup.service")
    one.nodes[0].stop()
    program, *arguments = shlex.split(re.findall(r"^ExecStartPre=-(.*)", unit, re.MULTILINE)[0])
    waiting = subprocess.Popen([UNPACKED + program, *arguments], env=settings)
    try:
        with contextlib.suppress(subprocess.TimeoutExpired):
            waiting.wait(12)  # longer than kvctl's default timeout
        one.nodes[0].start()
        if waiting.wait(cluster.PATIENCE_S) != 0:
            fail("the backup unit gives up on a node that is still starting")
    finally:
        waiting.kill()
    for command in re.findall(r"^ExecStart=(.*)", unit, re.MULTILINE):
        words = shlex.split(string.Template(command).substitute(settings, BACKUP_ARGUMENTS=""))
        run(UNPACKED + words[0], *words[1:], env=settings)
    run(os.path.join(cluster.BIN, "kvctl"), "backup", "verify", url)


def check_run(version):
    say("the unpacked programs, with the unpacked configuration")
    cluster.BIN = os.path.join(UNPACKED, "usr/bin")
    for program, word in (("kvd", "--version"), ("kvctl", "version")):
        said = output_of(os.path.join(cluster.BIN, program), word).split()
        if version not in said:
            fail(f"{program} {word} says {said}, the package {version}")
    config = os.path.join(UNPACKED, "etc/quorate/kvd.toml")
    with open(config, encoding="utf-8") as file:
        if '\ndata-dir = "/var/lib/quorate"\n' not in file.read():
            fail("the configuration does not name the folder that the unit provides")
    if '\nallow-account = ["quorate-backup"]\n' not in unpacked_text("etc/quorate/kvd.toml"):
        fail("the configuration does not admit the account of the backup unit")
    with contextlib.closing(cluster.Cluster(nodes=1)) as one:
        one.nodes[0].start("--config", config, "--allow-account", "0")  # only installing creates that account
        one.nodes[0].wait_up()
        for words in (("init",), ("keyspace", "create", "k", "--replicas", "1"),
                      ("put", "k", "a", "b"), ("get", "k", "a")):
            done = one.kvctl(*words)
            if done.code != cluster.DONE:
                one.show_logs()
                fail(f"kvctl {' '.join(words)}: {done}")
        check_backup(one)
        code, _ = one.nodes[0].stop()
        if code != 0:
            fail(f"kvd ended with {code}")


def main(arguments):
    packages = build_packages()
    version = check_control(packages)
    unpack(packages)
    if "--lintian" in arguments:
        check_lintian(packages)
    check_run(version)
    check_units()
    say("all well")


if __name__ == "__main__":
    main(sys.argv[1:])
