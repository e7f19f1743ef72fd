#pragma once
// The files in a data directory through which `quorate user reset-root-password` and the running member communicate.
//
// Invariants:
//   1. A request counts only if the member's own user owns its file. So the right to reset is the right to the data.
//   2. A request is carried out or withdrawn by the side that deletes its file, so at most once.
//   3. A request names one start of the member. It is void after a restart, and in a copy of the directory.
// Blocking. Format: docs/internals/formats/data_directory.md.

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/result.h"

namespace quorate::etcd {

/// The member responds within this time after it has taken a request.
inline constexpr std::chrono::seconds kResetTimeout{10};

struct ResetRequest {
  std::uint64_t id = 0;  ///< random; the result repeats it
  Incarnation incarnation{};
  std::string password_hash{};
  std::uint32_t uid = 0;  ///< of the command's process, for the audit log
};

struct ResetResult {
  std::uint64_t id = 0;
  std::string error{};  ///< empty after a success
};

class PasswordResetFiles {
 public:
  explicit PasswordResetFiles(const std::string& data_dir);

  // ---- for the command
  [[nodiscard]] Status submit(const ResetRequest& request) const;
  /// Returns false if the member has taken the request.
  [[nodiscard]] bool withdraw() const;
  [[nodiscard]] std::optional<ResetResult> take_result(std::uint64_t id) const;

  // ---- for the member
  /// Returns nullopt if there is none. Fails if it has deleted a file that is no valid request.
  [[nodiscard]] Result<std::optional<ResetRequest>> take_request() const;
  [[nodiscard]] Status respond(const ResetResult& result) const;

 private:
  [[nodiscard]] Status publish(const std::string& path, const std::string& content) const;

  std::string identity_path_;
  std::string request_path_;
  std::string result_path_;
};

}  // namespace quorate::etcd
