#include "net/peer/handshake.h"

#include <algorithm>
#include <string_view>

#include "base/assert.h"
#include "base/text.h"
#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::peer {
namespace {

constexpr std::string_view kHelloMagic = "quorpeer";
constexpr std::size_t kMaxRefusalText = 256;
// The byte that stands for Hello::offers_link. It is a newline so that an HTTP server, if reached by mistake,
// responds immediately.
constexpr std::uint8_t kOffersLink = '\n';
constexpr std::uint8_t kHasHistory = 1;
constexpr std::uint8_t kHasQuorumClaim = 1;
constexpr std::uint8_t kHasOldestClusterVersion = 1;
constexpr std::string_view kDefaultProtocol = "raft";  // sent as an empty name

std::string versions(std::uint16_t oldest, std::uint16_t newest) {
  return oldest == newest ? std::to_string(newest) : std::to_string(oldest) + " to " + std::to_string(newest);
}

std::string_view consensus_of(const Hello& hello) {
  return hello.consensus.empty() ? kDefaultProtocol : std::string_view(hello.consensus);
}

}  // namespace

std::string encode_hello(const Hello& hello) {
  QUORATE_ASSERT(hello.consensus.size() <= kMaxConsensusName, "a protocol's name is short", hello.consensus);
  const std::string_view reported = consensus_of(hello) == kDefaultProtocol ? std::string_view() : consensus_of(hello);
  codec::Writer writer;
  writer.bytes(kHelloMagic);
  writer.u16(hello.version);
  writer.u16(hello.oldest_version);
  writer.u32(static_cast<std::uint32_t>(reported.size()));
  writer.u64(hello.cluster.value());
  writer.u64(hello.from.value());
  writer.u64(hello.to.value());
  writer.u64(hello.instance.incarnation.value());
  writer.u64(hello.attempt);
  writer.bytes(reported);
  writer.u32(hello.quorum_sizes.phase_1);
  writer.u32(hello.quorum_sizes.phase_2);
  writer.u64(hello.instance.data_dir_id);
  writer.u64(hello.instance.start);
  writer.u32(hello.runs_as);
  const bool has_last_field = hello.oldest_cluster_version != 0;
  if (hello.offers_link || hello.history || has_last_field) {
    writer.u8(hello.offers_link ? kOffersLink : 0);
  }
  if (hello.history) {
    writer.u8(kHasHistory);
    writer.varint(hello.history->timeline.index.value());
    writer.u32(hello.history->timeline.checksum);
    writer.varint(hello.history->repairs);
    writer.u64(hello.history->data_dir_id);
    write_seen_starts(writer, hello.history->seen);
    writer.u8(hello.history->is_voter ? 1 : 0);
    if (const std::optional<QuorumClaim>& claim = hello.history->quorum_claim) {
      writer.u8(kHasQuorumClaim);
      writer.u8(claim->is_intact ? 1 : 0);
      writer.u32(0);  // unused, but release 0.8 expects it
    }
  }
  if (has_last_field) {
    if (!hello.history || !hello.history->quorum_claim) {
      writer.u8(0);  // in place of the history, or of its claim
    }
    writer.u8(kHasOldestClusterVersion);
    writer.u32(hello.oldest_cluster_version);
  }
  return writer.take();
}

Result<Hello> decode_hello(ByteView body) {
  codec::Reader reader(body);
  const ByteView magic = reader.bytes(kHelloMagic.size());
  Hello hello;
  hello.version = reader.u16();
  hello.oldest_version = reader.u16();
  const std::uint32_t declared_size = reader.u32();
  hello.cluster = ClusterId(reader.u64());
  hello.from = NodeId(reader.u64());
  hello.to = NodeId(reader.u64());
  hello.instance.incarnation = Incarnation(reader.u64());
  hello.attempt = reader.u64();
  hello.consensus = std::string(reader.bytes(declared_size));
  if (reader.ok() && reader.remaining() > 0) {
    hello.quorum_sizes.phase_1 = reader.u32();
    hello.quorum_sizes.phase_2 = reader.u32();
  }
  if (reader.ok() && reader.remaining() > 0) {
    hello.instance.data_dir_id = reader.u64();
    hello.instance.start = reader.u64();
  }
  if (reader.ok() && reader.remaining() > 0) {
    hello.runs_as = reader.u32();
  }
  hello.offers_link = reader.ok() && reader.remaining() > 0 && reader.u8() == kOffersLink;
  if (reader.ok() && reader.remaining() > 0 && reader.u8() == kHasHistory) {
    hello.history = {{LogIndex(reader.varint()), reader.u32()},
                     reader.varint(),
                     reader.u64(),
                     read_seen_starts(reader),
                     reader.u8() != 0};
    if (reader.ok() && reader.remaining() > 0 && reader.u8() == kHasQuorumClaim) {
      hello.history->quorum_claim = QuorumClaim{.is_intact = reader.u8() != 0};
      static_cast<void>(reader.u32());
    }
  }
  if (reader.ok() && reader.remaining() > 0 && reader.u8() == kHasOldestClusterVersion) {
    hello.oldest_cluster_version = reader.u32();
  }
  // Later versions may append fields: ignore the rest.
  if (!reader.ok() || magic != kHelloMagic) {
    return fail(ErrorCode::invalid, "the first message is not a Quorate hello");
  }
  const bool lacks_sender = hello.from.is_none() || hello.instance.incarnation.is_none();
  if (lacks_sender || declared_size > kMaxConsensusName || hello.oldest_version > hello.version) {
    return fail(ErrorCode::invalid, "a hello without node, instance or version");
  }
  return hello;
}

