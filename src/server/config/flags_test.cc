// Flags, ETCD_* variables and configuration files: effects, warnings and errors.

#include "server/config/flags.h"

#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>
#include <unistd.h>

#include "server/config/flag_values.h"

namespace quorate::server {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace): durations read as words

class FlagsTest : public ::testing::Test {
 protected:
  ~FlagsTest() override { std::filesystem::remove(file_); }

  ParsedFlags parse(const std::vector<std::string>& arguments, const Variables& variables = {}) {
    const Result<ParsedFlags> parsed = parse_serve_flags(arguments, variables);
    EXPECT_TRUE(parsed.has_value()) << (parsed ? "" : parsed.error().text);
    return parsed.value_or(ParsedFlags{});
  }
  ParsedFlags parse_file(const std::string& text) {
    std::ofstream(file_) << text;
    return parse({"--config-file", file_});
  }
  /// The error text for wrong flags.
  std::string refusal(const std::vector<std::string>& arguments, const Variables& variables = {}) {
    Result<ParsedFlags> parsed = parse_serve_flags(arguments, variables);
    if (parsed) {
      const Status completed = complete_options(parsed->options);
      return completed ? "accepted" : completed.error().text;
    }
    return parsed.error().text;
  }
  std::string refusal_of_file(const std::string& text) {
    std::ofstream(file_) << text;
    return refusal({"--config-file=" + file_});
  }
  static ServeOptions completed(ServeOptions options) {
    const Status status = complete_options(options);
    EXPECT_TRUE(status.has_value()) << (status ? "" : status.error().text);
    return options;
  }

  const std::string file_ = ::testing::TempDir() + "quorate_flags_test_" + std::to_string(::getpid()) + ".yaml";
};

void expect_text(const std::string& text, std::initializer_list<std::string_view> words) {
  for (const std::string_view word : words) {
    EXPECT_NE(text.find(word), std::string::npos) << "'" << word << "' is not in: " << text;
  }
}

TEST_F(FlagsTest, AFlagItsVariableAndItsKeyMeanTheSame) {
  for (const ParsedFlags& parsed :
       {parse({"--watch-progress-notify-interval=5s", "--pre-vote=false", "-max-txn-ops", "7"}),
        parse({},
              {{"ETCD_WATCH_PROGRESS_NOTIFY_INTERVAL", "5s"}, {"ETCD_PRE_VOTE", "false"}, {"ETCD_MAX_TXN_OPS", "7"}}),
        parse({"--experimental-watch-progress-notify-interval=5s", "--pre-vote=F", "--max-txn-ops=7"}),
        parse_file("watch-progress-notify-interval: 5000000000\npre-vote: false\nmax-txn-ops: 7\n")}) {
    EXPECT_EQ(parsed.options.progress_interval, 5s);
    EXPECT_FALSE(parsed.options.pre_vote);
    EXPECT_EQ(parsed.options.max_txn_ops, 7U);
  }
}

TEST_F(FlagsTest, TheCommandLineWinsOverTheEnvironmentAndTheFileOverBoth) {
  EXPECT_EQ(parse({"--name=a"}, {{"ETCD_NAME", "b"}}).options.name, "a");
  EXPECT_EQ(parse({"--client-cert-auth=false"}, {{"ETCD_CLIENT_CERT_AUTH", "true"}}).options.name, "default");
  std::ofstream(file_) << "name: c\n";
  const ParsedFlags parsed =
      parse({"--name=a"}, {{"ETCD_MAX_WALS", "9"}, {"ETCD_PORT", "1"}, {"ETCD_CONFIG_FILE", file_}});
  EXPECT_EQ(parsed.options.name, "c");
  EXPECT_EQ(parsed.overruled, (std::vector<std::string>{"--name", "ETCD_MAX_WALS"}));
}

