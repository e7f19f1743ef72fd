// The effect of a zoo.cfg on the options of a member.

#include "zookeeper/config/config.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include <gtest/gtest.h>
#include <unistd.h>

#include "base/text.h"
#include "server/members/identity.h"
#include "zookeeper/config/java_options.h"
#include "zookeeper/config/other_data.h"

namespace quorate::zookeeper {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace): durations read as words

constexpr const char* kEnsemble =
    "clientPort=2181\nserver.1=zoo1:2888:3888\nserver.2=zoo2:2888:3888\nserver.3=zoo3:2888:3888:participant\n";

struct Configured : server::ServerOptions {
  ZookeeperSettings zookeeper;
};

class ZookeeperConfigTest : public ::testing::Test {
 protected:
  ZookeeperConfigTest() { std::filesystem::create_directories(folder_); }
  ~ZookeeperConfigTest() override {
    std::filesystem::remove_all(folder_);
    for (const char* name : {"SERVER_JVMFLAGS", "JVMFLAGS", "JAVA_OPTS", "JAVA_TOOL_OPTIONS"}) {
      ::unsetenv(name);
    }
  }

  /// Java's options as "name=value ...", or the error.
  std::string java_options(const std::string& file = "zoo.cfg") const {
    const auto options = read_java_options(std::filesystem::relative(folder_ + "/" + file).string(), {{"inFile", "1"}});
    return options ? join(options->values, " ", [](const auto& one) { return one.first + "=" + one.second; })
                   : options.error().text;
  }

  void write(const std::string& name, const std::string& text) const {
    std::filesystem::create_directories(std::filesystem::path(folder_ + "/" + name).parent_path());
    std::ofstream(folder_ + "/" + name) << text;
  }
  Configured read(const std::string& text, std::string_view java_flags = {}) {
    write("zoo.cfg", "dataDir=" + folder_ + "\n" + text);
    Configured options;
    ::setenv("SERVER_JVMFLAGS", std::string(java_flags).c_str(), 1);
    const auto idle = apply_zookeeper_config(folder_ + "/zoo.cfg", {options, options.zookeeper});
    ::unsetenv("SERVER_JVMFLAGS");
    EXPECT_TRUE(idle.has_value()) << (idle ? "" : idle.error().text);
    idle_ = idle.value_or(std::vector<std::string>());
    return options;
  }
  std::string refusal(const std::string& text) const {
    write("zoo.cfg", "dataDir=" + folder_ + "\n" + text);
    Configured options;
    const auto idle = apply_zookeeper_config(folder_ + "/zoo.cfg", {options, options.zookeeper});
    return idle ? "accepted" : idle.error().text;
  }

  const std::string folder_ = ::testing::TempDir() + "quorate_zookeeper_config_" + std::to_string(::getpid());
  std::vector<std::string> idle_;  ///< the settings without effect
};

TEST_F(ZookeeperConfigTest, ShowsTheSystemPropertiesOfJavaWithoutPasswords) {
  const Configured options = read("clientPort=2181\n4lw.commands.whitelist=*\nssl.keyStore.password=secret\n",
                                  "-Dfile.encoding=UTF-8 -Dzookeeper.DigestAuthenticationProvider.superDigest=a:b");
  EXPECT_EQ(options.zookeeper.java_properties,
            (std::vector<std::string>{"file.encoding=UTF-8", "zookeeper.4lw.commands.whitelist=*"}));
}

TEST_F(ZookeeperConfigTest, AServerAloneNeedsNoOtherPort) {
  Configured options = read("clientPort=2181\nclientPortAddress=127.0.0.1\ntickTime=2000\nautopurge.purgeInterval=1\n");
  EXPECT_EQ(options.zookeeper.listen->address(), "127.0.0.1:2181");
  EXPECT_EQ(options.member.data_dir, folder_ + "/quorate");
  EXPECT_EQ(options.zookeeper.min_session_timeout, 4s);
  EXPECT_EQ(options.zookeeper.max_session_timeout, 40s);
  EXPECT_EQ(options.zookeeper.connections_per_address, 60U);
  EXPECT_EQ(idle_, std::vector<std::string>{"autopurge.purgeInterval"});
  ASSERT_TRUE(server::complete_options(options));
  EXPECT_EQ(options.peers.listen_urls.front().port, 0);
}

TEST_F(ZookeeperConfigTest, TheElectionTimeoutAdaptsWhateverTheTicksAre) {
  write("myid", "2\n");
  const Configured options = read(std::string(kEnsemble) + "tickTime=3000\ninitLimit=10\nsyncLimit=5\n");
  EXPECT_FALSE(options.replication.is_election_timeout_given);
  EXPECT_EQ(options.replication.election_ms, 1000U);
}

