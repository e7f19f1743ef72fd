#include "zookeeper/backup/old_format.h"

#include <utility>

#include "backup/storage/record_converter.h"
#include "base/text.h"
#include "zookeeper/backup/adapter.h"
#include "zookeeper/files/snapshot_file.h"

namespace quorate::zookeeper {
namespace {

constexpr std::string_view kOldTreePrefix = "snapshot.";  // the zxid follows, in hexadecimal

Result<backup::Part> convert_tree_file(const std::filesystem::path& path, backup::ObjectStore& store,
                                       const backup::Part& empty) {
  const auto zxid = parse_number<std::int64_t>(path.filename().string().substr(kOldTreePrefix.size()), 16);
  if (!zxid) {
    return fail(ErrorCode::invalid, "the name of '" + path.string() + "' does not end with a hexadecimal zxid");
  }
  files::ServerState state;
  if (const Status read = read_zookeeper_snapshot(path, state); !read) {
    return std::unexpected(read.error().with_context("'" + path.string() + "'"));
  }
  if (!state.is_complete()) {
    return fail(ErrorCode::corrupt, "'" + path.string() + "' lacks the ACL of a znode");
  }
  QUORATE_TRY(state.check_ephemerals());
  state.zxid = *zxid;
  state.add_missing_sessions();
  backup::RecordConverter records;
  QUORATE_TRY(records.open());
  QUORATE_TRY(files::write_records(
      state, backup::RecordConverter::kSpace, group::kRestoredEntry.index,
      [&records](Buffer key, Buffer value) { return records.put(std::move(key), std::move(value)); }));
  return records.finish(store, empty, kBackupName, state.zxid);
}

}  // namespace

backup::OldFormat old_backup_format() {
  return {.matches_name =
              [](const std::filesystem::path& file) { return file.filename().string().starts_with(kOldTreePrefix); },
          .convert = convert_tree_file};
}

}  // namespace quorate::zookeeper