TEST_F(FlagsTest, TlsSettingsComeFromEverySource) {
  for (const ParsedFlags& parsed :
       {parse({"--client-cert-auth", "--trusted-ca-file=/ca", "--peer-cert-allowed-cn=a,b"}),
        parse({}, {{"ETCD_CLIENT_CERT_AUTH", "true"},
                   {"ETCD_TRUSTED_CA_FILE", "/ca"},
                   {"ETCD_PEER_CERT_ALLOWED_CN", "a, b"}}),
        parse_file("client-transport-security:\n  client-cert-auth: true\n  trusted-ca-file: /ca\n"
                   "peer-transport-security: {allowed-cn: [a, b]}\n")}) {
    EXPECT_TRUE(parsed.options.client_tls.client_cert_auth);
    EXPECT_FALSE(parsed.options.peer_tls.client_cert_auth);
    EXPECT_EQ(parsed.options.client_tls.trusted_ca_file, "/ca");
    EXPECT_EQ(parsed.options.peer_tls.allowed_cns, (std::vector<std::string>{"a", "b"}));
    EXPECT_TRUE(parsed.options.peer_tls.check_client_address);
  }
  const ServeOptions file = parse_file(
                                "client-transport-security: {allowed-cn: a, allowed-hostname: b, auto-tls: true}\n"
                                "peer-transport-security: {skip-client-san-verification: true, cert-file: c}\n"
                                "tls-min-version: TLS1.3\n")
                                .options;
  EXPECT_EQ(file.client_tls.allowed_cns, std::vector<std::string>{"a"});
  EXPECT_EQ(file.client_tls.allowed_hostnames, std::vector<std::string>{"b"});
  EXPECT_TRUE(file.client_auto_tls);
  EXPECT_FALSE(file.peer_tls.check_client_address);
  EXPECT_EQ(file.peer_tls.cert_file, "c");
  EXPECT_EQ(file.client_tls.min_version, "TLS1.3");
  EXPECT_EQ(file.peer_tls.min_version, "TLS1.3");
}

TEST_F(FlagsTest, TlsIsNeverReplacedByPlaintext) {
  const auto problem = [this](const std::vector<std::string>& flags) {
    ServeOptions options = parse(flags).options;
    const Status completed = complete_options(options);
    return completed ? "" : completed.error().text;
  };
  const std::string client = "--listen-client-urls=https://localhost:2379";
  const std::string advertised = "--advertise-client-urls=https://localhost:2379";
  expect_text(problem({client, advertised}), {"https://localhost:2379 needs a certificate", "--cert-file"});
  EXPECT_EQ(problem({client, advertised, "--cert-file=a", "--key-file=b"}), "");
  EXPECT_EQ(problem({client, advertised, "--auto-tls"}), "");
  expect_text(problem({"--listen-peer-urls=https://localhost:2380"}), {"--peer-cert-file"});
  expect_text(problem({"--tls-min-version=TLS1.3", "--tls-max-version=TLS1.2"}), {"above"});
}

TEST_F(FlagsTest, SecurityFlagsWithoutEffectAreRefused) {
  expect_text(refusal({"--auth-token=bearer"}), {"--auth-token=bearer", "must be simple, or jwt"});
  expect_text(refusal({"--bcrypt-cost=32"}), {"must be 4 to 31"});
  expect_text(refusal({"--discovery=https://discovery.etcd.io/a"}), {"--discovery-token"});
  expect_text(refusal_of_file("discovery-config: {token: a, client: {endpoints: [b], auth: {username: c}}}"),
              {"--discovery-user=c", "without TLS and password"});
  EXPECT_EQ(refusal({"--client-cert-auth=false", "--auth-token=simple", "--host-whitelist=*", "--cert-file="}),
            "accepted");
}

TEST_F(FlagsTest, OriginsAndTracesHaveTheirForms) {
  const ServeOptions options =
      parse({"--cors=https://ui.example:443, http://other.example:8080", "--host-whitelist=a,b"}).options;
  EXPECT_EQ(options.cors, (std::vector<std::string>{"https://ui.example", "http://other.example:8080"}));
  EXPECT_EQ(options.host_whitelist, (std::vector<std::string>{"a", "b"}));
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
  const ParsedFlags parsed = parse({"--snapshot-count", "50000"}, {{"ETCD_MEMORY_MLOCK", "true"}});
  ASSERT_EQ(parsed.without_effect.size(), 2U);
  EXPECT_EQ(parsed.without_effect[0], "--memory-mlock=true (memory is not locked; disable swapping)");
  expect_text(parsed.without_effect[1], {"--snapshot-count=50000", "the log is cut"});
}

TEST_F(FlagsTest, DiscoveryIsSetByFlagsOrFile) {
  for (const ParsedFlags& parsed : {parse({"--discovery-token=a", "--discovery-endpoints=b:1,c:1"}),
                                    parse_file("discovery-config: {token: a, client: {endpoints: ['b:1', 'c:1']}}")}) {
    EXPECT_EQ(parsed.options.discovery_token, "a");
    EXPECT_EQ(parsed.options.discovery_endpoints, (std::vector<std::string>{"b:1", "c:1"}));
  }
}

