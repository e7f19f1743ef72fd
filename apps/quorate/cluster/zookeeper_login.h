#pragma once
// The flags that give a command its login for the ZooKeeper tree.

#include <string>

#include <CLI/CLI.hpp>

namespace quorate {

/// Adds --zookeeper-login and --zookeeper-login-file, which set `login` to NAME:PASSWORD. The first takes precedence.
void add_zookeeper_login_flags(CLI::App& command, std::string& login);

}  // namespace quorate
