#pragma once
// One Watch call: the client's watchers, their ids, and the responses to them.
//
// Invariants:
//   1. A watcher's `created` response is sent before its first event.
//   2. A response that rejects a watcher (both `created` and `canceled` are set) has watch_id -1, because clients end
//      the whole stream when they receive it.
//   3. The bytes of an event are shared by all watchers.
//   4. Above kMaxUnsentBytes the stream reports that it is full. Its watchers then read from the history later.
//   5. The watchers count as client memory. If it is full, further ones are refused.
//   6. Nothing is sent between the parts of a large revision. If its rest cannot be sent, the stream ends, so the
//   client
//      discards the parts.
// Owned by the Api, on the loop.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <unordered_map>
#include <vector>

#include "etcd/api/bidi_stream.h"
#include "etcd/service/watch_interface.h"
#include "net/rpc/client_memory.h"

namespace quorate::etcd {

class WatchStream final : public BidiStream, public WatchSink {
 public:
  using BidiStream::BidiStream;
  ~WatchStream() override;
  static void open(BidiStreams& streams, Request& request);
  void add_watches(admission::UsageTables& watches, std::size_t samples) const override;

  // rpc::CallOwner. After a half close the stream continues, because its client may only want to receive.
  void on_message(rpc::Call& call, Buffer bytes) override;
  void on_writable(rpc::Call& call) override;

  // WatchSink
  [[nodiscard]] bool can_take() const override;
  [[nodiscard]] bool is_drained() const override { return call_.unsent_bytes() <= admission::kSmallMessageBytes; }
  void on_events(WatcherId watcher, std::int64_t header_revision, std::span<const WatchEvent> events) override;
  void on_part(WatcherId watcher, std::int64_t header_revision, const RevisionPart& part) override;
  void on_compacted(WatcherId watcher, std::int64_t compact_revision) override;
  void on_refused(WatcherId watcher, auth::AuthError refusal) override;
  void on_progress(WatcherId watcher, std::int64_t revision) override;

 private:
  struct Watcher {
    std::int64_t id = 0;
    WatcherId hub_id = 0;
    std::size_t index = 0;  ///< position in hub_ids_
    std::int64_t start_revision = 0;
    bool fragments = false;
    Buffer key;
    std::size_t held_bytes = 0;
  };
  struct CreateRequest {
    WatchSpec spec;
    std::int64_t watch_id = 0;
    bool fragments = false;
  };
  /// The fields of a response without events. Zero values are omitted, as in protobuf.
  struct Control {
    std::int64_t header_revision = 0;
    std::int64_t watch_id = 0;
    bool created = false;
    bool canceled = false;
    std::int64_t compact_revision = 0;
    std::string reason = {};
  };

  /// A large revision, from its first part to its last.
  struct Transfer {
    explicit Transfer(WatchStream& stream)
        : timer(stream.api_.loop, Callback<>::to<&WatchStream::check_transfer>(&stream)) {}

    WatcherId watcher = 0;  ///< 0 if it was removed; the timer then ends the stream
    std::int64_t revision = 0;
    std::int64_t header_revision = 0;
    bool is_fragmented = false;     ///< otherwise the parts form one message
    std::vector<Control> controls;  ///< responses that wait for the last part
    env::Timer timer;
  };

  /// A WatchRequest.
  struct Message {
    enum Kind : std::uint8_t { unknown, create, cancel, progress };
    Kind kind = unknown;
    Buffer body;
  };

  [[nodiscard]] static std::optional<Message> parse(const Buffer& bytes);
  /// Returns false if the message is malformed.
  [[nodiscard]] bool serve(const Message& message);
  [[nodiscard]] static bool parse_create(ByteView message, CreateRequest& out);
  void create(CreateRequest& request);
  void cancel(std::int64_t id, std::string_view reason = {});
  void request_progress();
  void remove(const Watcher& watcher);
  void send_control(const Control& control);
  void send_events(const Watcher& watcher, std::int64_t header_revision, std::span<const WatchEvent> events,
                   bool is_fragment);
  /// `has_more`: further events of the response follow.
  void send_fragments(const Watcher& watcher, std::int64_t header_revision, std::span<const WatchEvent> events,
                      bool has_more);
  /// Fills parts_ with the fields of a response. Empty and zero fields are omitted.
  void encode(const Buffer& header, std::int64_t watch_id, bool is_fragment, std::span<const WatchEvent> events);
  void count_usage(const Watcher& watcher, std::span<const WatchEvent> events);
  /// Returns false, and cancels the watcher, if no message can hold the revision.
  [[nodiscard]] bool begin_transfer(const Watcher& watcher, std::int64_t header_revision, const RevisionPart& part);
  void end_transfer();
  void check_transfer(std::uint64_t);
  [[nodiscard]] std::int64_t revision() const { return group_.service->store().revision(); }

  std::string user_;  ///< see user_name_of()
  rpc::ClientMemory::HandlerCharge charge_{api_.config.client_memory, call_.remote()};
  std::int64_t next_id_ = 0;
  std::map<std::int64_t, WatcherId> by_id_;
  std::unordered_map<WatcherId, Watcher> by_hub_id_;
  std::vector<WatcherId> hub_ids_;
  std::unique_ptr<Transfer> transfer_;
  std::vector<Buffer> parts_;  ///< parts of the message being sent; kept here to avoid reallocating
};

}  // namespace quorate::etcd
