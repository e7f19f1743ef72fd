#include "etcd/hosting/password_reset_files.h"

#include <array>
#include <cerrno>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "codec/field_list.h"
#include "env/posix/descriptor.h"
#include "env/posix/file_replacement.h"
#include "env/posix/system_error.h"

namespace quorate::etcd {
namespace {

constexpr auto kResetRequestFields = [](auto& field, auto& request) {
  field.in_order(request.id, request.incarnation, request.password_hash, request.uid);
};
constexpr auto kResetResultFields = [](auto& field, auto& result) { field.in_order(result.id, result.error); };

struct ResetFile {
  std::string content;
  uid_t owner = 0;
};

/// Neither follows a link nor waits for a pipe, because others may be able to create files in the directory.
std::optional<ResetFile> read_reset_file(const std::string& path) {
  const posix::Descriptor file(::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  struct stat status{};
  if (!file.is_open() || ::fstat(file.get(), &status) != 0 || !S_ISREG(status.st_mode)) {
    return std::nullopt;
  }
  std::array<char, 4096> bytes{};
  const ssize_t size = ::read(file.get(), bytes.data(), bytes.size());
  return ResetFile{std::string(bytes.data(), size < 0 ? 0 : static_cast<std::size_t>(size)), status.st_uid};
}

}  // namespace

PasswordResetFiles::PasswordResetFiles(const std::string& data_dir)
    : identity_path_(data_dir + "/identity"),
      request_path_(data_dir + "/password_reset"),
      result_path_(request_path_ + ".result") {}

/// The file gets the owner of `identity`, which the member writes at each start. It needs no sync, and a sync would
/// block the member's loop.
Status PasswordResetFiles::publish(const std::string& path, const std::string& content) const {
  struct stat identity{};
  if (::stat(identity_path_.c_str(), &identity) != 0) {
    return std::unexpected(posix::system_error("write '" + path + "'", errno));
  }
  posix::ReplaceOptions options{.syncs = false};
  if (identity.st_uid != ::geteuid()) {
    options.owner = posix::FileOwner{identity.st_uid, identity.st_gid};
  }
  return posix::replace_file(path, content, options);
}

Status PasswordResetFiles::submit(const ResetRequest& request) const {
  return publish(request_path_, codec::encode_message(request, kResetRequestFields));
}

bool PasswordResetFiles::withdraw() const { return ::unlink(request_path_.c_str()) == 0; }

std::optional<ResetResult> PasswordResetFiles::take_result(std::uint64_t id) const {
  const std::optional<ResetFile> file = read_reset_file(result_path_);
  auto result = file ? codec::decode_message<ResetResult>(file->content, kResetResultFields) : std::nullopt;
  if (!result || result->id != id) {
    return std::nullopt;
  }
  ::unlink(result_path_.c_str());
  return result;
}

Result<std::optional<ResetRequest>> PasswordResetFiles::take_request() const {
  const std::optional<ResetFile> file = read_reset_file(request_path_);
  if (!file || ::unlink(request_path_.c_str()) != 0) {
    return std::nullopt;
  }
  if (struct stat identity{}; ::stat(identity_path_.c_str(), &identity) != 0 || file->owner != identity.st_uid) {
    return fail(ErrorCode::permission_denied,
                "the request belongs to user " + std::to_string(file->owner) + ", who does not own the data");
  }
  auto request = codec::decode_message<ResetRequest>(file->content, kResetRequestFields);
  if (!request || request->password_hash.empty()) {
    return fail(ErrorCode::invalid, "the request is malformed");
  }
  return request;
}

Status PasswordResetFiles::respond(const ResetResult& result) const {
  return publish(result_path_, codec::encode_message(result, kResetResultFields));
}

}  // namespace quorate::etcd