std::string encode_refusal(const Refusal& refusal) {
  codec::Writer writer;
  writer.bytes(kHelloMagic);
  writer.u8(static_cast<std::uint8_t>(refusal.code));
  writer.sized_bytes(std::string_view(refusal.text).substr(0, kMaxRefusalText));
  if (refusal.has_divergence()) {
    write_divergence(writer, refusal.divergence);
  }
  return writer.take();
}

Result<Refusal> decode_refusal(ByteView body) {
  codec::Reader reader(body);
  const ByteView magic = reader.bytes(kHelloMagic.size());
  Refusal refusal;
  refusal.code = static_cast<RefusalCode>(reader.u8());
  refusal.text = std::string(reader.sized_bytes());
  if (refusal.has_divergence()) {
    refusal.divergence = read_divergence(reader);
  }
  if (!reader.ok() || magic != kHelloMagic || refusal.text.size() > kMaxRefusalText) {
    return fail(ErrorCode::invalid, "not the refusal of a Quorate node");
  }
  // The text is written to logs: remove control characters, so that it cannot end a line or move a cursor.
  for (std::string* text : {&refusal.text, &refusal.divergence.detail}) {
    std::ranges::replace_if(*text, [](char c) { return c < 0x20 || c == 0x7F; }, '?');
  }
  return refusal;
}

std::string encode_members_request(std::string_view joining) {
  codec::Writer writer;
  writer.bytes(kHelloMagic);
  writer.u16(kProtocolVersion);
  if (!joining.empty() && writer.size() + joining.size() + codec::kMaxVarintBytes <= kMaxHandshakeBytes) {
    writer.sized_bytes(joining);
  }
  return writer.take();
}

bool is_members_request(ByteView body) {
  return body.size() >= kHelloMagic.size() && body.substr(0, kHelloMagic.size()) == kHelloMagic;
}

std::string_view joining_urls(ByteView question) {
  codec::Reader reader(question);
  (void)reader.bytes(kHelloMagic.size());
  (void)reader.u16();
  const std::string_view urls = reader.sized_bytes();
  return reader.ok() ? urls : std::string_view();
}

std::optional<Refusal> validate_hello(const Hello& hello, const Hello& self, bool is_known) {
  if (hello.version < self.oldest_version || self.version < hello.oldest_version) {
    return Refusal{RefusalCode::version, "node " + hex(hello.from.value()) + " speaks peer protocol " +
                                             versions(hello.oldest_version, hello.version) + ", node " +
                                             hex(self.from.value()) + " speaks " +
                                             versions(self.oldest_version, self.version)};
  }
  if (hello.cluster != self.cluster) {
    // Both sides use the same text, whichever of them connected.
    const Hello& first = hello.from < self.from ? hello : self;
    const Hello& second = hello.from < self.from ? self : hello;
    return Refusal{RefusalCode::wrong_cluster, "wrong cluster: node " + hex(first.from.value()) +
                                                   " belongs to cluster " + hex(first.cluster.value()) + ", node " +
                                                   hex(second.from.value()) + " to cluster " +
                                                   hex(second.cluster.value())};
  }
  if (consensus_of(hello) != consensus_of(self)) {
    const Hello& first = hello.from < self.from ? hello : self;
    const Hello& second = hello.from < self.from ? self : hello;
    return Refusal{RefusalCode::wrong_consensus, "wrong consensus protocol: node " + hex(first.from.value()) +
                                                     " runs " + std::string(consensus_of(first)) + ", node " +
                                                     hex(second.from.value()) + " runs " +
                                                     std::string(consensus_of(second)) +
                                                     "; start the new node with an empty data directory "
                                                     "and the other's --consensus and program"};
  }
  if (hello.quorum_sizes != self.quorum_sizes) {
    const Hello& first = hello.from < self.from ? hello : self;
    const Hello& second = hello.from < self.from ? self : hello;
    return Refusal{RefusalCode::wrong_quorums, "wrong quorum sizes: node " + hex(first.from.value()) + " has " +
                                                   first.quorum_sizes.text() + ", node " + hex(second.from.value()) +
                                                   " has " + second.quorum_sizes.text() +
                                                   "; start the new node with an empty data directory and the "
                                                   "other's --phase-1-quorum and --phase-2-quorum"};
  }
  // A new member replays the memberships from before it was added. One of them may have a former member at its URL.
  if (hello.from == self.from && hello.instance == self.instance) {
    return Refusal{RefusalCode::wrong_node, "own address: node " + hex(self.from.value()) + " looked for node " +
                                                hex(hello.to.value()) +
                                                " and reached itself; this is expected if it has replaced that member"};
  }
  if (hello.from == self.from) {
    return Refusal{RefusalCode::same_node,
                   "duplicate member ID: two processes claim to be node " + hex(self.from.value())};
  }
  if (hello.to != self.from) {
    return Refusal{RefusalCode::wrong_node, "wrong node: node " + hex(hello.from.value()) + " looked for node " +
                                                hex(hello.to.value()) + " where node " + hex(self.from.value()) +
                                                " answers"};
  }
  if (!self.to.is_none() && hello.from != self.to) {
    return Refusal{RefusalCode::wrong_node, "wrong node: node " + hex(self.from.value()) + " looked for node " +
                                                hex(self.to.value()) + " where node " + hex(hello.from.value()) +
                                                " answers"};
  }
  if (!is_known) {
    return Refusal{RefusalCode::unknown_node, "unknown node: " + hex(hello.from.value()) +
                                                  " is not a member that node " + hex(self.from.value()) + " knows"};
  }
  return std::nullopt;
}

