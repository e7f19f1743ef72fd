#include "env/zstd/compressor.h"

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include <zstd.h>

#include "base/assert.h"
#include "env/posix/worker_thread.h"

namespace quorate::env {
namespace {

/// Higher levels save few more bytes, and would limit the speed of a transfer.
constexpr int kZstdLevel = 1;

/// Reuses its memory between blocks. For one thread.
class ZstdCodec {
 public:
  ZstdCodec() { QUORATE_ASSERT(encoder_ != nullptr && decoder_ != nullptr, "zstd gets memory for its contexts"); }

  [[nodiscard]] Result<Buffer> compress(const std::vector<Buffer>& parts) {
    input_.clear();
    for (const Buffer& part : parts) {
      input_.append(part.view());
    }
    output_.resize(ZSTD_compressBound(input_.size()));
    const std::size_t size =
        ZSTD_compressCCtx(encoder_.get(), output_.data(), output_.size(), input_.data(), input_.size(), kZstdLevel);
    if (ZSTD_isError(size) != 0) {
      return fail(ErrorCode::io, std::string("zstd cannot compress: ") + ZSTD_getErrorName(size));
    }
    return Buffer::copy_of({output_.data(), size});
  }

  /// Unlike zstd's streaming calls, this one allocates no window, so the frame's header cannot ask for memory.
  [[nodiscard]] Result<Buffer> decompress(ByteView compressed, std::size_t size_bytes) {
    std::string bytes(size_bytes, '\0');
    const std::size_t size =
        ZSTD_decompressDCtx(decoder_.get(), bytes.data(), bytes.size(), compressed.data(), compressed.size());
    if (size != size_bytes) {
      const std::string outcome = ZSTD_isError(size) != 0 ? ZSTD_getErrorName(size) : "it has " + std::to_string(size);
      return fail(ErrorCode::corrupt,
                  "a zstd frame does not expand to " + std::to_string(size_bytes) + " bytes: " + outcome);
    }
    return Buffer::adopt(std::move(bytes));
  }

 private:
  std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> encoder_{ZSTD_createCCtx(), ZSTD_freeCCtx};
  std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> decoder_{ZSTD_createDCtx(), ZSTD_freeDCtx};
  std::string input_;
  std::string output_;
};

class ZstdCompressor final : public Compressor {
 public:
  explicit ZstdCompressor(std::shared_ptr<posix::TaskRunner> loop) : loop_(std::move(loop)) {}

  Job compress(std::vector<Buffer> parts, Done done) override {
    return start([this, input = std::move(parts)] { return codec_.compress(input); }, done);
  }
  Job decompress(Buffer compressed, std::size_t size_bytes, Done done) override {
    return start([this, compressed, size_bytes] { return codec_.decompress(compressed.view(), size_bytes); }, done);
  }

 private:
  [[nodiscard]] Job start(std::function<Result<Buffer>()> work, Done done) {
    if (!thread_) {
      thread_.emplace("compressor");
    }
    Job job = std::make_shared<Done>(done);
    // Only the loop may lock `wanted`: a lock on this thread would keep a dropped job alive.
    thread_->add([this, run = std::move(work), wanted = std::weak_ptr(job)] {
      if (wanted.expired()) {
        return;
      }
      loop_->post([wanted, result = run()] {
        if (const Job callback = wanted.lock()) {
          (*callback)(result);
        }
      });
    });
    return job;
  }

  const std::shared_ptr<posix::TaskRunner> loop_;
  ZstdCodec codec_;
  std::optional<posix::WorkerThread> thread_;  ///< last, because it uses the other members
};

}  // namespace

std::unique_ptr<Compressor> make_zstd_compressor(std::shared_ptr<posix::TaskRunner> loop) {
  return std::make_unique<ZstdCompressor>(std::move(loop));
}

}  // namespace quorate::env
