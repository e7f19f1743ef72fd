#include "zookeeper/files/format/learner.h"

#include <algorithm>
#include <utility>

#include "zookeeper/tree/jute.h"

namespace quorate::zookeeper::files {
namespace {

/// Packet types, from ZooKeeper's Leader class.
enum : std::int32_t {
  kProposal = 2,
  kAck = 3,
  kCommit = 4,
  kPing = 5,
  kInform = 8,
  kCommitAndActivate = 9,
  kNewLeader = 10,
  kUpToDate = 12,
  kTruncate = 14,
  kSnapshot = 15,
  kObserverInfo = 16,
  kLeaderInfo = 17,
  kAckEpoch = 18,
  kInformAndActivate = 19,
};

constexpr std::int32_t kProtocol = 0x10000;
constexpr std::int32_t kNoEpoch = -1;                  // this server claims no earlier epoch
constexpr std::string_view kSignature = "BenWasHere";  // follows a snapshot
constexpr std::size_t kMaxUnreadBytes = 256U << 20;

}  // namespace

void Learner::connect(std::string_view address) {
  state_ = std::make_unique<ServerState>();
  snapshot_.reset();
  proposed_.clear();
  rest_.clear();
  used_ = 0;
  reads_ = Reads::packets;
  is_synced_ = false;
  stream_ = transport_.connect(address, *this);
}

void Learner::on_opened() {
  tree::JuteWriter info;
  info.int64(id_);
  info.int32(kProtocol);
  info.int64(0);  // the version of the configuration
  send(kObserverInfo, 0, info.view());
}

void Learner::on_closed(env::CloseReason /*reason*/, std::string_view detail) { end(std::string(detail)); }

void Learner::end(const std::string& reason) {
  is_synced_ = false;
  stream_.reset();
  events_.on_ended(reason);
}

void Learner::send(std::int32_t type, std::int64_t zxid, std::optional<ByteView> data) {
  tree::JuteWriter packet;
  packet.int32(type);
  packet.int64(zxid);
  packet.buffer(data);
  packet.int32(-1);  // a null list of auth identities
  const Buffer chunks[] = {Buffer::adopt(packet.take())};
  stream_->send(chunks);
}

void Learner::on_bytes(Buffer bytes) {
  rest_.erase(0, std::exchange(used_, 0));
  rest_ += bytes.view();
  received_ += bytes.size();
  while (stream_ != nullptr && read_next()) {
  }
  if (stream_ != nullptr && rest_.size() - used_ > kMaxUnreadBytes) {
    end("the leader sent data that is not valid ZooKeeper protocol");
  }
}

bool Learner::read_next() {
  const ByteView left = ByteView(rest_).substr(used_);
  switch (reads_) {
    case Reads::packets: return read_packet();
    case Reads::snapshot: {
      const Result<std::size_t> taken = snapshot_->take(left);
      if (!taken) {
        end(taken.error().text);
        return false;
      }
      used_ += *taken;
      reads_ = snapshot_->is_complete() ? Reads::signature : Reads::snapshot;
      return snapshot_->is_complete();
    }
    case Reads::signature: {
      tree::JuteReader in(left);
      const ByteView signature = in.string();
      if (!in.ok()) {
        return false;
      }
      used_ += left.size() - in.remaining();
      reads_ = Reads::packets;
      if (signature != kSignature) {
        end("the snapshot has no signature at its end");
      }
      return stream_ != nullptr;
    }
  }
  return false;
}

bool Learner::read_packet() {
  const ByteView left = ByteView(rest_).substr(used_);
  tree::JuteReader in(left);
  Packet packet;
  packet.type = in.int32();
  packet.zxid = in.int64();
  packet.data = in.buffer().value_or(ByteView());
  for (std::size_t identities = in.count(8); identities > 0; --identities) {
    static_cast<void>(in.string());
    static_cast<void>(in.string());
  }
  if (!in.ok()) {
    return false;
  }
  used_ += left.size() - in.remaining();
  handle(packet);
  return stream_ != nullptr;
}

void Learner::handle(const Packet& packet) {
  constexpr std::size_t kLeaderBytes = 8;  // the leader's id precedes a transaction that changes the configuration
  switch (packet.type) {
    case kLeaderInfo: {
      tree::JuteWriter epoch;
      epoch.int32(kNoEpoch);
      send(kAckEpoch, 0, epoch.view());
      return;
    }
    case kSnapshot:
      state_->zxid = packet.zxid;
      snapshot_ = std::make_unique<SnapshotReader>(*state_);
      reads_ = Reads::snapshot;
      return;
    case kTruncate: end("the leader did not send a snapshot"); return;
    case kProposal: proposed_.emplace_back(packet.data); return;
    case kCommit:
    case kCommitAndActivate:
      if (!proposed_.empty()) {
        const std::string transaction = std::move(proposed_.front());
        proposed_.pop_front();
        apply(transaction);
      }
      return;
    case kInform: apply(packet.data); return;
    case kInformAndActivate: apply(packet.data.substr(std::min(kLeaderBytes, packet.data.size()))); return;
    case kNewLeader:
      leader_zxid_ = packet.zxid;
      send(kAck, leader_zxid_, std::nullopt);
      return;
    case kUpToDate:
      send(kAck, leader_zxid_, std::nullopt);
      if (!state_->is_complete()) {
        end("the snapshot has nodes without ACLs");
        return;
      }
      is_synced_ = true;
      events_.on_synced();
      return;
    // The reply lists no sessions, because this observer has no clients.
    case kPing: send(kPing, packet.zxid, ByteView()); return;
    default: return;
  }
}

void Learner::apply(ByteView bytes) {
  const std::optional<tree::Transaction> transaction = tree::decode_transaction(bytes);
  if (transaction && transaction->zxid <= state_->zxid) {
    return;  // already in the snapshot
  }
  std::optional<tree::LoggedDigest> digest;
  if (!transaction || !state_->apply(*transaction, digest)) {
    end("the leader sent a transaction that cannot be read");
    return;
  }
  if (is_synced_) {
    events_.on_transaction(*transaction);
  }
}

}  // namespace quorate::zookeeper::files