std::optional<Refusal> validate_incarnation(const Hello& hello, const ProcessInstance& known, NodeId self,
                                            bool checks_ancestry) {
  const std::string node = "node " + hex(hello.from.value());
  if (known.data_dir_id != 0 && hello.instance.data_dir_id != known.data_dir_id) {
    return Refusal{RefusalCode::other_data_dir,
                   "lost data: " + node + " previously had a different data directory, according to node " +
                       hex(self.value()) + "; restore that directory, or remove the member and add a new one"};
  }
  if (checks_ancestry) {
    return std::nullopt;
  }
  const std::string number = std::to_string(hello.instance.incarnation.value());
  if (hello.instance.incarnation < known.incarnation) {
    return Refusal{RefusalCode::older_incarnation, "duplicate member ID or stale data directory: " + node +
                                                       " runs with incarnation " + number + ", node " +
                                                       hex(self.value()) + " already knows incarnation " +
                                                       std::to_string(known.incarnation.value())};
  }
  if (hello.instance.incarnation == known.incarnation && known.start != 0 && hello.instance.start != known.start) {
    return Refusal{RefusalCode::older_incarnation, "duplicate member ID or stale data directory: " + node +
                                                       " runs with incarnation " + number + ", node " +
                                                       hex(self.value()) + " already knows another process with it"};
  }
  return std::nullopt;
}

Refusal duplicate_refusal(NodeId node, NodeId self) {
  return {RefusalCode::duplicate, "duplicate member ID or cloned data directory: node " + hex(node.value()) +
                                      " is already running in another process, which is connected to node " +
                                      hex(self.value())};
}

Refusal fork_refusal(NodeId one, NodeId other, const Divergence& fork) {
  return {RefusalCode::forked,
          "forked history: nodes " + hex(std::min(one, other).value()) + " and " + hex(std::max(one, other).value()) +
              " differ at index " + std::to_string(fork.index.value()) + " of group " +
              std::to_string(fork.group.value()),
          fork};
}

Refusal quarantine_refusal(NodeId self, const Divergence& divergence) {
  return {RefusalCode::quarantined, "quarantined: node " + hex(self.value()) + " has other data than the majority",
          divergence};
}

Refusal timeline_refusal(NodeId node, NodeId self) {
  return {RefusalCode::wrong_cluster, "wrong cluster: the clusters of node " + hex(node.value()) + " and node " +
                                          hex(self.value()) + " have the same id, but were founded separately"};
}

Refusal unsupported_release_refusal(NodeId node) {
  return {RefusalCode::old_program, "outdated binary: node " + hex(node.value()) + " runs a release before " +
                                        kOldestRelease + "; finish the upgrade to " + kOldestRelease +
                                        " first, or restart all members with the newest release"};
}

std::optional<Refusal> validate_version(const Hello& hello, Version cluster_version) {
  if (hello.runs_as >= cluster_version) {
    return std::nullopt;
  }
  const std::string node = "node " + hex(hello.from.value());
  return Refusal{RefusalCode::old_program,
                 "outdated binary: " + node + " runs as version " + std::to_string(hello.runs_as) +
                     ", and the cluster has version " + std::to_string(cluster_version) +
                     " because all its members were upgraded; start " + node + " with the newer binary"};
}

std::string_view trace_name(RefusalCode code) {
  switch (code) {
    case RefusalCode::other_data_dir: return "peer.refused_other_data_dir";
    case RefusalCode::duplicate: return "peer.refused_duplicate";
    case RefusalCode::older_incarnation: return "peer.refused_older_incarnation";
    case RefusalCode::old_program: return "peer.refused_old_program";
    case RefusalCode::wrong_certificate: return "peer.refused_wrong_certificate";
    default: return "peer.refused";
  }
}

}  // namespace quorate::peer