TEST_F(ZookeeperConfigTest, TheServerLinesAreTheMembers) {
  write("myid", "2\n");
  const Configured options = read(std::string(kEnsemble) + "initLimit=10\nsyncLimit=5\n");
  EXPECT_EQ(options.member.name, "server.2");
  EXPECT_EQ(server::urls_text(options.member.advertise_peer_urls), "http://zoo2:2888");
  ASSERT_EQ(options.member.initial_cluster.size(), 3U);
  EXPECT_EQ(options.member.initial_cluster.back().name, "server.3");
  EXPECT_EQ(server::urls_text(options.member.initial_cluster.back().peer_urls), "http://zoo3:2888");
  EXPECT_EQ(options.zookeeper.listen->address(), "0.0.0.0:2181");
  EXPECT_EQ(idle_, (std::vector<std::string>{"initLimit", "syncLimit"}));
}

TEST_F(ZookeeperConfigTest, ObserversHaveNoVoteAtFirst) {
  write("myid", "4");
  const std::string file = std::string(kEnsemble) + "server.4=zoo4:2888:3888:Observer\n";
  Configured options = read(file + "peerType=observer\n");
  EXPECT_TRUE(idle_.empty());
  ASSERT_TRUE(server::complete_options(options));
  const Result<server::ClusterIdentity> identity = server::identify(options.member);
  EXPECT_EQ(identity->first_membership().voters.size(), 3U);
  EXPECT_EQ(identity->first_membership().learners, std::vector<NodeId>{identity->self});
  options.member.initial_cluster.back().votes = true;
  EXPECT_NE(server::identify(options.member)->cluster, identity->cluster)
      << "members that disagree about it refuse each other";
  read(file + "peerType=participant\n");
  EXPECT_EQ(idle_, std::vector<std::string>{"peerType"});
}

TEST_F(ZookeeperConfigTest, GroupsAndWeightsMayMeanAMajority) {
  write("myid", "1");
  const auto count_voters = [this](const std::string& lines) {
    const Configured options = read(kEnsemble + lines);
    EXPECT_TRUE(server::identify(options.member)->weights.empty());
    return std::ranges::count(options.member.initial_cluster, true, &server::InitialMember::votes);
  };
  const std::string equal = "group.1=1:2:3\nweight.1=1\nweight.2=1\nweight.3=1\n";
  EXPECT_EQ(count_voters(equal), 3);
  EXPECT_TRUE(idle_.empty());
  EXPECT_EQ(count_voters("group.1=1:2:3\nweight.1=2\nweight.2=2\n"), 3) << "any two have more than half of the weight";
  EXPECT_EQ(count_voters("group.1=1\ngroup.2=2\ngroup.3=3\n"), 3);
  EXPECT_EQ(count_voters(equal + "server.4=d:1:2\ngroup.2=4\nweight.4=0\n"), 3) << "the fourth counts for no quorum";

  const std::string observer = kEnsemble + std::string("server.4=d:1:2:observer\ngroup.1=1:2:3:4\nweight.4=1\n");
  EXPECT_NE(refusal(observer).find("group.1 counts the weight of server 4"), std::string::npos) << refusal(observer);
}

TEST_F(ZookeeperConfigTest, OtherGroupsAndWeightsDecideAboutTheTree) {
  write("myid", "1");
  const auto weights_of = [this](const std::string& lines) {
    return cluster::weights_text(*server::identify(read(kEnsemble + lines).member));
  };
  const std::string heavy = "group.1=1:2:3\nweight.1=2\n";
  const std::string text = weights_of(heavy);
  for (const char* const server : {"server.1 has 2", "server.2 has 1", "server.3 has 1"}) {
    EXPECT_NE(text.find(server), std::string::npos) << text;
  }
  EXPECT_EQ(weights_of("weight.1=2\n").substr(0, 8), "group 0:");
  const std::string nine =
      "server.4=d:1:2\nserver.5=e:1:2\nserver.6=f:1:2\nserver.7=g:1:2\nserver.8=h:1:2\nserver.9=i:1:2\n"
      "group.1=1:2:3\ngroup.2=4:5:6\ngroup.3=7:8:9\n";
  EXPECT_EQ(server::identify(read(kEnsemble + nine).member)->weights.size(), 9U);
  EXPECT_EQ(server::identify(read(kEnsemble + nine).member)->weights.back().group, 3U);
  EXPECT_NE(server::identify(read(kEnsemble + heavy).member)->cluster,
            server::identify(read(kEnsemble).member)->cluster)
      << "members that disagree about it refuse each other";
  EXPECT_TRUE(refusal(kEnsemble + std::string("weight.3=3\n")).contains("server.3 has more than half of the weight"));
  EXPECT_TRUE(refusal(kEnsemble + std::string("group.1=1\ngroup.2=2:3\nweight.2=0\nweight.3=0\n")) == "accepted")
      << "the others are observers";
}

