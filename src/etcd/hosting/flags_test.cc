// Flags, ETCD_* variables and configuration files: effects, warnings and errors.

#include "etcd/hosting/flags.h"

#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>
#include <unistd.h>

#include "server/config/flag_parser.h"
#include "server/config/server_flags.h"
#include "server/config/settings_report.h"

namespace quorate::etcd {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace): durations read as words

struct Options : server::ServerOptions, EtcdOptions {};
struct Parsed : server::ParsedFlags {
  Options options;
};
using Values = decltype(server::EnvironmentVariables::values);

Result<Parsed> parse_all(const std::vector<std::string>& arguments, const Values& variables) {
  Parsed parsed;
  server::Flags flags = server::server_flags(parsed.options);
  std::ranges::move(etcd_flags(parsed.options), std::back_inserter(flags));
  const Result<server::ParsedFlags> notes = server::parse_flags(flags, arguments, {"ETCD_", variables});
  QUORATE_TRY(notes);
  static_cast<server::ParsedFlags&>(parsed) = *notes;
  return parsed;
}

class FlagsTest : public ::testing::Test {
 protected:
  ~FlagsTest() override { std::filesystem::remove(file_); }

  static Parsed parse(const std::vector<std::string>& arguments, const Values& variables = {}) {
    const Result<Parsed> parsed = parse_all(arguments, variables);
    EXPECT_TRUE(parsed.has_value()) << (parsed ? "" : parsed.error().text);
    return parsed.value_or(Parsed{});
  }
  Parsed parse_file(const std::string& text) {
    std::ofstream(file_) << text;
    return parse({"--config-file", file_});
  }
  /// The error text for wrong flags.
  static std::string refusal(const std::vector<std::string>& arguments, const Values& variables = {}) {
    Result<Parsed> parsed = parse_all(arguments, variables);
    const auto compaction = parsed ? parsed->options.auto_compaction() : std::unexpected(parsed.error());
    const Status completed =
        compaction ? server::complete_options(parsed->options) : std::unexpected(compaction.error());
    return completed ? "accepted" : completed.error().text;
  }
  std::string refusal_of_file(const std::string& text) {
    std::ofstream(file_) << text;
    return refusal({"--config-file=" + file_});
  }

  const std::string file_ = ::testing::TempDir() + "quorate_flags_test_" + std::to_string(::getpid()) + ".yaml";
};

void expect_text(const std::string& text, std::initializer_list<std::string_view> words) {
  for (const std::string_view word : words) {
    EXPECT_NE(text.find(word), std::string::npos) << "'" << word << "' is not in: " << text;
  }
}

TEST_F(FlagsTest, AFlagItsVariableAndItsKeyMeanTheSame) {
  for (const Parsed& parsed :
       {parse({"--watch-progress-notify-interval=5s", "--pre-vote=false", "-max-txn-ops", "7"}),
        parse({},
              {{"ETCD_WATCH_PROGRESS_NOTIFY_INTERVAL", "5s"}, {"ETCD_PRE_VOTE", "false"}, {"ETCD_MAX_TXN_OPS", "7"}}),
        parse({"--experimental-watch-progress-notify-interval=5s", "--pre-vote=F", "--max-txn-ops=7"}),
        parse_file("watch-progress-notify-interval: 5000000000\npre-vote: false\nmax-txn-ops: 7\n")}) {
    EXPECT_EQ(parsed.options.progress_interval, 5s);
    EXPECT_FALSE(parsed.options.replication.pre_vote);
    EXPECT_EQ(parsed.options.max_txn_ops, 7U);
  }
}

