"""Starts what ./dev package made, as its users do: without anything of this machine but its kernel."""

import contextlib
import json
import os
import pathlib
import re
import shutil
import ssl
import subprocess
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
PACKAGES = ROOT / "build" / "package"
sys.path.insert(0, str(ROOT / "tests" / "harness"))

from certificates import Authority  # noqa: E402
from containers import Image  # noqa: E402
from fake_aws import FakeAws  # noqa: E402
from library_members import check_counter  # noqa: E402
from processes import CALL_SECONDS, HANG_SECONDS, free_ports  # noqa: E402


def the_package(pattern):
    found = list(PACKAGES.glob(pattern))
    assert len(found) == 1, f"./dev package makes one {pattern}: {found}"
    return found[0]


def run(*command, **options):
    return subprocess.run([str(word) for word in command], check=True, capture_output=True, text=True, **options).stdout


def serve_flags(data_dir):
    client, peer = (f"http://127.0.0.1:{port}" for port in free_ports(2))
    return client, ["serve", f"--data-dir={data_dir}", f"--listen-client-urls={client}", f"--advertise-client-urls={client}",
                    f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}", f"--initial-cluster=default={peer}"]


@contextlib.contextmanager
def running_member(command, client, log):
    """Starts a member, and yields its process after a write and a read."""
    etcdctl = ["etcdctl", f"--endpoints={client}", f"--command-timeout={CALL_SECONDS}s"]
    environment = {**os.environ, "ETCDCTL_API": "3"}
    with open(log, "w") as output, subprocess.Popen([str(word) for word in command], stdout=output, stderr=output) as member:
        try:
            assert run(*etcdctl, "put", "greeting", "hello", env=environment) == "OK\n", log.read_text()
            assert run(*etcdctl, "get", "greeting", "--print-value-only", env=environment) == "hello\n"
            yield member
        finally:
            member.terminate()
            member.wait(HANG_SECONDS)


def write_and_read(command, client, log):
    with running_member(command, client, log):
        pass


def name_and_arguments(process):
    """The names that pgrep, pidof and ps read."""
    folder = pathlib.Path(f"/proc/{process.pid}")
    return (folder / "comm").read_text().strip(), (folder / "cmdline").read_text().split("\0")[:-1]


def components_of(sbom):
    return {component["name"]: component["version"] for component in json.loads(sbom.read_text())["components"]}


@pytest.fixture(scope="module")
def image(tmp_path_factory):
    if os.geteuid() != 0:
        pytest.skip("umoci unpack and chroot need root")
    return Image.unpack(the_package("*-amd64-oci.tar"), tmp_path_factory.mktemp("image"))


def inside(image, user=None):
    """The words before a command that runs in the image."""
    return ["env", "-i", f"PATH={image.environment['PATH']}", shutil.which("chroot"), f"--userspec={user or image.user}", image.root]


@pytest.fixture
def standalone(tmp_path):
    run("tar", "-C", tmp_path, "-xf", the_package("*-amd64.tar.xz"))
    (folder,) = tmp_path.iterdir()
    return folder


def check_share(share, ending):
    pages = [f"man/man1/{name}{ending}" for name in ("quorate", "quorate-serve", "quorate-member-add", "quorate-sim")]
    examples = ["quorate/monitoring/alerts.yml", "quorate/monitoring/dashboard.json", "quorate/compose/compose.yaml"]
    for name in (*pages, *examples, "bash-completion/completions/quorate", "zsh/vendor-completions/_quorate", "fish/vendor_completions.d/quorate.fish"):
        assert (share / name).stat().st_size > 0


def check_units(root):
    for name, source in ("quorate", "quorate"), ("quorate-backup", "quorate.quorate-backup"):
        assert (root / f"lib/systemd/system/{name}.service").read_text() == (ROOT / f"packaging/debian/{source}.service").read_text()