TEST_F(ZookeeperConfigTest, ADynamicFileHasServerLinesWithClientPorts) {
  write("myid", "1");
  write("dynamic",
        "server.1=[::1]:2888:3888:participant;127.0.0.1:2191\nserver.2=b:2888:3888;2192\nversion=100000000\n");
  const Configured options = read("dynamicConfigFile=" + folder_ + "/dynamic\nquorumListenOnAllIPs=true\n");
  EXPECT_EQ(options.zookeeper.listen->address(), "127.0.0.1:2191");
  EXPECT_EQ(server::urls_text(options.member.advertise_peer_urls), "http://[::1]:2888");
  EXPECT_EQ(server::urls_text(options.peers.listen_urls), "http://0.0.0.0:2888");
  EXPECT_TRUE(idle_.empty());
}

TEST_F(ZookeeperConfigTest, LimitsAndRightsComeFromTheFileOrFromJavaFlags) {
  const Configured options = read(
      "clientPort=2181\nmaxClientCnxns=0\nminSessionTimeout=100\nmaxSessionTimeout=90000\nenforceQuota=true\n"
      "4lw.commands.whitelist=ruok, mntr\naudit.enable=true\n",
      "-Xmx1g -Dzookeeper.DigestAuthenticationProvider.superDigest=super:xQJmxLMiHGwaqBvst5y6rkB6HQs= "
      "-Djute.maxbuffer=4194304 -Dzookeeper.skipACL=yes -Dzookeeper.enforceQuota=false "
      "-Djava.security.auth.login.config=/etc/jaas.conf -Dzookeeper.superUser=admin "
      "-Dznode.container.checkIntervalMs=500 -Dznode.container.maxNeverUsedIntervalMs=9000 "
      "-Djava.security.krb5.conf=/etc/own.conf -Dzookeeper.kerberos.removeRealmFromPrincipal=true");
  EXPECT_EQ(options.zookeeper.connections_per_address, 0U);
  EXPECT_EQ(options.zookeeper.min_session_timeout, 100ms);
  EXPECT_EQ(options.zookeeper.max_session_timeout, 90s);
  EXPECT_EQ(options.zookeeper.max_request_bytes, 4U << 20);
  EXPECT_EQ(options.zookeeper.super_users,
            (std::vector<tree::Identity>{{"digest", "super:xQJmxLMiHGwaqBvst5y6rkB6HQs="}, {"sasl", "admin"}}));
  EXPECT_EQ(options.zookeeper.jaas_file, "/etc/jaas.conf");
  EXPECT_EQ(options.zookeeper.kerberos_config, "/etc/own.conf");
  EXPECT_TRUE(options.zookeeper.removes_kerberos_realm);
  EXPECT_FALSE(options.zookeeper.removes_kerberos_host);
  EXPECT_TRUE(options.zookeeper.skips_acl);
  EXPECT_TRUE(options.zookeeper.enforces_quota);
  EXPECT_TRUE(options.zookeeper.writes_audit_log);
  EXPECT_EQ(options.zookeeper.container_interval, 500ms);
  EXPECT_EQ(options.zookeeper.unused_container_time, 9s);
  EXPECT_EQ(options.zookeeper.allowed_words, (std::vector<std::string>{"ruok", "mntr"}));
}

TEST_F(ZookeeperConfigTest, TheLimitOfRequestsIsReadAsJavaDoes) {
  const auto limit = [this](const std::string& value) {
    return read("clientPort=2181\njute.maxbuffer=" + value + "\n").zookeeper.max_request_bytes;
  };
  EXPECT_EQ(limit("0x9fffff"), 0x9fffffU);
  EXPECT_TRUE(idle_.empty());
  EXPECT_EQ(limit("50000000"), 12U << 20);
  EXPECT_EQ(idle_, std::vector<std::string>{"jute.maxbuffer"});
  EXPECT_EQ(limit("4MB"), 0xfffffU);
  EXPECT_EQ(idle_, std::vector<std::string>{"jute.maxbuffer"});
}

TEST_F(ZookeeperConfigTest, ScriptsBesideTheFileSetFlagsOfTheJvm) {
  ::setenv("JVMFLAGS", "-Dzookeeper.skipACL=yes", 1);
  write("zookeeper-env.sh", "export JVMFLAGS=\"$JVMFLAGS -Da=b\"\nJAVA_HOME=/java\n");
  write("java.env", "SERVER_JVMFLAGS=\"-Da=c -Dzookeeper.c=$ZOOCFGDIR/jaas.conf\"\r\nCLIENT_JVMFLAGS=-Dzookeeper.d=1");
  EXPECT_EQ(java_options(), "a=b zookeeper.c=" + folder_ + "/jaas.conf zookeeper.skipACL=yes");
}

TEST_F(ZookeeperConfigTest, DebianAndTheJvmHaveTheirOwnVariables) {
  write("zookeeper/conf/environment", "NAME=zookeeper\nJAVA_OPTS=\"-D$NAME.a=1\"\n");
  write("default/zookeeper", "JAVA_OPTS=\"$JAVA_OPTS -Dzookeeper.b=2\"\n");
  EXPECT_EQ(java_options("zookeeper/conf/zoo.cfg"), "zookeeper.a=1 zookeeper.b=2");
  ::setenv("JAVA_OPTS", "-Dzookeeper.c=3", 1);
  ::setenv("JAVA_TOOL_OPTIONS", "'-Dzookeeper.d=4 5' -Dzookeeper.a=0", 1);
  EXPECT_EQ(java_options("zookeeper/conf/zoo.cfg"), "zookeeper.a=1 zookeeper.b=2 zookeeper.c=3 zookeeper.d=4 5");
  ::setenv("JVMFLAGS", "\"-Dzookeeper.e=1\"", 1);
  EXPECT_TRUE(java_options().contains("remove the quotes"));
  ::setenv("JVMFLAGS", "-Xmx1g @options", 1);
  EXPECT_TRUE(java_options().contains("a file of options is not read"));
}

