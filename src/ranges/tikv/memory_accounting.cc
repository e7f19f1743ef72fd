#include "ranges/tikv/memory_accounting.h"

#include <utility>

namespace quorate::ranges::tikv {
namespace {

struct CountedBuffer {
  CountedBuffer(Buffer own, std::shared_ptr<std::atomic<std::size_t>> count)
      : buffer(std::move(own)), bytes(std::move(count)) {
    bytes->fetch_add(buffer.size(), std::memory_order_relaxed);
  }
  ~CountedBuffer() { bytes->fetch_sub(buffer.size(), std::memory_order_relaxed); }
  CountedBuffer(const CountedBuffer&) = delete;
  CountedBuffer& operator=(const CountedBuffer&) = delete;

  const Buffer buffer;
  const std::shared_ptr<std::atomic<std::size_t>> bytes;
};

}  // namespace

Buffer ByteCount::counted(Buffer buffer) {
  const ByteView view = buffer.view();
  return Buffer::share({std::make_shared<CountedBuffer>(std::move(buffer), bytes_), view.data()}, view);
}

Buffer UnreadResponses::counted(const rpc::Call& call, std::string response) {
  if (response.size() < kLargeBytes) {
    return response.empty() ? Buffer() : Buffer::adopt(std::move(response));
  }
  auto found = by_client_.find(call.remote());
  if (found == by_client_.end()) {
    if (by_client_.size() >= clean_at_) {
      constexpr std::size_t kAlwaysKept = 256;
      std::erase_if(by_client_, [](const auto& client) { return client.second.bytes() == 0; });
      clean_at_ = 2 * by_client_.size() + kAlwaysKept;
    }
    found = by_client_.try_emplace(std::string(call.remote())).first;
  }
  return found->second.counted(Buffer::adopt(std::move(response)));
}

bool UnreadResponses::is_full(const rpc::Call& call) const {
  const auto found = by_client_.find(call.remote());
  return found != by_client_.end() && found->second.bytes() >= kMaxBytes;
}

void UnreadResponses::finish(rpc::Call& call, std::string response) {
  const Buffer message = counted(call, std::move(response));
  call.send({&message, 1});
  call.finish(rpc::Code::ok);
}

}  // namespace quorate::ranges::tikv
