// Expands arbitrary bytes as a compressed snapshot chunk, with the real compressor. They begin with the
// announced size. The message's own checksum is bypassed, as a hostile peer can compute it.

#include "env/posix/loop.h"
#include "env/zstd/compressor.h"
#include "group/snapshot/receive_window.h"
#include "target.h"

namespace quorate::fuzz::snapshot_chunk {

struct Node {
  void on_ready(std::uint64_t) { loop->stop(); }
  void on_compressed(std::uint64_t, Result<Buffer> bytes) {
    compressed = bytes.value();
    loop->stop();
  }

  std::unique_ptr<posix::EventLoop> loop = posix::EventLoop::make().value();
  std::unique_ptr<env::Compressor> compressor = env::make_zstd_compressor(loop->shared_task_runner());
  Buffer compressed;
};

void run(ByteView input) {
  static Node node;
  codec::Reader reader(input);
  const std::size_t size = std::min<std::size_t>(reader.varint(), group::kMaxExpandedChunkBytes);
  group::ReceiveWindow window(node.compressor.get(), 1, Callback<>::to<&Node::on_ready>(&node));
  (void)window.add(group::CompressedChunk{1, 0, size, Buffer::copy_of(reader.bytes(reader.remaining()))});
  node.loop->run();
  if (const auto chunk = window.take()) {
    QUORATE_ASSERT(chunk->value().bytes.size() < size, "a chunk is no larger than announced", size);
  }
}

Seeds seeds() {
  const std::vector<Buffer> parts = group::encode_snapshot_message(
      group::SnapshotChunk{.session = 1, .sizes = {{3, 500}}, .bytes = Buffer::adopt("key" + std::string(500, 'v'))});
  Node node;
  const auto job = node.compressor->compress(parts, env::Compressor::Done::to<&Node::on_compressed>(&node));
  node.loop->run();
  codec::Writer seed;
  seed.varint(parts.front().size() + parts.back().size());
  seed.bytes(node.compressed.view());
  return {seed.take()};
}

const Target kTarget("snapshot_chunk", seeds, run);

}  // namespace quorate::fuzz::snapshot_chunk
