#include "backup/storage/scratch_engine.h"

#include <cerrno>
#include <filesystem>

#include <sys/stat.h>

#include "base/text.h"
#include "env/posix/entropy.h"
#include "env/posix/system_error.h"
#include "env/rocksdb/store.h"

namespace quorate::backup {

ScratchEngine::~ScratchEngine() {
  engine_.reset();
  std::error_code error;
  std::filesystem::remove_all(path_, error);
}

Status ScratchEngine::open(std::string path) {
  std::error_code error;
  if (path.empty()) {
    path = std::filesystem::temp_directory_path(error) / ("quorate-" + hex(posix::SystemEntropy().next()));
  }
  std::filesystem::remove_all(path, error);
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), error);
  if (::mkdir(path.c_str(), 0700) != 0) {
    return std::unexpected(posix::system_error("create '" + path + "'", errno));
  }
  path_ = std::move(path);
  Result<std::unique_ptr<posix::EventLoop>> loop = posix::EventLoop::make();
  QUORATE_TRY(loop);
  loop_ = std::move(*loop);
  const auto post = [runner = loop_->shared_task_runner()](std::function<void()> work) {
    runner->post(std::move(work));
  };
  const auto failed = [this](const Error& reason) { on_flushed(0, std::unexpected(reason)); };
  Result<std::unique_ptr<env::RecordStore>> engine = env::open_rocksdb_store(
      path_, {.block_cache_bytes = 32U << 20, .is_offline = true, .lose_unflushed_on_close = true}, {post, failed});
  QUORATE_TRY(engine);
  engine_ = std::move(*engine);
  return records_.emplace(*engine_).open();
}

Status ScratchEngine::close() {
  flush(Callback<Status>::to<&ScratchEngine::on_flushed>(this));
  loop_->run();
  records_.reset();
  engine_.reset();
  return outcome_;
}

void ScratchEngine::on_flushed(std::uint64_t, Status flushed) {
  outcome_ = outcome_ ? std::move(flushed) : outcome_;
  loop_->stop();
}

env::Lookup ScratchEngine::get(ByteView key, Callback<> /*ready*/) {
  using State = env::Lookup::State;
  const Result<std::optional<Buffer>> found = get_blocking(key);
  if (!found) {
    return {State::pending, {}};
  }
  if (!found->has_value()) {
    return {State::absent, {}};
  }
  return {State::value, **found};
}

}  // namespace quorate::backup
