#include "admin/reset_password_command.h"

#include <cerrno>
#include <chrono>
#include <filesystem>
#include <optional>
#include <system_error>
#include <thread>

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "admin/users_file.h"
#include "env/posix/data_directory.h"
#include "env/posix/entropy.h"
#include "etcd/api/auth_interfaces.h"
#include "etcd/files/bcrypt.h"
#include "etcd/hosting/password_reset_files.h"
#include "server/command_line/output.h"
#include "terminal/progress.h"

namespace quorate {
namespace {

constexpr std::string_view kResetCommand = "quorate user reset-root-password";
constexpr std::uint32_t kResetBcryptCost = 10;  ///< etcd's default

Result<std::string> ask_for_new_password() {
  const auto ask = [](const char* prompt) {
    const char* const typed = ::isatty(STDIN_FILENO) == 0 ? nullptr : ::getpass(prompt);
    return std::string(typed == nullptr ? "" : typed);
  };
  std::string password = ask("New password for root: ");
  if (password.empty()) {
    return fail(ErrorCode::invalid, "missing password", "type it at a terminal, or use --password-file");
  }
  if (ask("Type it again: ") != password) {
    return fail(ErrorCode::invalid, "the passwords differ");
  }
  return password;
}

Result<std::string> hash_new_password(const std::string& file) {
  const Result<std::string> password = file.empty() ? ask_for_new_password() : read_password(file);
  if (!password) {
    return std::unexpected(file.empty() ? password.error() : password.error().with_context("--password-file"));
  }
  if (password->size() > etcd::kMaxPasswordBytes) {
    return fail(ErrorCode::invalid, "the password has " + std::to_string(password->size()) +
                                        " bytes, and the limit is " + std::to_string(etcd::kMaxPasswordBytes));
  }
  return etcd::bcrypt_hash(*password, kResetBcryptCost);
}

/// The incarnation of the member that runs in the directory.
Result<Incarnation> find_running_member(const std::string& data_dir) {
  const Result<std::optional<posix::StoredIdentity>> identity = posix::DataDirectory::look(data_dir);
  QUORATE_TRY(identity);
  if (!*identity) {
    return fail(ErrorCode::invalid, "'" + data_dir + "' is not the data directory of a member");
  }
  const Result<std::string> process = posix::DataDirectory::process_using(data_dir);
  QUORATE_TRY(process);
  if (process->empty()) {
    return fail(ErrorCode::invalid, "no member runs in '" + data_dir + "'",
                "start a majority of the members as usual, and repeat this command");
  }
  return (*identity)->incarnation;
}

Status reset_through(const std::string& data_dir, const std::string& hash) {
  // Two commands at once would replace each other's request.
  const posix::Descriptor directory(::open(data_dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (::flock(directory.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
    return fail(ErrorCode::busy, "another reset is in progress in '" + data_dir + "'");
  }
  const Result<Incarnation> incarnation = find_running_member(data_dir);
  QUORATE_TRY(incarnation);
  const etcd::PasswordResetFiles files(data_dir);
  const etcd::ResetRequest request{posix::SystemEntropy().next(), *incarnation, hash, ::getuid()};
  QUORATE_TRY(files.submit(request));
  const auto deadline = std::chrono::steady_clock::now() + 2 * etcd::kResetTimeout;
  for (Progress progress(Progress::Style::one_line); std::chrono::steady_clock::now() < deadline;) {
    if (const std::optional<etcd::ResetResult> result = files.take_result(request.id)) {
      return result->error.empty() ? Status() : fail(ErrorCode::io, result->error);
    }
    progress.report("waiting for the member");
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  if (files.withdraw()) {
    return fail(ErrorCode::no_response, "the member has not taken the request; nothing was changed",
                "check that it has started, and that it runs this release");
  }
  return fail(ErrorCode::no_response, "the member has not responded; the password may have been changed",
              "see the member's log, and repeat this command");
}

}  // namespace

int reset_password_command(const std::string& data_dir, const std::string& password_file) {
  std::error_code ignored;
  // A zoo.cfg names the parent directory.
  const bool is_parent = std::filesystem::exists(data_dir + "/quorate/identity", ignored);
  const std::string path = is_parent ? data_dir + "/quorate" : data_dir;
  if (const Result<Incarnation> member = find_running_member(path); !member) {  // before anybody types a password
    return print_error(kResetCommand, member.error().text);
  }
  const Result<std::string> hash = hash_new_password(password_file);
  if (!hash) {
    return print_error(kResetCommand, hash.error().text, 2);
  }
  if (const Status reset = reset_through(path, *hash); !reset) {
    return print_error(kResetCommand, reset.error().text);
  }
  print_line("root's password was changed in the whole cluster");
  return 0;
}

}  // namespace quorate
