"""Makes the Debian packages and installs them with dpkg: usage: test_package.py BUILD.

The installation happens for real, but into a copy: in a mount and network namespace of its own, an
overlay over / takes every change and goes with the namespace. Needs root, or sudo that asks for no
password. Where there is neither, or the kernel refuses the overlay, the content of the packages is
checked and the rest is skipped, with the reason (exit code 77).
"""

import os
import pathlib
import platform
import re
import runpy
import shutil
import subprocess
import sys
import tempfile
import types

from support import skips
from support.servers import ROOT

HERE = pathlib.Path(__file__).resolve().parent

# Runs $3… with an overlay over / at $1, and the folder $2 in it as /mnt. (What is mounted below /
# is not part of the overlay.)
ENTER = """
set -e
mount -t tmpfs tmpfs "$1"
mkdir "$1/upper" "$1/work" "$1/root"
mount -t overlay overlay -o "lowerdir=/,upperdir=$1/upper,workdir=$1/work" "$1/root"
mount --rbind /proc "$1/root/proc"
mount --rbind /dev "$1/root/dev"
mount --bind "$2" "$1/root/mnt"
root=$1/root
shift 2
exec chroot "$root" "$@"
"""

UNITS = ("./lib/systemd/system" if platform.freedesktop_os_release().get("VERSION_ID") == "12"
         else "./usr/lib/systemd/system")
SERVER_FILES = {
    "./usr/bin/troupe", "./usr/lib/libtroupe.so", "./usr/share/troupe/default.yaml",
    "./usr/lib/troupe/libstdc++.so.6", "./usr/share/troupe/configs/parcels/centre.py",
    "./usr/share/troupe/configs/orders/manage.py", "./usr/share/troupe/configs/orders/README.md",
    f"{UNITS}/troupe.service", "./usr/share/troupe/configs/single.yaml",
    f"{UNITS}/troupe-zookeeper.service", f"{UNITS}/troupe-worker.service",
    f"{UNITS}/troupe-worker@.service",
    f"{UNITS}/troupe-backup.service", f"{UNITS}/troupe-backup.timer",
    "./usr/share/doc/troupe/copyright", "./usr/share/doc/troupe/operate/operations.md",
    "./usr/share/doc/troupe/changelog.Debian.gz", "./usr/share/man/man1/troupe.1.gz",
    "./usr/share/bash-completion/completions/troupe", "./usr/share/zsh/vendor-completions/_troupe",
    "./usr/share/doc/troupe/README.md", "./usr/share/troupe/runtime/client/go/go.mod",
    "./usr/share/troupe/runtime/client/java/pom.xml",
    "./usr/share/troupe/runtime/client/java/src/main/java/troupe/Client.java",
    "./usr/share/troupe/runtime/client/node/package-lock.json",
    "./usr/share/troupe/runtime/client/node/src/index.ts",
    "./usr/share/troupe/runtime/client/python/pyproject.toml",
}
DEVELOPMENT_FILES = {
    "./usr/include/troupe/embed/deployment.hpp", "./usr/include/troupe/sdk/plugin.h",
    "./usr/lib/cmake/Troupe/TroupeConfig.cmake", "./usr/share/troupe/schemas/txn.capnp",
}
HOST_LIBRARIES = {"libc", "libm", "libpthread", "libgcc_s", "libssl", "libcrypto", "libz",
                  "libzstd", "libdl"}


def run(*command, **options):
    done = subprocess.run([str(word) for word in command], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, check=False, **options)
    if done.returncode != 0:
        sys.exit(f"{' '.join(map(str, command))}: exit code {done.returncode}:\n{done.stdout}")
    return done.stdout


def check(condition, what):
    if not condition:
        sys.exit(f"FAILED: {what}")
    print(f"ok: {what}", flush=True)


def skip(reason):
    skips.skip_suite(reason)


def make_packages(build, folder):
    """Packs what is built; gives the paths of the three packages."""
    # Without compression, packing, lintian and each of the many installations are quicker.
    run("cpack", "-G", "DEB", "--config", build / "CPackConfig.cmake", "-B", folder / "work",
        "-D", f"CPACK_OUTPUT_FILE_PREFIX={folder}",
        "-D", "CPACK_DEBIAN_COMPRESSION_TYPE=none", cwd=folder)
    found = sorted(folder.glob("*.deb"))
    names = [path.name.split("_")[0] for path in found]
    check(names == ["libtroupe-dev", "python3-troupe", "troupe"],
          "there are packages for C++ development, for Python and for the server")
    return found


def check_content(development, server):
    def files(package):
        lines = run("dpkg-deb", "--contents", package).splitlines()
        return {line.split()[5]: line.split()[:2] for line in lines if line[0] != "d"}
    listed = files(server)
    check(SERVER_FILES <= set(listed), "the server's package has all its files")
    check(not any(name.startswith(("./usr/include/", "./usr/lib/cmake/")) for name in listed),
          "and none for building")
    check(DEVELOPMENT_FILES <= set(files(development)), "libtroupe-dev has headers and CMake's")
    check("catch2" in run("dpkg-deb", "--field", development, "Recommends"),
          "it recommends what a new plugin's tests need")
    check(all(owner == "root/root" for _, owner in listed.values()), "all belong to root")
    depends = run("dpkg-deb", "--field", server, "Depends")
    check(all(name in depends for name in ("libcaf-core", "libcapnp", "libmimalloc", "libc6")),
          f"dependencies are found out: {depends.strip()[:60]}…")