TEST_F(ZookeeperConfigTest, APropertyThatAScriptNamesMustArrive) {
  write("java.env",
        "# -Dzookeeper.x\nif true; then\nCLIENT_JVMFLAGS=\"-Da\n-Dzookeeper.y=1\"\nfi\nA=-Dzookeeper.log.dir=/");
  EXPECT_EQ(java_options(), "");
  write("java.env", "JVMFLAGS=\"-Xmx$(free) -Dzookeeper.inFile=2\"");
  EXPECT_EQ(java_options(), "");
  write("other.sh", "\nJVMFLAGS=-Dzookeeper.a=1");
  for (const char* script :
       {"JVMFLAGS=\"-Xmx$(free) -Dzookeeper.a=1\"", "UNUSED=-Dzookeeper.a=1", ". $ZOOCFGDIR/other.sh",
        "[ -f x ] && source \"$(dirname $0)/other.sh\"", "CLIENT_JVMFLAGS=$(x)\nJAVA_OPTS=-Dzookeeper.a=1"}) {
    write("java.env", script);
    ::setenv("JVMFLAGS", "-Xmx2g -Dzookeeper.b=1", 1);
    EXPECT_TRUE(java_options().contains("names the property zookeeper.a,")) << script;
    ::setenv("JVMFLAGS", "-Dzookeeper.a=1", 1);
    EXPECT_EQ(java_options(), "zookeeper.a=1") << script;
  }
  write("zookeeper-env.sh", "JVMFLAGS=-Dzookeeper.sessionRequireClientSASLAuth=true\n");
  EXPECT_TRUE(
      java_options().contains("set -a; . " + folder_ + "/zookeeper-env.sh; . " + folder_ + "/java.env; set +a"));
}

TEST_F(ZookeeperConfigTest, OptionsThatAScriptComputesMustArrive) {
  for (const char* script :
       {"SERVER_JVMFLAGS=\"$(cat options)\"", "JVMFLAGS=\"-Xmx1g `cat options`\"", "read -r JVMFLAGS < options",
        "JVMFLAGS+=$(cat options)", "for f in /a/*.sh; do . \"$f\"; done", ". \"$(dirname \"$0\")/../security.sh\""}) {
    write("java.env", script);
    ::unsetenv("JVMFLAGS");
    EXPECT_TRUE(java_options().contains("line 1 may set any of Java's options")) << script;
    ::setenv("JVMFLAGS", "-Dzookeeper.a=1", 1);
    EXPECT_EQ(java_options(), "zookeeper.a=1") << script;
  }
  ::unsetenv("JVMFLAGS");
  for (const char* script : {"JVMFLAGS=\"-Xmx$(free)m -Dhost=$(hostname)\"", "CLIENT_JVMFLAGS=$(cat options)",
                             "[ -f /absent.sh ] && . /absent.sh"}) {
    write("java.env", script);
    EXPECT_EQ(java_options(), "") << script;
  }
}

TEST_F(ZookeeperConfigTest, ScriptsMayUseVariablesOfTheShell) {
  for (const char* name : {"HOSTNAME", "UID", "BASH_SOURCE"}) {
    ::unsetenv(name);
  }
  write("java.env", "JVMFLAGS=-Dzookeeper.a=$ZOOCFGDIR/$HOSTNAME\n");
  std::array<char, 256> host{};
  ASSERT_EQ(::gethostname(host.data(), host.size()), 0);
  EXPECT_EQ(java_options(), "zookeeper.a=" + folder_ + "/" + host.data());
  for (const char* name : {"$UID", "${BASH_SOURCE}"}) {
    write("java.env", std::string("JVMFLAGS=-Dzookeeper.a=") + name + "\n");
    EXPECT_TRUE(java_options().contains("has not arrived")) << name;
  }
}

TEST_F(ZookeeperConfigTest, JavaOptionsApplyWithoutAFileAndAfterFlags) {
  ::setenv("JVMFLAGS", "-Dzookeeper.DigestAuthenticationProvider.superDigest=a:b -Djava.security.auth.login.config=x",
           1);
  Configured options;
  options.zookeeper.jaas_file = "of the flag";
  ASSERT_TRUE(apply_java_options({options, options.zookeeper}));
  EXPECT_EQ(options.zookeeper.super_users, (std::vector<tree::Identity>{{"digest", "a:b"}}));
  EXPECT_EQ(options.zookeeper.jaas_file, "of the flag");
}

