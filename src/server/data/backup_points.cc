#include "server/data/backup_points.h"

#include <filesystem>
#include <optional>
#include <utility>

#include "codec/field_list.h"
#include "env/posix/file_replacement.h"
#include "env/posix/input/text_file.h"

namespace quorate::server {
namespace {

constexpr const char* kBackupPointsName = "/backup_points";

struct BackupPointsFile {
  ClusterId cluster{};
  std::vector<BackupPoint> points{};
};

constexpr auto kBackupPointsFields = [](auto& field, auto& file) {
  field(1, file.cluster);
  field(2, file.points,
        [](auto& inner, auto& point) { inner.in_order(point.service, point.restorable_ms, point.max_age_ms); });
};

}  // namespace

Status save_backup_points(const std::string& data_dir, ClusterId cluster, std::vector<BackupPoint> points) {
  if (points.empty()) {
    return {};
  }
  return posix::replace_file(data_dir + kBackupPointsName,
                             codec::encode_message(BackupPointsFile{cluster, std::move(points)}, kBackupPointsFields));
}

std::vector<BackupPoint> take_backup_points(const std::string& data_dir, ClusterId cluster) {
  const std::string path = data_dir + kBackupPointsName;
  std::optional<BackupPointsFile> file =
      codec::decode_message<BackupPointsFile>(posix::read_small_file(path).value_or(""), kBackupPointsFields);
  std::error_code ignored;
  std::filesystem::remove(path, ignored);
  return file && file->cluster == cluster ? std::move(file->points) : std::vector<BackupPoint>();
}

}  // namespace quorate::server