def check_archive(build, tree):
    """`./dev archive-test` runs the archive on other systems; this checks its content."""
    run(ROOT / "runtime/tooling/packaging/archive_tree.sh", build, tree, platform.machine(), "", "")
    loaded = dict(re.findall(r"(\S+) => (.*) \(0x", run("ldd", tree / "bin/troupe")))
    from_host = {name.split(".")[0] for name, path in loaded.items()
                 if not path.startswith(str(tree))}
    check(from_host and from_host <= HOST_LIBRARIES,
          f"the archive takes only {sorted(from_host)} from the host")
    run(tree / "bin/troupe", "check", tree / "share/troupe/configs/single.yaml")
    run("sha256sum", "--check", "--quiet", "SHA256SUMS", cwd=tree)
    check(any((tree / "share/doc/troupe/licenses").glob("libcaf-core*.txt")),
          "it loads its plugins, and has checksums and licences")
    paths = re.findall(r"(?:bin|share)/[\w./]+", (tree / "README.md").read_text())
    check(paths and all((tree / path).exists() for path in paths),
          "it has a README, and every path that the README names")


def check_manual(share):
    check_links = runpy.run_path(str(ROOT / "test/lint/tidy/links.py"))["check_links"]
    files = [types.SimpleNamespace(path=str(path.relative_to(share)), suffix=path.suffix,
                                   text=path.read_text() if path.suffix == ".md" else "")
             for path in share.rglob("*")
             if path.is_file() and not path.is_relative_to(share / "troupe/runtime")]
    dead = [f"{file.path}:{line}: {problem}" for file, line, problem in check_links(files)]
    check(files and not dead, "\n".join(["the packaged manual has no dead link", *dead]))


def check_policy(development, python, server):
    version = run("dpkg-deb", "--field", server, "Version").strip()
    changelog = ROOT / "runtime/tooling/packaging/changelog"
    check(run("dpkg-parsechangelog", "-l", changelog, "-S", "Version").strip() == version,
          f"the newest entry of the Debian changelog is for {version}")
    if not shutil.which("lintian"):
        skip("lintian is not installed")
    # make_packages has turned the compression off.
    uncompressed = "uses-no-compression-for-data-tarball,uses-no-compression-for-control-tarball"
    run("lintian", "--fail-on", "error", "--suppress-tags", uncompressed, development, python,
        server)
    print("ok: lintian reports no error", flush=True)


def as_root():
    """The words before a command that make it root's, or None."""
    if os.geteuid() == 0:
        return []
    if shutil.which("sudo") and subprocess.run(["sudo", "-n", "true"], check=False,
                                               stderr=subprocess.DEVNULL).returncode == 0:
        return ["sudo", "-n", "env", f"PATH={os.environ['PATH']}:/usr/sbin"]  # For the compiler.
    return None


def enter(prefix, folder, *command):
    for name in ("root", "mnt"):
        (folder / name).mkdir(exist_ok=True)
    return [*prefix, "unshare", "--mount", "--net", "sh", "-c", ENTER, "sh",
            str(folder / "root"), str(folder / "mnt"), *command]


def main():
    build = pathlib.Path(sys.argv[1]).resolve()
    for tool in ("dpkg-deb", "dpkg-shlibdeps", "file", "patchelf"):
        if not shutil.which(tool):
            skip(f"{tool} is not installed; apt-get install dpkg-dev file patchelf")
    with tempfile.TemporaryDirectory(prefix="troupe-package-") as name:
        folder = pathlib.Path(name)
        packages = make_packages(build, folder)
        development, _, server = packages
        check_content(development, server)
        check_archive(build, folder / "with a space")
        check_manual(folder / "with a space/share")
        check_policy(*packages)
        prefix = as_root()
        if prefix is None:
            skip("installing needs root, or sudo without a password")
        tried = subprocess.run(enter(prefix, folder, "true"), stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, text=True, check=False)
        if tried.returncode != 0:
            skip(f"this system allows no overlay over /: {tried.stdout.strip()}")
        if not shutil.which("ip"):
            skip("iproute2 is not installed")
        for path in (*packages, HERE / "installed_package.py", HERE / "systemctl.sh"):
            shutil.copy(path, folder / "mnt")
        shutil.copytree(HERE.parent / "parts" / "application", folder / "mnt" / "application")
        done = subprocess.run(enter(prefix, folder, "/usr/bin/python3", "-W", "ignore", "-B",
                                    "/mnt/installed_package.py",
                                    *(f"/mnt/{path.name}" for path in packages)), check=False)
        if done.returncode == 0 and not shutil.which("systemd-analyze"):
            sys.exit(skips.report([("verify the unit file", "systemd is not installed")],
                                  any_passed=True))
        sys.exit(done.returncode)


if __name__ == "__main__":
    main()