TEST_F(ZookeeperConfigTest, ACriticalSettingIsNeverDropped) {
  for (const std::string line :
       {"sessionRequireClientSASLAuth=true # why", "sessionRequireClientSASLAuth=", "enforce.auth.enabled=yes",
        "zookeeper.sessionRequireClientSASLAuth=true", "sslquorum=true",
        "quorate.maxClusterVersion=", "quorate.max-cluster-version=0.8",
        "dynamicConfigFile=", "quorum.auth.serverRequireSasl=true", "metricsProvider.httpsPort=7000"}) {
    EXPECT_TRUE(refusal("clientPort=2181\n" + line).starts_with(folder_ + "/zoo.cfg, line 3: " + line + ": ")) << line;
  }
  EXPECT_EQ(refusal("clientPort=2181\nsslquorum=false\nrequireClientAuthScheme=sasl\n"), "accepted");
  EXPECT_TRUE(read("clientPort=2181\nclientPortAddress=\n").zookeeper.listen->is_loopback());
}

TEST_F(ZookeeperConfigTest, TheClientAddressMustAgreeWithTheServersLine) {
  write("myid", "1");
  const std::string lines = "server.1=a:1:2;127.0.0.1:2181\nserver.2=b:1:2\n";
  EXPECT_EQ(read(lines + "clientPort=2181\n").zookeeper.listen->address(), "127.0.0.1:2181");
  EXPECT_EQ(refusal(lines + "clientPort=2181\nclientPortAddress=localhost\n"), "accepted");
  EXPECT_TRUE(refusal(lines + "clientPort=2182\n").contains("line 4: clientPort=2182: this server's line has"));
  EXPECT_TRUE(refusal(lines + "clientPortAddress=127.0.0.2\n").contains("this server's line has"));
}

TEST_F(ZookeeperConfigTest, TheLogDirectoryMayBeTheDataDirectoryInAnotherSpelling) {
  for (const char* end : {"/", "/.", "/a/.."}) {
    EXPECT_EQ(read("clientPort=2181\rdataLogDir=" + folder_ + end + "\r").member.wal_dir, "") << end;
  }
}

TEST_F(ZookeeperConfigTest, SwitchesAcceptTheWordsOfZooKeeper) {
  const std::string secure =
      "secureClientPort=2182\nssl.keyStore.location=k\nssl.trustStore.location=t\nssl.clientHostnameVerification=";
  EXPECT_TRUE(read(secure + "TRUE\nssl.clientAuth=Need\nsslQuorum=False\n").zookeeper.tls.check_client_address);
  EXPECT_TRUE(idle_.empty());
  EXPECT_FALSE(read(secure + "true\n").zookeeper.tls.allows_reverse_dns);
  EXPECT_TRUE(read(secure + "true\nssl.allowReverseDnsLookup=true\n").zookeeper.tls.allows_reverse_dns);
  EXPECT_TRUE(refusal(secure + "yes\n").contains("must be true or false"));
  EXPECT_EQ(read(secure + "true\nssl.protocol=TLS\n").zookeeper.tls.min_version, "TLS1.2");

  EXPECT_TRUE(read("clientPort=2181\nenforceQuota=True\nskipACL=yes\n").zookeeper.skips_acl);
  EXPECT_FALSE(read("clientPort=2181\nskipACL=true\n").zookeeper.skips_acl);
  EXPECT_EQ(idle_, std::vector<std::string>{"skipACL"});
  write("myid", "1");
  EXPECT_NE(refusal(std::string(kEnsemble) + "quorumListenOnAllIPs=yes\n")
                .find("quorumListenOnAllIPs=yes: must be true or false"),
            std::string::npos);
}

TEST_F(ZookeeperConfigTest, TheAdminServerIsOffByDefault) {
  EXPECT_FALSE(read("clientPort=2181\n").zookeeper.admin_listen);
  EXPECT_FALSE(read("clientPort=2181\nadmin.serverPort=81\nadmin.enableServer=False\n").zookeeper.admin_listen);
  EXPECT_EQ(read("clientPort=2181\nadmin.enableServer=true\n").zookeeper.admin_listen->address(), "0.0.0.0:8080");
  const Configured options =
      read("clientPort=2181\nadmin.serverPort=81\nadmin.serverAddress=::1\nadmin.commandURL=/a\n");
  EXPECT_EQ(options.zookeeper.admin_listen->address(), "[::1]:81");
  EXPECT_EQ(read("clientPort=1\nclientPortAddress=[::1]\n").zookeeper.listen->address(), "[::1]:1");
  EXPECT_EQ(options.zookeeper.admin_url, "/a");
  EXPECT_TRUE(options.zookeeper.sends_snapshots);
  EXPECT_FALSE(read("clientPort=2181\nadmin.snapshot.enabled=false\n").zookeeper.sends_snapshots);
  EXPECT_TRUE(idle_.empty());
}

