#include "group/lineage/lineage_message.h"

#include <array>
#include <utility>

#include "codec/added_fields.h"
#include "consensus/contract/membership_codec.h"

namespace quorate::group {
namespace {

/// In the order of their bits, the lowest first.
constexpr std::array kSummaryFlags{&LogSummary::can_lead,        &LogSummary::wants_summary,
                                   &LogSummary::awaits_election, &LogSummary::has_served_unaware,
                                   &LogSummary::requires_fence,  &LogSummary::has_forked_voter};

}  // namespace

std::string encode_lineage_message(const LineageMessage& message) {
  codec::Writer writer;
  writer.varint(message.acknowledged);
  if (const std::optional<LogSummary>& summary = message.summary) {
    std::uint64_t flags = 0;
    for (std::size_t bit = 0; bit < kSummaryFlags.size(); ++bit) {
      flags |= std::uint64_t{*summary.*kSummaryFlags[bit]} << bit;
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
  for (std::size_t bit = 0; bit < kSummaryFlags.size(); ++bit) {
    summary.*kSummaryFlags[bit] = (flags >> bit & 1) != 0;
  }
  std::optional<Lineage> lineage = read_lineage(reader);
  if (!lineage || !consensus::read_nodes(reader, summary.voters) || !codec::skip_added_fields(reader)) {
    return std::nullopt;
  }
  summary.lineage = std::move(*lineage);
  message.summary = std::move(summary);
  return message;
}

}  // namespace quorate::group