TEST_F(FlagsTest, TheCommandLineWinsOverTheEnvironmentAndTheFileOverBoth) {
  EXPECT_EQ(parse({"--name=a"}, {{"ETCD_NAME", "b"}}).options.member.name, "a");
  EXPECT_EQ(parse({"--client-cert-auth=false"}, {{"ETCD_CLIENT_CERT_AUTH", "true"}}).options.member.name, "default");
  std::ofstream(file_) << "name: c\n";
  const Parsed parsed = parse({"--name=a"}, {{"ETCD_MAX_WALS", "9"}, {"ETCD_PORT", "1"}, {"ETCD_CONFIG_FILE", file_}});
  EXPECT_EQ(parsed.options.member.name, "c");
  EXPECT_EQ(parsed.overridden, (std::vector<std::string>{"ETCD_MAX_WALS", "--name"}));
}

TEST_F(FlagsTest, TlsSettingsComeFromEverySource) {
  for (const Parsed& parsed :
       {parse({"--client-cert-auth", "--trusted-ca-file=/ca", "--peer-cert-allowed-cn=a,b"}),
        parse({}, {{"ETCD_CLIENT_CERT_AUTH", "true"},
                   {"ETCD_TRUSTED_CA_FILE", "/ca"},
                   {"ETCD_PEER_CERT_ALLOWED_CN", "a, b"}}),
        parse_file("client-transport-security:\n  client-cert-auth: true\n  trusted-ca-file: /ca\n"
                   "peer-transport-security: {allowed-cn: [a, b]}\n")}) {
    EXPECT_TRUE(parsed.options.clients.tls.settings.client_cert_auth);
    EXPECT_FALSE(parsed.options.peers.tls.settings.client_cert_auth);
    EXPECT_EQ(parsed.options.clients.tls.settings.trusted_ca_file, "/ca");
    EXPECT_EQ(parsed.options.peers.tls.settings.allowed_cns, (std::vector<std::string>{"a", "b"}));
    EXPECT_TRUE(parsed.options.peers.tls.settings.check_client_address);
  }
  const Options file = parse_file(
                           "client-transport-security: {allowed-cn: a, allowed-hostname: b, auto-tls: true}\n"
                           "peer-transport-security: {skip-client-san-verification: true, cert-file: c}\n"
                           "tls-min-version: TLS1.3\n")
                           .options;
  EXPECT_EQ(file.clients.tls.settings.allowed_cns, std::vector<std::string>{"a"});
  EXPECT_EQ(file.clients.tls.settings.allowed_hostnames, std::vector<std::string>{"b"});
  EXPECT_TRUE(file.clients.tls.is_automatic);
  EXPECT_FALSE(file.peers.tls.settings.check_client_address);
  EXPECT_EQ(file.peers.tls.settings.cert_file, "c");
  EXPECT_EQ(file.clients.tls.settings.min_version, "TLS1.3");
  EXPECT_EQ(file.peers.tls.settings.min_version, "TLS1.3");
}

TEST_F(FlagsTest, TlsIsNeverReplacedByPlaintext) {
  const auto problem = [this](const std::vector<std::string>& flags) {
    Options options = parse(flags).options;
    const Status completed = server::complete_options(options);
    return completed ? "" : completed.error().text;
  };
  const std::string client = "--listen-client-urls=https://localhost:2379";
  const std::string advertised = "--advertise-client-urls=https://localhost:2379";
  expect_text(problem({client, advertised}), {"https://localhost:2379 needs a certificate", "--cert-file"});
  EXPECT_EQ(problem({client, advertised, "--cert-file=a", "--key-file=b"}), "");
  EXPECT_EQ(problem({client, advertised, "--auto-tls"}), "");
  expect_text(problem({"--listen-peer-urls=https://localhost:2380"}), {"--peer-cert-file"});
  expect_text(problem({"--tls-min-version=TLS1.3", "--tls-max-version=TLS1.2"}), {"is higher than"});
}

TEST_F(FlagsTest, SecurityFlagsWithoutEffectAreRefused) {
  expect_text(refusal({"--auth-token=bearer"}), {"--auth-token=bearer", "must be simple, or jwt"});
  expect_text(refusal({"--bcrypt-cost=32"}), {"must be 4 to 31"});
  expect_text(refusal({"--discovery=https://discovery.etcd.io/a"}), {"--discovery-token"});
  expect_text(refusal_of_file("discovery-config: {token: a, client: {endpoints: [b], auth: {username: c}}}"),
              {"--discovery-user=c", "TLS and authentication are not supported"});
  EXPECT_EQ(refusal({"--client-cert-auth=false", "--auth-token=simple", "--host-whitelist=*", "--cert-file="}),
            "accepted");
}