TEST_F(ZookeeperConfigTest, OnePortMayTakeClientsWithAndWithoutTls) {
  const Configured options =
      read("clientPort=2181\nclient.portUnification=true\nssl.keyStore.location=k\nssl.clientAuth=none\n");
  EXPECT_TRUE(options.zookeeper.unifies_ports);
  EXPECT_FALSE(options.zookeeper.secure_listen);
  EXPECT_EQ(options.zookeeper.tls.cert_file, "k");
  const Configured wants = read(
      "clientPort=2181\nclient.portUnification=true\nssl.keyStore.location=k\nssl.trustStore.location=t\n"
      "ssl.clientAuth=want\n");
  EXPECT_TRUE(wants.zookeeper.tls.client_cert_auth && wants.zookeeper.tls.accepts_no_certificate);
}

TEST_F(ZookeeperConfigTest, ALineOfAServerMayHaveAPortWithTls) {
  const std::string stores = "ssl.keyStore.location=k\nssl.clientAuth=none\n";
  const Configured both = read("server.1=a:2888:3888;2181;127.0.0.1:2281\n" + stores);
  EXPECT_EQ(both.zookeeper.listen->address(), "0.0.0.0:2181");
  EXPECT_EQ(both.zookeeper.secure_listen->address(), "127.0.0.1:2281");
  const Configured secure = read("server.1=a:2888:3888;;2281\n" + stores);
  EXPECT_FALSE(secure.zookeeper.listen);
  EXPECT_EQ(secure.zookeeper.secure_listen->address(), "0.0.0.0:2281");
}

TEST_F(ZookeeperConfigTest, LinksBetweenServersMayUseTls) {
  write("myid", "1");
  const std::string stores =
      "ssl.quorum.keyStore.location=k\nssl.quorum.keyStore.password=p\nssl.quorum.trustStore.location=t\n";
  const Configured encrypted = read(kEnsemble + stores + "sslQuorum=true\nssl.quorum.clientAuth=need\n");
  EXPECT_TRUE(encrypted.zookeeper.encrypts_member_links && encrypted.peers.tls.settings.client_cert_auth);
  EXPECT_TRUE(encrypted.peers.tls.settings.verify_server && encrypted.peers.tls.settings.verify_server_name);
  EXPECT_TRUE(encrypted.peers.tls.settings.check_client_address && encrypted.peers.tls.settings.common_name_is_host);
  EXPECT_EQ(encrypted.peers.tls.settings.cert_file, "k");
  EXPECT_EQ(encrypted.peers.tls.settings.key_password, "p");
  EXPECT_EQ(encrypted.peers.tls.settings.trusted_ca_file, "t");
  EXPECT_TRUE(idle_.empty());
  EXPECT_EQ(server::identify(encrypted.member)->cluster, server::identify(read(kEnsemble).member)->cluster)
      << "a cluster may change to TLS";
  const Configured changing =
      read(kEnsemble + stores + "portUnification=true\nssl.quorum.hostnameVerification=false\n");
  EXPECT_FALSE(changing.zookeeper.encrypts_member_links);
  EXPECT_TRUE(changing.zookeeper.accepts_both_member_links);
  EXPECT_NE(refusal(kEnsemble + stores + "sslQuorum=true\nssl.quorum.ocsp=true\n").find("--peer-crl-file"),
            std::string::npos);
  read(std::string(kEnsemble) + "ssl.quorum.ocsp=true\n");
  EXPECT_EQ(idle_, std::vector<std::string>{"ssl.quorum.ocsp"}) << "only a warning without TLS";
  EXPECT_FALSE(changing.peers.tls.settings.verify_server_name || changing.peers.tls.settings.check_client_address);
}

TEST_F(ZookeeperConfigTest, TheLimitOfAllRequestsIsSharedByTheServersThatVote) {
  EXPECT_EQ(read("clientPort=2181\n").zookeeper.max_outstanding_requests, 0U);
  EXPECT_EQ(read("clientPort=2181\nglobalOutstandingLimit=900\n").zookeeper.max_outstanding_requests, 900U);
  write("myid", "1");
  const std::string file = kEnsemble + std::string("server.4=zoo4:2888:3888:observer\n");
  EXPECT_EQ(read(file, "-Dzookeeper.globalOutstandingLimit=900").zookeeper.max_outstanding_requests, 450U);
  write("myid", "4");
  EXPECT_EQ(read(file + "globalOutstandingLimit=900\n").zookeeper.max_outstanding_requests, 900U);
  EXPECT_TRUE(idle_.empty());
  read("clientPort=2181\nglobalOutstandingLimit=many\n");
  EXPECT_EQ(idle_, (std::vector<std::string>{"globalOutstandingLimit"}));
}