def check_manual(folder):
    """Every relative link of the manual resolves."""
    pages = [*folder.glob("*.md"), *folder.glob("docs/**/*.md")]
    linked = {(page.parent / name).resolve() for page in pages for name in re.findall(r"\]\(([\w./-]+)[#)]", page.read_text())}
    assert folder / "SECURITY.md" in linked
    assert not [target for target in linked if not target.exists()]


def test_debian_package(tmp_path):
    package = the_package("quorate_*_amd64.deb")
    said = subprocess.run(["lintian", "--fail-on", "error", package], capture_output=True, text=True)
    assert said.returncode == 0, said.stdout
    run("dpkg", "-x", package, tmp_path / "root")
    assert (tmp_path / "root/usr/bin/etcd").readlink() == pathlib.Path("quorate")
    check_share(tmp_path / "root/usr/share", ".1.gz")
    check_units(tmp_path / "root")
    check_manual(tmp_path / "root/usr/share/doc/quorate")
    assert f"libstdc++.so.6 => {tmp_path}/root/" in run("ldd", tmp_path / "root/usr/bin/quorate"), "Debian's is too old"
    client, flags = serve_flags(tmp_path / "data")
    write_and_read([tmp_path / "root/usr/bin/quorate", *flags], client, tmp_path / "log")


def test_the_example_in_the_package_of_the_library_builds_and_runs(tmp_path):
    """Without lintian, which can take many minutes for large archives of C++."""
    run("dpkg", "-x", the_package("libquorate-dev_*_amd64.deb"), tmp_path / "root")
    usr = tmp_path / "root/usr"
    (shared,) = usr.glob("lib*/**/libquorate_c.so.1")
    assert "libstdc++" not in run("ldd", shared), "Debian's is too old"
    run("cmake", "-S", usr / "share/doc/libquorate-dev/examples/counter", "-B", tmp_path / "counter", f"-DCMAKE_PREFIX_PATH={usr}")
    run("cmake", "--build", tmp_path / "counter", "--target", "counter")
    check_counter(tmp_path / "counter/counter", tmp_path)


def test_the_units_sandbox_and_settings_are_known_to_systemd(tmp_path):
    unit = tmp_path / "quorate.service"
    text = (ROOT / "packaging/debian/quorate.service").read_text()
    unit.write_text(text.replace("/usr/bin/quorate", "/bin/true").replace("Documentation=man:quorate(1)\n", ""))
    said = subprocess.run(["systemd-analyze", "verify", unit], capture_output=True, text=True)
    assert "quorate.service" not in said.stderr, said.stderr


@pytest.mark.skipif(os.geteuid() != 0, reason="chroot needs root")
def test_tarball_in_an_empty_root_directory(standalone, tmp_path):
    assert shutil.which("ldd"), "this machine has a C library; the root directory below has none"
    client, flags = serve_flags("/data")
    write_and_read(["chroot", standalone, "/bin/quorate", *flags], client, tmp_path / "log")


@pytest.mark.skipif(os.geteuid() != 0, reason="chroot needs root")
def test_tarball_has_the_library_for_kerberos(standalone):
    (standalone / "jaas.conf").write_text("Server { x.Krb5LoginModule required useKeyTab=true keyTab=\"/none\"; };")
    _, flags = serve_flags("/data")
    member = subprocess.run(["chroot", standalone, "/bin/quorate", *flags, f"--zookeeper-listen=127.0.0.1:{free_ports(1)[0]}",
                             "--zookeeper-jaas-file=/jaas.conf"], capture_output=True, text=True, timeout=60)
    assert member.returncode == 1 and "the keys in '/none' cannot be used" in member.stderr, member.stderr


@pytest.mark.skipif(os.geteuid() != 0, reason="chroot needs root")
def test_tarball_has_the_simulator(standalone):
    command = ["chroot", standalone, "/bin/quorate", "sim", "run", "--seed", "3"]
    assert "clean: no rule was broken" in subprocess.run(command, capture_output=True, text=True, timeout=60).stdout


def test_the_tarball_searches_no_other_folder_for_libraries(standalone):
    folder = standalone / "lib/quorate"
    for file in folder / "quorate", folder / "quorate-sim", folder / "libstdc++.so.6", folder / "libgcc_s.so.1":
        assert "PATH" not in run("readelf", "--dynamic", file), file.name