TEST_F(FlagsTest, OriginsAndTracesHaveTheirForms) {
  const Options options =
      parse({"--cors=https://ui.example:443, http://other.example:8080", "--host-whitelist=a,b"}).options;
  EXPECT_EQ(options.clients.cors, (std::vector<std::string>{"https://ui.example", "http://other.example:8080"}));
  EXPECT_EQ(options.clients.host_whitelist, (std::vector<std::string>{"a", "b"}));
  for (const char* value : {"ui.example", "https://", "https://ui.example/path", "ftp://ui.example", "://"}) {
    expect_text(refusal({std::string("--cors=") + value}), {"must be * or origins"});
  }
  expect_text(refusal({"--distributed-tracing-address=collector"}), {"must be HOST:PORT"});
  expect_text(refusal({"--distributed-tracing-sampling-rate=1000001"}), {"must be at most 1000000"});
}

TEST_F(FlagsTest, IgnoredTuningFlagsAreNamedUnlessTheyHaveTheDefault) {
  EXPECT_TRUE(parse({"--snapshot-count=10000", "--logger=zap", "--log-outputs=stderr", "--socket-reuse-port=0",
                     "--compact-hash-check-time=60s"})
                  .without_effect.empty());
  const Parsed parsed = parse({"--snapshot-count", "50000"}, {{"ETCD_MEMORY_MLOCK", "true"}});
  ASSERT_EQ(parsed.without_effect.size(), 2U);
  EXPECT_EQ(parsed.without_effect[0], "--memory-mlock=true (memory is not locked; disable swap instead)");
  expect_text(parsed.without_effect[1], {"--snapshot-count=50000", "the log is truncated"});
}

TEST_F(FlagsTest, DiscoveryIsSetByFlagsOrFile) {
  for (const Parsed& parsed : {parse({"--discovery-token=a", "--discovery-endpoints=b:1,c:1"}),
                               parse_file("discovery-config: {token: a, client: {endpoints: ['b:1', 'c:1']}}")}) {
    EXPECT_EQ(parsed.options.discovery.token, "a");
    EXPECT_EQ(parsed.options.discovery.endpoints, (std::vector<std::string>{"b:1", "c:1"}));
  }
}

TEST_F(FlagsTest, LogsAndMetricsAreSetAsInEtcd) {
  const Options options =
      parse({"--metrics=extensive", "--log-outputs=stdout,/var/log/etcd.log", "--enable-log-rotation",
             "--log-rotation-config-json", R"({"maxsize": 5, "compress": true})", "--log-level=panic",
             "--experimental-warning-apply-duration=1s", "--experimental-initial-corrupt-check=true",
             "--feature-gates=CompactHashCheck=true"})
          .options;
  EXPECT_TRUE(options.has_extensive_metrics);
  EXPECT_EQ(options.log.outputs, (std::vector<std::string>{"stdout", "/var/log/etcd.log"}));
  EXPECT_TRUE(options.log.rotates && options.log.rotation.compresses);
  EXPECT_EQ(options.log.rotation.max_megabytes, 5U);
  EXPECT_EQ(options.log.level, "panic");
  EXPECT_EQ(options.warning_apply, 1s);
  EXPECT_TRUE(options.features.checks_at_start() && options.features.compares_compacted());
  expect_text(refusal({"--metrics=all"}), {"--metrics=all", "basic or extensive"});
  EXPECT_EQ(parse({"--logger=capnslog", "--debug", "--log-package-levels=a=DEBUG"}).without_effect.size(), 3U);
  expect_text(refusal({"--feature-gates=Nothing=true"}), {"unrecognized feature gate: Nothing"});
}

