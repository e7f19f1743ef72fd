#include "net/peer/connection.h"

#include <algorithm>
#include <utility>

namespace quorate::peer {
namespace {

/// The minimum timeout for the peer's first response over TLS. With TLS 1.3 our side is open before the peer has
/// verified our certificate, and that check may involve slow DNS lookups.
constexpr Duration kCertificateCheckLimit = std::chrono::seconds(30);

constexpr std::string_view kSpeaksHttp =
    "responds with HTTP, so it is an etcd member or a client port. Quorate cannot join an etcd cluster: to "
    "migrate, stop all its members and run `quorate import etcd` (docs/etcd/moving-from-etcd.md)";

}  // namespace

Duration Connection::response_timeout(Duration usual) const {
  return stream_->is_encrypted() ? std::max(usual, kCertificateCheckLimit) : usual;
}

void Connection::send(std::span<const Buffer> chunks) {
  if (!closed_ && stream_ != nullptr && !chunks.empty()) {
    stream_->send(chunks);
  }
}

void Connection::send(FrameBatch& batch) {
  send(batch.chunks());
  batch.clear();
}

void Connection::send(FrameType type, Incarnation sender, std::string body) {
  FrameBatch batch;
  const Buffer part = Buffer::adopt(std::move(body));
  batch.add(Frame{.type = type, .sender = sender}, {&part, 1});
  send(batch);
}

void Connection::on_opened() {
  is_open_ = true;
  if (!closed_) {
    owner_->on_connected(*this);
  }
}

void Connection::on_bytes(Buffer bytes) {
  if (closed_) {
    return;
  }
  if (!std::exchange(has_heard_, true) && bytes.view().starts_with("HTTP/1.")) {
    closed_ = true;
    owner_->on_lost(*this, Loss{.detail = kSpeaksHttp, .is_foreign = true});
    return;
  }
  owner_->on_bytes_received(*this, bytes.size());
  reader_.add(std::move(bytes));
  Frame frame;
  while (!closed_) {
    switch (reader_.next(frame)) {
      case FrameReader::Found::frame: owner_->on_frame(*this, frame); break;
      case FrameReader::Found::need_more: return;
      case FrameReader::Found::damaged:
        closed_ = true;
        owner_->on_lost(*this, Loss{.by_damage = true, .detail = reader_.damage()});
        return;
    }
  }
}

void Connection::on_closed(env::CloseReason reason, std::string_view detail) {
  if (!closed_) {
    closed_ = true;
    owner_->on_lost(*this, Loss{.reason = reason, .detail = detail});
  }
}

}  // namespace quorate::peer
