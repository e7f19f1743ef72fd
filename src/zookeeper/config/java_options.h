#pragma once
// Finds the system properties that a ZooKeeper server would get from its environment and its start scripts.
//
// The variables are those of zkServer.sh, of Debian's and Kafka's start scripts, and of the JVM itself. The scripts are
// those that they source. No script is run.
//
// Invariant: a ZooKeeper property that a script names is either in the result, or causes an error.
// Blocking; used only at startup.

#include <string>

#include "base/result.h"
#include "zookeeper/config/java_properties.h"

namespace quorate::zookeeper {

/// True for the names of the system properties that configure a ZooKeeper server.
[[nodiscard]] bool is_zookeeper_property(std::string_view name);

/// Reads the variables, and the scripts beside `config_file` unless that is empty. `in_file`: the settings of that
/// file, which override those of a script. An error names the script, the property and the command that resolves it.
[[nodiscard]] Result<SourcedProperties> read_java_options(const std::string& config_file, const Properties& in_file);

}  // namespace quorate::zookeeper