TEST_F(FlagsTest, UnknownVariablesAreNamedAndUnknownFlagsAreErrors) {
  const Parsed parsed =
      parse({}, {{"ETCD_PORT", "tcp://10.0.0.1:2379"}, {"ETCD_SERVICE_HOST", "10.0.0.1"}, {"ETCD_NAME", ""}});
  EXPECT_EQ(parsed.unknown_variables, (std::vector<std::string>{"ETCD_PORT", "ETCD_SERVICE_HOST"}));
  EXPECT_EQ(parsed.options.member.name, "default") << "an empty variable is none";
  expect_text(refusal({"--listen-client-url=http://a:1"}), {"unknown flag", "--listen-client-urls"});
  expect_text(refusal({"--pre-vote", "false"}), {"unexpected argument `false`"});
  expect_text(refusal({"--name"}), {"--name needs a value"});
}

TEST_F(FlagsTest, UnknownKeysOfAFileAreNamed) {
  const Parsed parsed = parse_file(
      "name: n1\ndebug: false\nlog-package-levels:\nnam: a\nnothing: {a: {b: c}}\nmore: [{a: b}, [c]]\n"
      "peer-transport-security: {peer-client-cert-auth: true, other: 1}\n");
  EXPECT_EQ(parsed.unknown_keys,
            (std::vector<std::string>{"nam (did you mean name?)", "nothing", "more", "peer-other"}));
  EXPECT_EQ(parsed.options.member.name, "n1");
  EXPECT_TRUE(parsed.options.peers.tls.settings.client_cert_auth)
      << "many files have this key, which repeats that of its map";
}

TEST_F(FlagsTest, OnlyVariablesOfEtcdAreRead) {
  const char* const environment[] = {"HOME=/root", "ETCD_NAME=a=b", "ETCDCTL_API=3", "ETCD_", nullptr};
  EXPECT_EQ(server::read_environment("ETCD_", environment).values, (Values{{"ETCD_NAME", "a=b"}}));
}

TEST_F(FlagsTest, InAFileAnEmptyKeyMeansTheDefaultAndListsAreAllowed) {
  const Parsed parsed = parse_file(
      "name: n1\ndata-dir:\nwal-dir:\ndiscovery:\ninitial-cluster: ''\nlog-outputs: [stderr]\n"
      "client-transport-security:\npeer-transport-security: {cert-file: , client-cert-auth: false}\n"
      "listen-client-urls: [http://a:1, http://b:2]\n");
  EXPECT_TRUE(parsed.without_effect.empty());
  EXPECT_TRUE(parsed.options.member.data_dir.empty());
  ASSERT_EQ(parsed.options.clients.listen_urls.size(), 2U);
  EXPECT_EQ(parsed.options.clients.listen_urls[1].text(), "http://b:2");
  EXPECT_EQ(parse_file(R"({"name": "json"})").options.member.name, "json");
}

