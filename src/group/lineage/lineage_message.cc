#include "group/lineage/lineage_message.h"

#include <array>
#include <utility>

#include "codec/added_fields.h"
#include "consensus/contract/membership_codec.h"

namespace quorate::group {
namespace {

constexpr std::uint64_t kFormerVotersField = 1;

/// Each flag with its bit. Bit 5 is unused.
constexpr std::array<std::pair<bool LogSummary::*, int>, 6> kSummaryFlags{{{&LogSummary::can_lead, 0},
                                                                           {&LogSummary::wants_summary, 1},
                                                                           {&LogSummary::awaits_election, 2},
                                                                           {&LogSummary::has_served_unaware, 3},
                                                                           {&LogSummary::requires_fence, 4},
                                                                           {&LogSummary::has_leader, 6}}};

}  // namespace

std::string encode_lineage_message(const LineageMessage& message) {
  codec::Writer writer;
  writer.varint(message.acknowledged);
  if (const std::optional<LogSummary>& summary = message.summary) {
    std::uint64_t flags = 0;
    for (const auto& [flag, bit] : kSummaryFlags) {
      flags |= std::uint64_t{*summary.*flag} << bit;
    }
    writer.varint(flags);
    writer.varint(summary->version);
    writer.u32(summary->last_checksum);
    writer.varint(summary->committed.value());
    writer.varint(summary->end.index.value());
    writer.varint(summary->end.term.value());
    writer.varint(summary->term.value());
    write_lineage(writer, summary->lineage);
    consensus::write_nodes(writer, summary->voters);
    if (!summary->former_voters.empty()) {
      codec::Writer field;
      consensus::write_nodes(field, summary->former_voters);
      codec::write_added_field(writer, kFormerVotersField, field.view());
    }
  }
  return writer.take();
}

std::optional<LineageMessage> decode_lineage_message(ByteView bytes) {
  codec::Reader reader(bytes);
  LineageMessage message{.acknowledged = reader.varint()};
  if (reader.ok() && reader.at_end()) {
    return message;
  }
  const std::uint64_t flags = reader.varint();
  LogSummary summary{.version = reader.varint(),
                     .last_checksum = reader.u32(),
                     .committed = LogIndex(reader.varint()),
                     .end = {LogIndex(reader.varint()), Term(reader.varint())},
                     .term = Term(reader.varint())};
  for (const auto& [flag, bit] : kSummaryFlags) {
    summary.*flag = (flags >> bit & 1) != 0;
  }
  std::optional<Lineage> lineage = read_lineage(reader);
  if (!lineage || !consensus::read_nodes(reader, summary.voters)) {
    return std::nullopt;
  }
  codec::AddedFields added;
  const std::optional<ByteView> former = added.find(reader, kFormerVotersField);
  codec::Reader field(former.value_or(ByteView()));
  if (!added.finish(reader) || (former && !consensus::read_nodes(field, summary.former_voters))) {
    return std::nullopt;
  }
  summary.lineage = std::move(*lineage);
  message.summary = std::move(summary);
  return message;
}

}  // namespace quorate::group
