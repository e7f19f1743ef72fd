#include "data/backup_command.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <vector>

#include <CLI/CLI.hpp>
#include <fcntl.h>
#include <unistd.h>

#include "data/snapshot_save.h"
#include "env/posix/files.h"
#include "range/command.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"
#include "zookeeper/files/snapshot_file.h"

namespace quorate {
namespace {

constexpr std::string_view kBackupCommand = "quorate backup";
constexpr std::string_view kNamePattern = "00000000T000000Z";
constexpr std::string_view kUnfinished = ".part";
constexpr int kTreeTimeoutMs = 60'000;

struct BackupOptions {
  std::string directory;
  std::uint32_t keep = 7;
  std::string endpoint = "127.0.0.1:2379";
  client::Security security;
  std::vector<std::string> key_spaces;
  std::string zookeeper_admin;
  std::string zookeeper_login = "backup:backup";  ///< any login is enough while everyone has all permissions on /
};

std::string name_for_now() {
  const std::time_t now = std::time(nullptr);
  std::tm utc{};
  std::array<char, kNamePattern.size() + 1> name{};
  std::strftime(name.data(), name.size(), "%Y%m%dT%H%M%SZ", ::gmtime_r(&now, &utc));
  return name.data();
}

bool is_name_of_backup(std::string_view name) {
  return std::ranges::equal(name, kNamePattern,
                            [](char c, char wanted) { return wanted == '0' ? c >= '0' && c <= '9' : c == wanted; });
}

/// Downloads the ZooKeeper tree, and reads the file back. The request is HTTP/1.0, so the body is not chunked.
Status save_tree(const std::string& folder, const BackupOptions& options) {
  const Result<client::Endpoint> admin = client::Endpoint::parse(options.zookeeper_admin);
  const Result<client::Socket> socket = admin ? connect_to(*admin, kTreeTimeoutMs) : std::unexpected(admin.error());
  QUORATE_TRY(socket);
  (void)socket->send_all("GET /commands/snapshot?streaming=true HTTP/1.0\r\nHost: " + admin->host +
                         "\r\nAuthorization: digest " + options.zookeeper_login + "\r\n\r\n");
  std::string head;
  for (char byte = 0; !head.ends_with("\r\n\r\n") && head.size() < 4096 && socket->receive({&byte, 1}) == 1;) {
    head += byte;
  }
  const std::size_t name = head.find("filename=snapshot.");
  if (name == std::string::npos) {
    return fail(ErrorCode::io, admin->text() + " sent no snapshot of the tree: " + head.substr(0, head.find('\r')) +
                                   "; see docs/zookeeper/backups.md");
  }
  const std::size_t zxid = head.find('.', name) + 1;
  const std::string path =
      folder + "/snapshot." + head.substr(zxid, head.find_first_not_of("0123456789abcdef", zxid) - zxid);
  std::ofstream file(path, std::ios::binary);
  std::array<char, 65536> block{};
  while (const std::size_t count = socket->receive(block)) {
    file.write(block.data(), static_cast<std::streamsize>(count));
  }
  if (file.close(); !file) {
    return fail(ErrorCode::io, "cannot write '" + path + "'");
  }
  zookeeper::files::ServerState state;
  const Status read = zookeeper::read_zookeeper_snapshot(path, state);
  return read ? read : fail(read.error().code, "'" + path + "': " + read.error().text);
}

/// `connection_flags`: the arguments of this command that `quorate range` needs too.
Status save_services(const std::string& folder, const BackupOptions& options,
                     const std::vector<std::string>& connection_flags) {
  const Result<client::Endpoint> endpoint = client::Endpoint::parse(options.endpoint, options.security);
  QUORATE_TRY(endpoint);
  QUORATE_TRY(save_snapshot(folder + "/etcd.db", {*endpoint}));
  for (const std::string& key_space : options.key_spaces) {
    std::vector<std::string> arguments{"backup", folder + "/" + key_space + ".backup", "--key-space=" + key_space};
    arguments.insert(arguments.end(), connection_flags.begin(), connection_flags.end());
    if (range_cli::range_main(arguments) != 0) {
      return fail(ErrorCode::io, "the key space " + key_space + " was not saved");
    }
  }
  return options.zookeeper_admin.empty() ? Status() : save_tree(folder, options);
}

/// Gives the folder its final name, durably. Only then may older backups be deleted.
Status finish_backup(const std::string& unfinished, const std::string& folder) {
  const posix::Descriptor directory(::open(unfinished.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (::syncfs(directory.get()) != 0 || std::rename(unfinished.c_str(), folder.c_str()) != 0 ||
      ::syncfs(directory.get()) != 0) {
    return fail(ErrorCode::io, "cannot complete '" + folder + "': " + std::strerror(errno));
  }
  return {};
}

/// Deletes all but the newest `keep` backups, and the unfinished ones from before `newest`. Other files stay.
void delete_old_backups(const std::filesystem::path& newest, std::size_t keep) {
  std::vector<std::filesystem::path> older;
  std::error_code error;
  for (const std::filesystem::path& path : std::filesystem::directory_iterator(newest.parent_path(), error)) {
    if (is_name_of_backup(path.stem().string()) && path < newest && path.extension() == kUnfinished) {
      std::filesystem::remove_all(path, error);
    } else if (is_name_of_backup(path.filename().string()) && path < newest) {
      older.push_back(path);
    }
  }
  std::ranges::sort(older, std::greater());
  for (; older.size() >= keep; older.pop_back()) {
    std::filesystem::remove_all(older.back(), error);
    print_line((error ? "cannot delete " : "deleted ") + older.back().string());
  }
}

}  // namespace

int backup_command(std::span<const std::string> arguments) {
  BackupOptions options;
  CLI::App app("back up several services into a new folder, and delete old backups", std::string(kBackupCommand));
  app.add_option("DIR", options.directory, "gets a folder that is named after the time in UTC")->required();
  app.add_option("--keep", options.keep, "number of backups to keep")
      ->capture_default_str()
      ->check(CLI::Range(1, 100'000));
  app.add_option("--key-spaces", options.key_spaces, "also back up these TiKV key spaces")
      ->delimiter(',')
      ->check(CLI::IsMember({"raw", "txn"}));
  app.add_option("--zookeeper-admin", options.zookeeper_admin, "also back up the tree, from this AdminServer")
      ->type_name("HOST:PORT");
  app.add_option("--zookeeper-login", options.zookeeper_login, "a digest user who has all permissions on /")
      ->type_name("NAME:PASSWORD")
      ->envname("QUORATE_ZOOKEEPER_LOGIN");
  const std::size_t own_options = app.get_options().size();
  app.add_option("--endpoints", options.endpoint, "a client endpoint")
      ->envname("ETCDCTL_ENDPOINTS")
      ->capture_default_str();
  add_security_flags(app, options.security);
  app.footer("The folder always has etcd.db, with etcd's keys and users. The services are saved one after the other.");
  if (const std::optional<int> ended = parse_command_line(app, arguments)) {
    return *ended;
  }
  std::vector<std::string> connection_flags;
  const std::vector<CLI::Option*> all_options = app.get_options();
  for (const CLI::Option* option : std::span(all_options).subspan(own_options)) {
    for (const std::string& value : option->results()) {
      connection_flags.push_back(option->get_name() + "=" + value);
    }
  }
  options.endpoint = options.endpoint.substr(0, options.endpoint.find(','));

  const std::string folder = options.directory + "/" + name_for_now();
  const std::string unfinished = folder + std::string(kUnfinished);
  std::error_code error;
  if (std::filesystem::exists(folder, error) || !std::filesystem::create_directories(unfinished, error)) {
    return print_error(kBackupCommand, "cannot create '" + folder + "': " + (error ? error.message() : "it exists"));
  }
  Status saved = save_services(unfinished, options, connection_flags);
  saved = saved ? finish_backup(unfinished, folder) : saved;
  if (!saved) {
    std::filesystem::remove_all(unfinished, error);
    return print_error(kBackupCommand, saved.error().text);
  }
  print_line("saved " + folder);
  delete_old_backups(folder, options.keep);
  return 0;
}

}  // namespace quorate
