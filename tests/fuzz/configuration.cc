// Parses arbitrary text as zoo.cfg with JVM flags, as a JAAS file, as java.env, and as the values of Quorate's flags.

#include <cstdlib>

#include <netdb.h>

#include "etcd/hosting/jwt.h"
#include "etcd/hosting/srv_discovery.h"
#include "server/config/flag_values.h"
#include "server/config/server_flags.h"
#include "server/config/url.h"
#include "server/logging/log_outputs.h"
#include "target.h"
#include "zookeeper/config/config.h"
#include "zookeeper/config/jaas_config.h"
#include "zookeeper/config/shell_script.h"

/// Prevents DNS lookups for the names that the fuzzer invents.
extern "C" int getaddrinfo(const char*, const char*, const addrinfo*, addrinfo**) { return EAI_NONAME; }

namespace quorate::fuzz::configuration {

using namespace server;  // NOLINT(google-build-using-namespace)

void run(ByteView input) {
  const std::string myid = write_file("myid", "1");
  const std::string data_dir = myid.substr(0, myid.rfind('/'));
  ServerOptions options;
  zookeeper::ZookeeperSettings settings;
  std::string flags = "SERVER_JVMFLAGS=" + std::string(input);
  putenv(flags.data());  // setenv() would keep each input for ever
  (void)zookeeper::apply_zookeeper_config(write_file("zoo.cfg", text(input) + "\n\ndataDir=" + data_dir),
                                          {options, settings});
  unsetenv("SERVER_JVMFLAGS");
  (void)zookeeper::parse_jaas_config(input, "Server");
  (void)zookeeper::run_assignments(input, {}, [](const std::string& name) { return std::optional(name); });
  (void)parse_duration(input);
  (void)parse_urls("flag", input);
  (void)parse_initial_cluster(input);
  (void)parse_log_rotation(input);
  (void)etcd::parse_auth_token(input);
  (void)etcd::parse_srv_response(input);
}

Seeds seeds() {
  return {
      "tickTime=2000\ninitLimit=10\nsyncLimit=5\nclientPort=2181\nmaxClientCnxns=60\nminSessionTimeout=4000\n"
      "autopurge.purgeInterval=1\n4lw.commands.whitelist=stat, ruok\nreconfigEnabled=true\n"
      "server.1=127.0.0.1:2888:3888;2181\nserver.2=[::1]:2889:3889:participant\nserver.3=127.0.0.3:1:2|127.0.0.4:1:2\n"
      "group.1=1:2:3\nweight.1=2\n# -Djute.maxbuffer=0x1000 -Dzookeeper.extendedTypesEnabled=true",
      "Server {\n org.apache.zookeeper.server.auth.DigestLoginModule required /* a */ user_a=\"b\\n\";\n};",
      "Server { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab=\"k\"; };",
      "export A=\"${B:-c} $D\" \\\n E='f' # g\n",
      "tickTime=2000555555555555555\nclientPort=2181\n",
      "1h2m3.5s",
      "a=https://[::1]:2380,b=unix://b:1",
      R"({"maxsize": 100, "maxage": 0, "compress": false})",
      "jwt,sign-method=HS256,priv-key=k,ttl=5m"};
}

const Target kTarget("configuration", seeds, run);

}  // namespace quorate::fuzz::configuration