TEST_F(ZookeeperConfigTest, RequestsMayBeThrottled) {
  const auto throttle =
      read("clientPort=2181\nrequest_throttle_max_requests=9\n", "-Dzookeeper.throttled_op_wait_time=70")
          .zookeeper.request_throttle;
  EXPECT_EQ(throttle.max_requests, 9U);
  EXPECT_EQ(throttle.wait_time, std::chrono::milliseconds(70));
  EXPECT_TRUE(idle_.empty());
  read("clientPort=2181\nthrottled_op_wait_time=70\nrequest_throttle_stall_time=10\n");
  EXPECT_EQ(idle_, (std::vector<std::string>{"request_throttle_stall_time", "throttled_op_wait_time"}));
}

TEST_F(ZookeeperConfigTest, NewSessionsMayBeThrottled) {
  const auto throttle = [this](const std::string& lines) {
    return read("clientPort=2181\nconnection_throttle_tokens=10\n" + lines).zookeeper.connection_throttle;
  };
  EXPECT_EQ(throttle("").tokens, 10);
  const auto all = throttle(
      "connection_throttle_fill_time=100\nconnection_throttle_fill_count=2\nconnection_throttle_freeze_time=50\n"
      "connection_throttle_drop_increase=0.5\nconnection_throttle_drop_decrease=0.25\n"
      "connection_throttle_decrease_ratio=0.125\nconnection_throttle_weight_enabled=true\n"
      "connection_throttle_global_session_weight=4\n");
  EXPECT_EQ(all.tokens, 40);
  EXPECT_EQ(all.fill_count, 8);
  EXPECT_EQ(all.fill_time, 100ms);
  EXPECT_EQ(all.freeze_time, 50ms);
  EXPECT_EQ(all.drop_increase + all.drop_decrease + all.decrease_ratio, 0.875);
  EXPECT_EQ(all.renew_session_weight, 2);
  EXPECT_TRUE(idle_.empty());
}

TEST_F(ZookeeperConfigTest, ClientsMayHaveToAuthenticate) {
  const auto required = [this](const std::string& text) {
    return read("clientPort=2181\n" + text).zookeeper.required_schemes;
  };
  using Schemes = std::vector<std::string>;
  EXPECT_EQ(required("enforce.auth.schemes=digest\n"), Schemes());
  EXPECT_EQ(required("enforce.auth.enabled=true\nenforce.auth.schemes=digest,sasl\n"), (Schemes{"digest", "sasl"}));
  EXPECT_EQ(required("sessionRequireClientSASLAuth=true\n"), Schemes{"sasl"});
}

TEST_F(ZookeeperConfigTest, NegativeLimitsMeanNoLimit) {
  const Configured options =
      read("clientPort=+2181\nmaxClientCnxns=-1\nmaxCnxns=-1\n", "-Dznode.container.maxPerMinute=-1");
  EXPECT_EQ(options.zookeeper.connections_per_address, 0U);
  EXPECT_EQ(options.zookeeper.max_connections, ZookeeperSettings().max_connections);
  EXPECT_GT(options.zookeeper.containers_per_minute, 1'000'000U);
  EXPECT_TRUE(idle_.empty());
  EXPECT_EQ(read("clientPort=2181\nmaxCnxns=0x10\n").zookeeper.max_connections, 16U);
}

TEST_F(ZookeeperConfigTest, ValuesThatZooKeeperIgnoresAreOnlyNamed) {
  for (const std::string line :
       {"maxCnxns=many", "admin.serverPort=-1", "admin.serverPort=none", "datadir.autocreate=no", "ssl.ocsp=true",
        "admin.forceHttps=true", "DigestAuthenticationProvider.superDigest=none", "znode.container.checkIntervalMs=1m",
        "znode.container.maxNeverUsedIntervalMs=-1"}) {
    EXPECT_TRUE(read("clientPort=2181\n" + line).zookeeper.super_users.empty());
    EXPECT_EQ(idle_, std::vector<std::string>{line.substr(0, line.find('='))});
  }
  write("myid", "-1");
  read("clientPort=2181\nDigestAuthenticationProvider.digestAlg=SHA-1\nadmin.serverPort=81\nadmin.forceHttps=no\n");
}

TEST_F(ZookeeperConfigTest, SettingsForMoreSafetyAreRefusedWhereTheyWouldCount) {
  EXPECT_TRUE(refusal("clientPort=2181\nadmin.serverPort=81\nadmin.forceHttps=true\n").contains("has no TLS"));
  EXPECT_TRUE(refusal("clientPort=2181\nadmin.enableServer=true\nadmin.needClientAuth=TRUE\n").contains("has no TLS"));
  EXPECT_TRUE(refusal("secureClientPort=2281\nssl.ocsp=true\n").contains("--client-crl-file"));
  EXPECT_TRUE(refusal("clientPort=2181\nDigestAuthenticationProvider.digestAlg=SHA-256\n").contains("only SHA1"));
}