TEST_F(FlagsTest, LogsAndMetricsAreSetAsInEtcd) {
  const ServeOptions options =
      parse({"--metrics=extensive", "--log-outputs=stdout,/var/log/etcd.log", "--enable-log-rotation",
             "--log-rotation-config-json", R"({"maxsize": 5, "compress": true})", "--log-level=panic",
             "--experimental-warning-apply-duration=1s", "--experimental-initial-corrupt-check=true",
             "--feature-gates=CompactHashCheck=true"})
          .options;
  EXPECT_TRUE(options.has_extensive_metrics);
  EXPECT_EQ(options.log_outputs, (std::vector<std::string>{"stdout", "/var/log/etcd.log"}));
  EXPECT_TRUE(options.rotates_log && options.log_rotation.compresses);
  EXPECT_EQ(options.log_rotation.max_megabytes, 5U);
  EXPECT_EQ(options.log_level, "panic");
  EXPECT_EQ(options.warning_apply, 1s);
  EXPECT_TRUE(options.features.checks_at_start() && options.features.compares_compacted());
  expect_text(refusal({"--metrics=all"}), {"--metrics=all", "basic or extensive"});
  expect_text(refusal({"--logger=capnslog"}), {"--logger=capnslog", "zap"});
  expect_text(refusal({"--feature-gates=Nothing=true"}), {"unrecognized feature gate: Nothing"});
}

TEST_F(FlagsTest, UnknownVariablesAreNamedAndUnknownFlagsAreErrors) {
  const ParsedFlags parsed =
      parse({}, {{"ETCD_PORT", "tcp://10.0.0.1:2379"}, {"ETCD_SERVICE_HOST", "10.0.0.1"}, {"ETCD_NAME", ""}});
  EXPECT_EQ(parsed.unknown_variables, (std::vector<std::string>{"ETCD_PORT", "ETCD_SERVICE_HOST"}));
  EXPECT_EQ(parsed.options.name, "default") << "an empty variable is none";
  expect_text(refusal({"--listen-client-url=http://a:1"}), {"unknown flag", "--listen-client-urls"});
  expect_text(refusal({"--pre-vote", "false"}), {"unexpected argument `false`"});
  expect_text(refusal({"--name"}), {"--name needs a value"});
}

TEST_F(FlagsTest, UnknownKeysOfAFileAreNamed) {
  const ParsedFlags parsed = parse_file(
      "name: n1\ndebug: false\nlog-package-levels:\nnam: a\nnothing: {a: {b: c}}\nmore: [{a: b}, [c]]\n"
      "peer-transport-security: {peer-client-cert-auth: true, other: 1}\n");
  EXPECT_EQ(parsed.unknown_keys, (std::vector<std::string>{"debug", "log-package-levels", "nam (did you mean name?)",
                                                           "nothing", "more", "peer-other"}));
  EXPECT_EQ(parsed.options.name, "n1");
  EXPECT_TRUE(parsed.options.peer_tls.client_cert_auth) << "many files have this key, which repeats that of its map";
}

TEST_F(FlagsTest, OnlyVariablesOfEtcdAreRead) {
  const char* const environment[] = {"HOME=/root", "ETCD_NAME=a=b", "ETCDCTL_API=3", "ETCD_", nullptr};
  EXPECT_EQ(etcd_variables(environment), (Variables{{"ETCD_NAME", "a=b"}}));
}

TEST_F(FlagsTest, InAFileAnEmptyKeyMeansTheDefaultAndListsAreAllowed) {
  const ParsedFlags parsed = parse_file(
      "name: n1\ndata-dir:\nwal-dir:\ndiscovery:\ninitial-cluster: ''\nlog-outputs: [stderr]\n"
      "client-transport-security:\npeer-transport-security: {cert-file: , client-cert-auth: false}\n"
      "listen-client-urls: [http://a:1, http://b:2]\n");
  EXPECT_TRUE(parsed.without_effect.empty());
  EXPECT_TRUE(parsed.options.data_dir.empty());
  ASSERT_EQ(parsed.options.listen_client_urls.size(), 2U);
  EXPECT_EQ(parsed.options.listen_client_urls[1].text(), "http://b:2");
  EXPECT_EQ(parse_file(R"({"name": "json"})").options.name, "json");
}

TEST_F(FlagsTest, AFileThatCannotBeReadIsNamed) {
  expect_text(refusal({"--config-file=" + ::testing::TempDir()}), {::testing::TempDir(), "is a directory"});
  expect_text(refusal({"--config-file=/does/not/exist"}), {"/does/not/exist", "No such file"});
  expect_text(refusal_of_file("just words"), {file_, "must be a map"});
  expect_text(refusal_of_file("name: [a\n"), {file_, "line 2"});
  expect_text(refusal_of_file("name: {a: b}\n"), {file_});
}