def test_tarball_has_manual_pages_completions_and_units(standalone):
    check_share(standalone / "share", ".1")
    check_units(standalone)
    check_manual(standalone)


@pytest.mark.skipif(os.geteuid() != 0, reason="chroot needs root")
def test_tarball_finds_the_certificate_authorities_of_each_distribution(standalone, tmp_path):
    """S3 is reached through libcurl, and a member through OpenSSL."""
    authority, stranger = Authority(tmp_path / "certificates"), Authority(tmp_path / "certificates", "stranger")
    authority.issue("server", "server")
    certificate, key = authority.path("server"), authority.path("server-key")
    hashed_name = run("openssl", "x509", "-hash", "-noout", "-in", authority.path("ca")).strip() + ".0"
    aws, context = FakeAws(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    aws.socket, aws.url = context.wrap_socket(aws.socket, server_side=True), aws.url.replace("http:", "https:")
    plain, flags = serve_flags(tmp_path / "data")
    secure = f"https://127.0.0.1:{free_ports(1)[0]}"
    flags = [f"{flag},{secure}" if flag.startswith("--listen-client-urls") else flag for flag in flags]

    def trusts(files, **variables):
        shutil.rmtree(standalone / "etc")
        for path, owner in files.items():
            (standalone / path).parent.mkdir(parents=True, exist_ok=True)
            (standalone / path).write_text(owner.text)
        commands = ["backup", "check", "s3://bucket"], ["member", "list", f"--endpoints={secure}"]
        done = [subprocess.run([shutil.which("chroot"), standalone, "/bin/quorate", *words], env=aws.repository().variables | variables,
                               capture_output=True, text=True, timeout=120) for words in commands]
        assert done[0].returncode == done[1].returncode, done
        assert "retrying" not in done[0].stderr
        return done[0].returncode == 0

    debian = "etc/ssl/certs/ca-certificates.crt"
    with aws, running_member([standalone / "bin/quorate", *flags, f"--cert-file={certificate}", f"--key-file={key}"], plain, tmp_path / "log"):
        for path in (debian, "etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "etc/pki/tls/certs/ca-bundle.crt", "etc/ssl/ca-bundle.pem",
                     "etc/ssl/cert.pem", f"etc/ssl/certs/{hashed_name}"):
            assert trusts({path: authority}), path
        assert not trusts({debian: stranger})
        assert trusts({debian: stranger, "etc/own.pem": authority}, SSL_CERT_FILE="/etc/own.pem")
        assert not trusts({debian: authority, "etc/own.pem": stranger}, SSL_CERT_FILE="/etc/own.pem")
        assert not trusts({debian: authority}, SSL_CERT_FILE="/etc/missing.pem")
        assert trusts({f"etc/own/{hashed_name}": authority}, SSL_CERT_DIR="/etc/none:/etc/own")


def test_the_symbols_fit_the_programs_of_each_package(tmp_path, standalone, image):
    (symbols := tmp_path / "symbols").mkdir()
    run("tar", "-C", symbols, "-xf", the_package("*-amd64-symbols.tar.xz"))
    run("dpkg", "-x", the_package("quorate_*_amd64.deb"), tmp_path / "deb")
    for folder in (tmp_path / "deb/usr/bin", standalone / "lib/quorate", image.root / "usr/local/bin"):
        for program in ("quorate", "quorate-sim"):
            build_id = re.findall(r"Build ID: (\w+)", run("readelf", "--notes", folder / program))[0]
            entry = re.findall(r"Entry point address: +(\w+)", run("readelf", "--file-header", folder / program))[0]
            debug_file = symbols / ".build-id" / build_id[:2] / f"{build_id[2:]}.debug"
            assert debug_file.samefile(symbols / f"{program}.debug")
            assert run("addr2line", "-fe", debug_file, entry).startswith("_start\n")


def test_the_checksums_cover_every_package():
    listed = run("sha256sum", "--check", "SHA256SUMS", cwd=PACKAGES)
    for pattern in ("quorate_*_amd64.deb", "libquorate-dev_*_amd64.deb", "*-amd64.tar.xz", "*-amd64-symbols.tar.xz", "*-amd64-oci.tar",
                    "*-amd64.cdx.json", "*.tgz"):
        assert f"{the_package(pattern).name}: OK" in listed


def test_each_library_in_the_tarball_is_in_the_sbom_and_has_its_license(standalone):
    packages = set(components_of(standalone / "lib/quorate/sbom.json"))
    assert packages <= set(components_of(the_package("*-amd64.cdx.json")))
    assert packages == {path.name for path in (standalone / "lib/quorate/licenses").iterdir()}
    assert (standalone / "lib/quorate/common-licenses/LGPL-2.1").exists()
    described = {pathlib.Path(path).name for path in run("dpkg-query", "--listfiles", *packages - {"gcc"}).splitlines()}
    assert "gcc" in packages
    assert {path.name for path in (standalone / "lib/quorate").glob("*.so*")} - described == {"libstdc++.so.6", "libgcc_s.so.1"}


def test_tarball_through_links(standalone, tmp_path):
    """`quorate dev` starts its nodes through the launcher, also if that was found through a link."""
    (tmp_path / "q").symlink_to(standalone / "bin/quorate")
    try:
        assert "leader" in run(tmp_path / "q", "dev", "up", "--data-dir", tmp_path / "cluster")
    finally:
        run(tmp_path / "q", "dev", "down", "--data-dir", tmp_path / "cluster")


def test_a_process_of_the_tarball_has_the_name_of_its_command(standalone, tmp_path):
    client, (serve, *flags) = serve_flags(tmp_path / "data")
    for program, words in (standalone / "bin/quorate", [serve, *flags]), (standalone / "bin/etcd", flags):
        with running_member([program, *words], client, tmp_path / "log") as member:
            name, arguments = name_and_arguments(member)
            assert (name, arguments[0]) == (program.name, str(program))


def test_the_image_runs_without_root(image, tmp_path):
    assert image.command[:2] == ["quorate", "serve"]
    assert not any((image.root / folder / "sh").exists() for folder in ("bin", "usr/bin", "usr/local/bin")), "no shell"
    client, flags = serve_flags("/var/lib/quorate/member")
    with running_member([*inside(image, "65532:65532"), "quorate", *flags], client, tmp_path / "log") as member:
        assert name_and_arguments(member) == ("quorate", ["quorate", *flags])


def test_the_image_runs_the_commands_of_etcds_image(image, tmp_path):
    (image.root / "var/lib/etcd").mkdir(mode=0o700)  # belongs to root, as under kubeadm
    client, (_, *flags) = serve_flags("/var/lib/etcd")
    with running_member([*inside(image), "etcd", *flags], client, tmp_path / "log") as member:
        assert name_and_arguments(member) == ("etcd", ["etcd", *flags])
        run(*inside(image), "etcdctl", f"--endpoints={client}", "snapshot", "save", "/tmp/backup")
    assert json.loads(run(*inside(image), "etcdutl", "snapshot", "status", "/tmp/backup", "--write-out=json"))["revision"] == 2


def test_each_module_of_etcds_tools_is_in_the_sbom_and_has_its_license(image):
    folder = image.root / "usr/local/lib/quorate"
    components = components_of(folder / "sbom.json")
    assert components == components_of(the_package("*-amd64.cdx.json"))
    build_info = run("go", "version", "-m", image.root / "usr/local/bin")
    linked = dict(re.findall(r"^\t(?:mod|dep)\t(\S+)\t(\S+)", build_info, re.M))
    assert {"go.etcd.io/etcd/etcdctl/v3", "go.etcd.io/etcd/etcdutl/v3"} <= set(linked)
    assert linked.items() <= components.items()
    for name in ("stdlib", *linked):
        assert list((folder / "licenses" / name).glob("LICENSE*")), name
