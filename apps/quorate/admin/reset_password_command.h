#pragma once
// `quorate user reset-root-password`. See src/etcd/hosting/password_reset.h for the member's side.

#include <string>

namespace quorate {

/// Returns the exit code. If `password_file` is empty, it asks for the password at the terminal.
[[nodiscard]] int reset_password_command(const std::string& data_dir, const std::string& password_file);

}  // namespace quorate
