#include "server/member_records.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "env/rocksdb/store.h"
#include "group/conditions/disk_reserve.h"
#include "node/memory_plan.h"

namespace quorate::server {
namespace {

constexpr const char* kEngineDirectory = "engine";
// Name prefix of a quarantined record store. The suffix is the incarnation that found the damage.
constexpr const char* kQuarantined = "engine.damaged-";

}  // namespace

Status MemberRecords::open(const consensus::Protocol& protocol, std::function<void(const Error&)> on_failed) {
  posix::EventLoop& loop = *resources_.loop;
  // A protocol without a log needs no storage engine, because the WAL holds all of its state.
  if (options_.replication.engine == "memory" || !protocol.keeps_log()) {
    records_ = std::make_unique<env::MemoryRecordStore>(memory_records_, loop, loop, entropy_);
    return {};
  }
  env::EngineOptions engine{.has_scattered_writes = options_.replication.has_scattered_writes};
  const node::MemoryPlan plan = node::plan_memory(options_.memory_limit_bytes);
  engine.memtable_bytes = plan.memtable_bytes;
  engine.block_cache_bytes = plan.block_cache_bytes;
  if (options_.replication.disk_reserve_bytes != 0) {
    engine.guards_space = true;
    engine.memtable_bytes =
        std::min<std::size_t>(engine.memtable_bytes, group::max_file_bytes(resources_.files->space("")));
  }
  env::EngineHooks hooks;
  hooks.post = [task_runner = loop.shared_task_runner()](std::function<void()> work) {
    task_runner->post(std::move(work));
  };
  hooks.failed = [this, on_failed = std::move(on_failed)](const Error& reason) {
    is_damaged_ |= reason.code == ErrorCode::corrupt;
    on_failed(reason);
  };
  Result<std::unique_ptr<env::RecordStore>> records =
      env::open_rocksdb_store(options_.member.data_dir + "/" + kEngineDirectory, engine, std::move(hooks));
  if (!records) {
    is_damaged_ = records.error().code == ErrorCode::corrupt;
    return std::unexpected(records.error());
  }
  records_ = std::move(*records);
  return {};
}

Status MemberRecords::set_aside(const Error& reason, EventLog& log) {
  const std::string aside = kQuarantined + std::to_string(resources_.directory->incarnation().value());
  QUORATE_TRY(resources_.files->rename(kEngineDirectory, aside));
  QUORATE_TRY(resources_.files->sync_directory(""));
  log.error("the record store is damaged", {{"where", reason.text},
                                            {"laid_aside_as", aside},
                                            {"do",
                                             "the other members will send a snapshot; check the disk, and delete the "
                                             "old record store once this member is repaired"}});
  return {};
}

Result<std::size_t> MemberRecords::count_set_aside() const {
  const Result<std::vector<std::string>> names = resources_.files->list("");
  QUORATE_TRY(names);
  return static_cast<std::size_t>(
      std::ranges::count_if(*names, [](const std::string& name) { return name.starts_with(kQuarantined); }));
}

}  // namespace quorate::server