TEST_F(ZookeeperConfigTest, ASingleLineThatCannotBeUsedIsOnlyNamed) {
  const std::string file = "clientPort=2181\nserver.1=192.0.2.1:2888:3888;2191\n";  // no machine has this address
  const Configured elsewhere = read(file);
  EXPECT_EQ(server::urls_text(elsewhere.peers.listen_urls), "http://127.0.0.1:0");
  EXPECT_EQ(server::urls_text(elsewhere.member.advertise_peer_urls), "http://192.0.2.1:2888");
  EXPECT_EQ(elsewhere.zookeeper.listen->port, 2181);
  EXPECT_EQ(idle_, std::vector<std::string>{"server.1"});
  write("myid", "2");
  EXPECT_EQ(read(file).zookeeper.listen->port, 2181);
  EXPECT_EQ(idle_, std::vector<std::string>{"server.1"});
  EXPECT_TRUE(refusal(file + "standaloneEnabled=false\n").contains("there is no line server.2"));
}

TEST_F(ZookeeperConfigTest, KnowsTheProvidersThatComeWithZooKeeper) {
  const Configured options = read(
      "clientPort=2181\nauthProvider.1=org.apache.zookeeper.server.auth.EnsembleAuthenticationProvider\n"
      "authProvider.2=org.apache.zookeeper.server.auth.KeyAuthenticationProvider\nensembleAuthName=red, blue\n",
      "-Dzookeeper.nio.sessionlessCnxnTimeout=2000");
  EXPECT_TRUE(options.zookeeper.has_ensemble_provider && options.zookeeper.has_key_provider);
  EXPECT_EQ(options.zookeeper.ensemble_names, (std::vector<std::string>{"red", "blue"}));
  EXPECT_EQ(options.zookeeper.time_to_connect, 2s);
  EXPECT_TRUE(idle_.empty());
}

TEST_F(ZookeeperConfigTest, MistakesAreNamed) {
  const auto expect = [this](const std::string& text, std::string_view words) {
    EXPECT_NE(refusal(text).find(words), std::string::npos) << refusal(text);
  };
  expect("", "clientPort is missing");
  expect("clientPort=x\n", "clientPort=x: must be a number");
  expect(kEnsemble, "/myid' is missing");
  write("myid", "4");
  expect(kEnsemble, "there is no line server.4=HOST:2888:3888");
  write("myid", "1");
  expect("clientPort=2181\nserver.1=zoo1:2888\n", "server.1=zoo1:2888: must have the form");
  expect("clientPort=2181\nserver.1=a:2888:3888:observer\n", "at least one must be a participant");
  expect(std::string(kEnsemble) + "peerType=watcher\n", "peerType=watcher: must be participant or observer");
  expect(std::string(kEnsemble) + "group.1=1:2\n", "server.3 is in no group");
  expect(std::string(kEnsemble) + "weight.2=-1\n", "weight.2=-1: must be a number");
  expect("clientPort=2181\nsslQuorum=true\n", "need ssl.quorum.keyStore.location");
  expect("clientPort=2181\nquorum.auth.enableSasl=true\n", "sslQuorum=true");
  expect("clientPort=2181\nserver.1=a:1:2;3;4;5\n", "must have the form");
}

TEST_F(ZookeeperConfigTest, MakesItsDirectories) {
  ZookeeperSettings zookeeper = read("clientPort=2181\n").zookeeper;
  zookeeper.data_dir = folder_ + "/a/b";
  zookeeper.log_dir = folder_ + "/c";
  EXPECT_TRUE(make_zookeeper_directories(zookeeper) && make_zookeeper_directories(zookeeper));
  EXPECT_TRUE(std::filesystem::is_directory(zookeeper.data_dir) && std::filesystem::is_directory(zookeeper.log_dir));
  zookeeper.data_dir = "/proc/none";
  EXPECT_FALSE(make_zookeeper_directories(zookeeper));
  EXPECT_FALSE(read("clientPort=2181\ndatadir.autocreate=false\n").zookeeper.makes_directories);
}

TEST_F(ZookeeperConfigTest, NeverBeginsEmptyBesideDataOfZooKeeper) {
  const Configured options = read("clientPort=2181\n");
  EXPECT_TRUE(find_other_data(options.zookeeper, options.member.data_dir).empty());
  write("version-2/acceptedEpoch", "1");
  write("version-2/log.7fffffffffffffff", "the fence");
  EXPECT_TRUE(find_other_data(options.zookeeper, options.member.data_dir).empty());
  write("version-2/snapshot.0", "");
  const std::vector<cluster::OtherData> found = find_other_data(options.zookeeper, options.member.data_dir);
  ASSERT_EQ(found.size(), 1U);
  EXPECT_NE(found[0].refusal.text.find(folder_ + "' has the data of a ZooKeeper server"), std::string::npos);
}

TEST_F(ZookeeperConfigTest, HoldsTheClusterVersion) {
  EXPECT_EQ(read("clientPort=2181\nquorate.maxClusterVersion=0.8\n").replication.max_cluster_version, 7U);
  EXPECT_TRUE(refusal("clientPort=2181\nquorate.maxClusterVersion=3.9\n").contains("one of the releases 0.8"));
  EXPECT_TRUE(refusal("clientPort=2181\nquorate.maxClusterVersion=0.7\n").contains("release that hold first"));
}

}  // namespace
}  // namespace quorate::zookeeper
