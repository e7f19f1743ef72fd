#pragma once
// Reads a streamed response to its end, as a frontend does. It pauses before each chunk, so that writes, compactions
// and snapshots happen while the store's scan is open. Owned by a client.

#include <string>
#include <utility>

#include "etcd/service/kv_service.h"
#include "simulator/sim/cluster.h"

namespace quorate::sim {

class StreamReader {
 public:
  explicit StreamReader(Cluster& cluster) : cluster_(cluster) {}

  /// Passes `response` to `to` with its whole body, or as timed out if the stream is lost.
  void read(const service::Response& response, service::ResponseCallback to) {
    response_ = response;
    to_ = to;
    body_.clear();
    schedule_read(++stream_);
  }
  /// Must be called when the server's process ends.
  void cancel() { response_ = {}; }

 private:
  static constexpr Duration kPause = std::chrono::milliseconds(2);

  void schedule_read(std::uint64_t stream) {
    cluster_.schedule(kPause, Callback<>::to<&StreamReader::read_chunk>(this, stream));
  }

  void read_chunk(std::uint64_t stream) {
    if (stream != stream_ || response_.streamed_reply == nullptr) {
      return;
    }
    group::StreamedReply& reply = *response_.streamed_reply;
    if (body_.size() >= reply.size_bytes()) {
      response_.body = Buffer::copy_of(body_);
    } else if (reply.is_lost()) {
      response_.outcome = service::Outcome::timed_out;
    } else {
      Buffer chunk;
      // Polls instead of passing a callback, because the store may outlive this object in a run that fails.
      if (reply.read(chunk, {}) == group::WorkStatus::done) {
        body_ += chunk.view();
      }
      schedule_read(stream);
      return;
    }
    response_.streamed_reply.reset();
    to_(std::exchange(response_, {}));
  }

  Cluster& cluster_;
  service::Response response_;
  service::ResponseCallback to_;
  std::string body_;
  std::uint64_t stream_ = 0;  ///< number of the current stream; callbacks with another number are stale
};

}  // namespace quorate::sim