TEST_F(FlagsTest, AFileMayUseAllOfYaml) {
  for (const char* text : {"x: &tls {client-cert-auth: true}\nclient-transport-security:\n  <<: *tls\ndata-dir: /d\n",
                           "a: &a {data-dir: /d}\nb: &b {data-dir: /e, client-cert-auth: on}\n<<: [*a, *b]\n",
                           "\xEF\xBB\xBF"
                           "Client-Transport-Security:\r  Client-Cert-Auth: Yes\rDATA-DIR: >\r  /d\r",
                           "data-dir:\ndata-dir: /e\ndata-dir: /d\nData-Dir:\nclient-cert-auth: y\n---\n"}) {
    const Options options = parse_file(text).options;
    EXPECT_EQ(options.member.data_dir, "/d") << text;
    EXPECT_TRUE(options.clients.tls.settings.client_cert_auth) << text;
  }
  const Options options =
      parse_file(
          "quota-backend-bytes: 8e+09\nmax-request-bytes: 2MiB\nmax-txn-ops: 7\nmax-txn-ops:\n"
          "watch-progress-notify-interval: 5e9\ninitial-cluster: |\n  a=HTTP://a:1,\n  b=http://b:1\n")
          .options;
  EXPECT_EQ(options.quota_backend_bytes, 8'000'000'000);
  EXPECT_EQ(options.clients.max_request_bytes, 2U << 20);
  EXPECT_EQ(options.max_txn_ops, 128U);
  EXPECT_EQ(options.progress_interval, 5s);
  EXPECT_EQ(options.member.initial_cluster.at(1).name, "b");
  EXPECT_EQ(parse({"--quota-backend-bytes=-1"}).options.quota_backend_bytes, -1);
  expect_text(refusal({"--max-txn-ops=0100"}), {"octal"});
}

TEST_F(FlagsTest, ACriticalKeyIsNeverDropped) {
  expect_text(refusal_of_file("name: a\ndata-dir: /d\ndata-dir:\n"), {file_ + ", line 2", "data-dir would be dropped"});
  expect_text(
      refusal_of_file("peer-transport-security: {trusted-ca-file: a}\npeer-transport-security: {auto-tls: true}"),
      {"peer-trusted-ca-file would be dropped"});
  expect_text(refusal_of_file("a: &a {data-dir: /e}\ndata-dir: /d\n<<: *a\n"), {"line 2", "`<<` first"});
  expect_text(refusal_of_file("data-dir: /d\nData-Dir: /e\n"), {"line 2", "another value", "line 1"});
  expect_text(refusal_of_file("client-transport-security:\n  client_cert_auth: true\n"),
              {"line 2", "to client-cert-auth"});
  expect_text(refusal_of_file("name: a\n---\ndata-dir: /d\n"), {"line 3", "second YAML document"});
  expect_text(refusal_of_file("client-transport-security: [a]\n"), {"must be a map"});
  expect_text(refusal_of_file("&a {<<: *a}"), {"nested or merged"});
  expect_text(refusal({}, {{"ETCD_MAX_CLUSTER_VERSON", "0.8"}}),
              {"ETCD_MAX_CLUSTER_VERSON", "to ETCD_MAX_CLUSTER_VERSION"});
  expect_text(refusal({}, {{"ETCD_CLIENT_CERT_AUHT", "true"}}), {"to ETCD_CLIENT_CERT_AUTH"});
  expect_text(refusal({}, {{"ETCD_DATADIR", "/d"}}), {"to ETCD_DATA_DIR"});
  EXPECT_EQ(refusal({"--data-dir=/d"}, {{"ETCD_DATADIR", "/d"}}), "accepted") << "a variable of a start script";
  expect_text(refusal_of_file("peer-transport-securty:\n  client-cert-auth: true\n"),
              {"line 1", "to peer-transport-security"});
  for (const char* harmless : {"client_cert_auth: false", "data_dir: /e\ndata-dir: /d", "ca-file: a",
                               "a: &a {wal-dir: /w}\n<<: *a\nwal-dir:"}) {
    EXPECT_EQ(refusal_of_file(harmless), "accepted") << harmless;
  }
  EXPECT_EQ(refusal({}, {{"ETCD_CERTFILE", "of a client"}}), "accepted");
  EXPECT_TRUE(parse_file("client-transport-security: {skip-client-san-verification: true}")
                  .options.peers.tls.settings.check_client_address);
}

TEST_F(FlagsTest, OwnFlagsAndVariablesApplyBesideAFile) {
  std::ofstream(file_) << "leader-priority: 3\nwal-dir: /w\n";
  const Parsed parsed = parse({"--config-file", file_, "--ui=false", "--leader-priority=4", "--wal-dir=/x"},
                              {{"ETCD_MAX_CLUSTER_VERSION", "0.8"}});
  EXPECT_EQ(parsed.options.replication.max_cluster_version, 7U);
  EXPECT_FALSE(parsed.options.has_page);
  EXPECT_EQ(parsed.options.replication.leader_priority, 3U);
  EXPECT_EQ(parsed.overridden, (std::vector<std::string>{"--leader-priority", "--wal-dir"}));
  std::ofstream(file_) << "max-cluster-version: 0.8\n";
  expect_text(refusal({"--config-file", file_, "--max-cluster-version=0.8.1"}), {"another value", "line 1"});
}

TEST_F(FlagsTest, AnEmptyValueIsTheDefaultOnlyWhereEtcdAllowsIt) {
  for (const char* argument : {"--client-cert-auth=", "--election-timeout=", "--initial-cluster-state=",
                               "--max-cluster-version=", "--consensus=", "--members-file="}) {
    expect_text(refusal({argument}), {argument, "the value is empty"});
  }
  expect_text(refusal({}, {{"ETCD_MAX_CLUSTER_VERSION", ""}}), {"ETCD_MAX_CLUSTER_VERSION", "the value is empty"});
  expect_text(refusal({"--data-dir="}, {{"ETCD_DATA_DIR", "/d"}}), {"would drop an earlier one"});
  EXPECT_EQ(refusal({"--wal-dir=", "--host-label=", "--cors="}, {{"ETCD_CLIENT_CERT_AUTH", ""}, {"ETCD_UI", ""}}),
            "accepted");
  EXPECT_EQ(parse({"--log-level=debug", "--log-level="}).options.log.level, "info");
}

TEST_F(FlagsTest, TheReportHasSourcesAndNoSecrets) {
  Options options;
  const server::Flags flags = server::server_flags(options);
  const std::vector<std::string> arguments{"--initial-cluster-token=private", "--wal-retention=180m", "--pre-vote=no"};
  const server::ParsedFlags parsed = server::parse_flags(flags, arguments, {"ETCD_", {{"ETCD_NAME", "a\x1B"}}}).value();
  const std::vector<server::Setting> own{{"ssl.keyStore.password", "private", "zoo.cfg, line 2"}};
  expect_text(server::settings_table(flags, parsed, own),
              {"--name=a\\x1", "  # ETCD_NAME\n", "--pre-vote=false  # command line\n", "--log-level=info  # default\n",
               "\nssl.keyStore.password=(hidden)  # zoo.cfg, line 2\n"});
  EXPECT_EQ(server::changed_settings(flags, parsed, own),
            "name=a\x1B; initial-cluster-token=(hidden); pre-vote=false; ssl.keyStore.password=(hidden)");
  EXPECT_FALSE(refusal({"--discovery-password=private"}).contains("private"));
}

TEST_F(FlagsTest, AFileThatCannotBeReadIsNamed) {
  expect_text(refusal({"--config-file=" + ::testing::TempDir()}), {::testing::TempDir(), "Is a directory"});
  expect_text(refusal({"--config-file=/does/not/exist"}), {"/does/not/exist", "No such file"});
  expect_text(refusal_of_file("just words"), {file_, "must be a map"});
  expect_text(refusal_of_file("name: [a\n"), {file_, "line 2"});
  expect_text(refusal_of_file("name: {a: b}\n"), {file_});
}

TEST_F(FlagsTest, AutomaticCompactionIsReadAsEtcdReadsIt) {
  const auto compaction = [&](const std::string& mode, const std::string& retention) {
    return *parse({"--auto-compaction-mode=" + mode, "--auto-compaction-retention=" + retention})
                .options.auto_compaction();
  };
  EXPECT_FALSE(EtcdOptions().auto_compaction()->is_on());
  EXPECT_FALSE(compaction("periodic", "0").is_on());
  EXPECT_EQ(compaction("periodic", "8").period, 8h) << "bare numbers are hours";
  EXPECT_EQ(compaction("periodic", "1h30m").period, 90min);
  EXPECT_EQ(compaction("revision", "1000"), (AutoCompactionConfig{.revisions = 1000}));
  EXPECT_EQ(parse_file("auto-compaction-retention: \"1\"\n").options.auto_compaction()->period, 1h);
  expect_text(refusal({"--auto-compaction-mode=daily"}), {"must be periodic or revision"});
  expect_text(refusal({"--auto-compaction-retention=often"}), {"=often", "hours, or a duration"});
  expect_text(refusal({"--auto-compaction-mode=revision", "--auto-compaction-retention=10m"}), {"whole number"});
}

TEST_F(FlagsTest, PeerUrlsMatchIfTheyLeadToTheSameHost) {
  const auto cluster = [&](const std::string& in_cluster, const std::string& advertised) {
    return refusal({"--name=n1", "--initial-cluster=n1=" + in_cluster, "--initial-advertise-peer-urls=" + advertised});
  };
  EXPECT_EQ(cluster("http://localhost:2380", "http://127.0.0.1:2380"), "accepted");
  expect_text(cluster("http://localhost:2380", "http://127.0.0.1:2381"), {"the two must match"});
  expect_text(cluster("http://127.0.0.1:2380", "http://127.0.0.2:2380"), {"n1=http://127.0.0.1:2380", "127.0.0.2"});
  EXPECT_EQ(cluster("http://127.0.0.1:1,n1=http://localhost:2", "http://127.0.0.1:2,http://127.0.0.1:1"), "accepted");
  expect_text(cluster("http://127.0.0.1:1", "http://127.0.0.1:1,http://127.0.0.1:2"), {"the two must match"});
  expect_text(cluster("http://nowhere.invalid:1", "http://127.0.0.1:1"), {"'nowhere.invalid' does not resolve"});
  expect_text(cluster("unix:///a", "unix:///a"), {"unix:///a", "peers connect over TCP only"});
}

TEST_F(FlagsTest, UrlsMayHaveSpacesBeRepeatedAndBeUnixSockets) {
  const Options options =
      parse({"--listen-client-urls=http://a:1, unix:///run/q.sock,http://a:1", "--advertise-client-urls=unix:q.sock"})
          .options;
  ASSERT_EQ(options.clients.listen_urls.size(), 2U);
  EXPECT_EQ(options.clients.listen_urls[1].address(), "unix:/run/q.sock");
  EXPECT_EQ(options.clients.listen_urls[1].text(), "unix:///run/q.sock");
  EXPECT_EQ(options.clients.advertise_urls[0].text(), "unix://q.sock");
  expect_text(refusal({"--listen-client-urls=unix://"}), {"needs a path"});
}

TEST(ServeFlags, AProgramHasItsOwnFlagsAndVariables) {
  std::uint32_t limit = 9;
  const server::Flags flags = {server::flag("counter-limit", "9", "the largest number", limit).at_least_one().common()};
  const auto parse = [&](const std::vector<std::string>& arguments, const Values& variables = {}) {
    const Result<server::ParsedFlags> parsed = server::parse_flags(flags, arguments, {"MY_", variables});
    return parsed ? std::to_string(limit) : parsed.error().text;
  };
  EXPECT_EQ(parse({"--counter-limit=5"}), "5");
  EXPECT_EQ(parse({}, {{"MY_COUNTER_LIMIT", "7"}}), "7");
  EXPECT_EQ(parse({"--counter-limit=x"}), "--counter-limit=x: must be a whole number");
  EXPECT_EQ(parse({"--counter-limit=4294967296"}), "--counter-limit=4294967296: must be at most 4294967295");
  EXPECT_EQ(parse({}, {{"MY_COUNTER_LIMIT", "0"}}), "MY_COUNTER_LIMIT: --counter-limit=0: must be at least 1");
  EXPECT_TRUE(parse({"--counter-limt=5"}).contains("did you mean --counter-limit?"));
  EXPECT_TRUE(server::short_help(flags).contains("  --counter-limit                the largest number\n"));
  EXPECT_TRUE(server::long_help(flags).contains("--counter-limit (9)\n    the largest number\n"));
}

}  // namespace
}  // namespace quorate::etcd