TEST_F(FlagsTest, AutomaticCompactionIsReadAsEtcdReadsIt) {
  const auto compaction = [&](const std::string& mode, const std::string& retention) {
    return completed(parse({"--auto-compaction-mode=" + mode, "--auto-compaction-retention=" + retention}).options)
        .auto_compaction;
  };
  EXPECT_FALSE(completed({}).auto_compaction.is_on());
  EXPECT_FALSE(compaction("periodic", "0").is_on());
  EXPECT_EQ(compaction("periodic", "8").period, 8h) << "bare numbers are hours";
  EXPECT_EQ(compaction("periodic", "1h30m").period, 90min);
  EXPECT_EQ(compaction("revision", "1000"), (service::AutoCompactionConfig{.revisions = 1000}));
  EXPECT_EQ(completed(parse_file("auto-compaction-retention: \"1\"\n").options).auto_compaction.period, 1h);
  expect_text(refusal({"--auto-compaction-mode=daily"}), {"must be periodic or revision"});
  expect_text(refusal({"--auto-compaction-retention=often"}), {"=often", "hours, or a duration"});
  expect_text(refusal({"--auto-compaction-mode=revision", "--auto-compaction-retention=10m"}), {"whole number"});
}

TEST_F(FlagsTest, PeerUrlsMatchIfTheyLeadToTheSameHost) {
  const auto cluster = [&](const std::string& in_cluster, const std::string& advertised) {
    return refusal({"--name=n1", "--initial-cluster=n1=" + in_cluster, "--initial-advertise-peer-urls=" + advertised});
  };
  EXPECT_EQ(cluster("http://localhost:2380", "http://127.0.0.1:2380"), "accepted");
  expect_text(cluster("http://localhost:2380", "http://127.0.0.1:2381"), {"the two must agree"});
  expect_text(cluster("http://127.0.0.1:2380", "http://127.0.0.2:2380"), {"n1=http://127.0.0.1:2380", "127.0.0.2"});
  EXPECT_EQ(cluster("http://127.0.0.1:1,n1=http://localhost:2", "http://127.0.0.1:2,http://127.0.0.1:1"), "accepted");
  expect_text(cluster("http://127.0.0.1:1", "http://127.0.0.1:1,http://127.0.0.1:2"), {"the two must agree"});
  expect_text(cluster("http://nowhere.invalid:1", "http://127.0.0.1:1"), {"'nowhere.invalid' does not resolve"});
  expect_text(cluster("unix:///a", "unix:///a"), {"unix:///a", "members meet over TCP"});
}

TEST_F(FlagsTest, UrlsMayHaveSpacesBeRepeatedAndBeUnixSockets) {
  const ServeOptions options =
      parse({"--listen-client-urls=http://a:1, unix:///run/q.sock,http://a:1", "--advertise-client-urls=unix:q.sock"})
          .options;
  ASSERT_EQ(options.listen_client_urls.size(), 2U);
  EXPECT_EQ(options.listen_client_urls[1].address(), "unix:/run/q.sock");
  EXPECT_EQ(options.listen_client_urls[1].text(), "unix:///run/q.sock");
  EXPECT_EQ(options.advertise_client_urls[0].text(), "unix://q.sock");
  expect_text(refusal({"--listen-client-urls=unix://"}), {"needs a path"});
}

TEST(ServeFlags, TheFlagsOfAServiceAreLikeTheOthers) {
  std::string limit;
  const std::vector<FlagSpec> of_services = {
      {"counter-limit", "9", "the largest number", FlagForm::text, FlagEffect::acts,
       [&limit](ServeOptions&, std::string_view value) -> Status {
         limit = value;
         return limit == "x" ? bad_value("counter-limit", value, "must be a number") : Status();
       }}};
  const auto parse = [&](const std::string& argument, const Variables& variables = {}) {
    const Result<ParsedFlags> parsed = parse_serve_flags({{argument}}, variables, of_services);
    return parsed ? "" : parsed.error().text;
  };
  EXPECT_EQ(parse("--counter-limit=5"), "");
  EXPECT_EQ(limit, "5");
  EXPECT_EQ(parse("--name=n", {{"ETCD_COUNTER_LIMIT", "7"}}), "");
  EXPECT_EQ(limit, "7");
  EXPECT_EQ(parse("--counter-limit=x"), "--counter-limit=x: must be a number");
  EXPECT_TRUE(parse("--counter-limt=5").contains("did you mean --counter-limit?"));
  EXPECT_TRUE(serve_help(of_services).contains("  --counter-limit                the largest number\n"));
  EXPECT_TRUE(serve_help_all(of_services).contains("--counter-limit (9)\n    the largest number\n"));
}

}  // namespace
}  // namespace quorate::server
