#include "cluster/zookeeper_login.h"

#include "env/posix/input/text_file.h"

namespace quorate {
namespace {

std::string first_login_in(const std::string& path) {
  const Result<std::string> text = posix::read_text_file(path);
  if (!text) {
    throw CLI::ValidationError("--zookeeper-login-file: " + text.error().text);
  }
  for (const posix::TextLine& line : posix::content_lines(*text)) {
    if (line.text.contains(':')) {
      return std::string(line.text);
    }
  }
  throw CLI::ValidationError("--zookeeper-login-file: cannot read a line NAME:PASSWORD from '" + path + "'");
}

}  // namespace

void add_zookeeper_login_flags(CLI::App& command, std::string& login) {
  command
      .add_option(
          "--zookeeper-login", login,
          "the digest user for the tree: ZooKeeper's superuser, or a login from the members' --zookeeper-backup-users")
      ->type_name("NAME:PASSWORD")
      ->envname("QUORATE_ZOOKEEPER_LOGIN");
  const auto read = [&login](const std::string& path) {
    if (login.empty()) {
      login = first_login_in(path);
    }
  };
  command.add_option_function<std::string>("--zookeeper-login-file", read, "use the first login in this file")
      ->type_name("FILE")
      ->envname("QUORATE_ZOOKEEPER_LOGIN_FILE");
}

}  // namespace quorate
