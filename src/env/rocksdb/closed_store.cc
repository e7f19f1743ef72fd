#include "env/rocksdb/closed_store.h"

#include <cstdarg>
#include <memory>
#include <optional>

#include <rocksdb/db.h>

#include "env/rocksdb/file_verifier.h"
#include "env/rocksdb/flush_mark.h"
#include "env/rocksdb/options.h"
#include "env/rocksdb/read_guard.h"
#include "env/rocksdb/value_codec.h"

namespace quorate::env {
namespace {

/// A logger that drops everything. Without it, RocksDB writes a log file even for a store opened read-only.
class NoLog final : public rocksdb::Logger {
 public:
  using rocksdb::Logger::Logv;
  void Logv(const char*, va_list) override {}
};

/// Ignores deletions. Without it, RocksDB deletes old files even for a store opened read-only.
class NoDeletions final : public rocksdb::EnvWrapper {
 public:
  NoDeletions() : EnvWrapper(read_guard()) {}
  rocksdb::Status DeleteFile(const std::string&) override { return {}; }
};

/// `env` must outlive the result.
Result<std::unique_ptr<rocksdb::DB>> open_unchanged(const std::string& directory, NoDeletions& env) {
  rocksdb::Options settings = make_rocksdb_options({});
  settings.env = &env;
  settings.create_if_missing = false;
  settings.max_open_files = 256;  // without a limit, RocksDB may choose a mode whose Get() cannot read blob files
  settings.info_log = std::make_shared<NoLog>();
  return open_database(settings, directory, DatabaseAccess::read_only);
}

}  // namespace

Status check_flush_mark(const std::string& directory) {
  const std::optional<std::uint64_t> mark = read_flush_mark(directory);
  if (!mark) {
    return {};
  }
  NoDeletions env;
  const Result<std::unique_ptr<rocksdb::DB>> opened = open_unchanged(directory, env);
  QUORATE_TRY(opened);
  if (const std::uint64_t found = (*opened)->GetLatestSequenceNumber(); found < *mark) {
    return fail(ErrorCode::corrupt, "the record store cannot open: the MANIFEST in '" + directory +
                                        "' is damaged. It ends at sequence number " + std::to_string(found) + ", but " +
                                        std::to_string(*mark) + " was flushed");
  }
  return {};
}

Status scan_rocksdb_files(const std::string& directory, ByteView from, ByteView to,
                          const std::function<Status(ByteView key, ByteView value)>& visit) {
  NoDeletions env;
  const Result<std::unique_ptr<rocksdb::DB>> opened = open_unchanged(directory, env);
  QUORATE_TRY(opened);
  ValueCodec values;
  QUORATE_TRY(values.load(**opened));
  const std::unique_ptr<RecordCursor> cursor = values.scan(**opened, from, to);
  for (; cursor->valid(); cursor->next()) {
    QUORATE_TRY(visit(cursor->key(), cursor->value()));
  }
  return cursor->status();
}

Status check_rocksdb_files(const std::string& directory) {
  QUORATE_TRY(check_flush_mark(directory));
  NoDeletions env;
  const Result<std::unique_ptr<rocksdb::DB>> opened = open_unchanged(directory, env);
  QUORATE_TRY(opened);
  for (const std::string& name : live_file_names(**opened)) {
    if (const rocksdb::Status status = verify_file(**opened, name); !status.ok()) {
      return std::unexpected(engine_error(("verify its file " + name).c_str(), status));
    }
  }
  return {};
}

}  // namespace quorate::env
