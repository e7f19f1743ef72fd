#include "group/lineage/lineage.h"

#include <algorithm>

#include "codec/added_fields.h"
#include "consensus/contract/membership_codec.h"

namespace quorate::group {
namespace {

constexpr std::uint64_t kLineageOfBaseField = 2;  // follows the added fields of a membership
constexpr std::ptrdiff_t kRunsOfTimeline = 2;

bool overlap(const Lineage::Run& one, const Lineage::Run& other) {
  return one.first <= other.last && other.first <= one.last;
}

/// Compares two runs that overlap.
LogIndex find_fork(const Lineage::Run& one, const Lineage::Run& other, LogIndex committed, bool terms_rise) {
  if (one.term != other.term) {
    const LogIndex first = std::max(one.first, other.first);
    return first <= committed ? first : LogIndex();
  }
  const bool has_two_leaders =
      one.checksum && other.checksum && (one.first == other.first ? one.checksum != other.checksum : terms_rise);
  return has_two_leaders ? std::min(one.first, other.first) : LogIndex();
}

}  // namespace

std::optional<Term> Lineage::term_at(LogIndex index) const {
  const auto run = std::ranges::lower_bound(runs, index, {}, &Run::last);
  return run != runs.end() && run->first <= index ? std::optional(run->term) : std::nullopt;
}

Lineage Lineage::up_to(EntryId id) const {
  const auto run = std::ranges::lower_bound(runs, id.index, {}, &Run::last);
  const bool is_in_gap = run != runs.end() && id.index < run->first && !id.index.is_none();
  if (is_in_gap) {
    Lineage part{{runs.begin(), run}};  // an absent member may need these runs
    part.runs.push_back({id.index, id.index, id.term});
    return part;
  }
  if (!covers(id.index) || run->term != id.term) {
    return id.index.is_none() ? Lineage() : Lineage{{{id.index, id.index, id.term}}};
  }
  Lineage part{{runs.begin(), run + 1}};
  part.runs.back().last = id.index;
  return part;
}

void Lineage::shorten(std::size_t max_runs) {
  if (runs.size() > max_runs) {
    const auto oldest = runs.begin() + kRunsOfTimeline;
    runs.erase(oldest, oldest + static_cast<std::ptrdiff_t>(runs.size() - max_runs));
  }
}

/// The first run of a restored log has no checksum. It stands for the backup, which many foundings may share.
peer::ClusterTimeline Lineage::timeline() const {
  const auto run = std::ranges::find_if(runs, [](const Run& one) { return one.checksum.has_value(); });
  return run == runs.end() ? peer::ClusterTimeline() : peer::ClusterTimeline{run->first, *run->checksum};
}

LogIndex find_fork(const Lineage& one, const Lineage& other, LogIndex committed, bool terms_rise) {
  auto left = one.runs.begin();
  auto right = other.runs.begin();
  while (left != one.runs.end() && right != other.runs.end()) {
    if (overlap(*left, *right)) {
      if (const LogIndex fork = find_fork(*left, *right, committed, terms_rise); !fork.is_none()) {
        return fork;
      }
    }
    ++(left->last < right->last ? left : right);
  }
  return {};
}

EntryId last_common_entry(const Lineage& one, const Lineage& other) {
  EntryId common;
  for (const Lineage::Run& left : one.runs) {
    for (const Lineage::Run& right : other.runs) {
      if (left.term == right.term && overlap(left, right)) {
        common = {std::min(left.last, right.last), left.term};
      }
    }
  }
  return common;
}

void write_lineage(codec::Writer& writer, const Lineage& lineage) {
  writer.varint(lineage.runs.size());
  LogIndex previous;
  for (const Lineage::Run& run : lineage.runs) {
    writer.varint(run.first.value() - previous.value());
    writer.varint(run.last.value() - run.first.value());
    writer.varint(run.term.value());
    writer.varint(run.checksum ? std::uint64_t{*run.checksum} + 1 : 0);
    previous = run.last;
  }
}

std::optional<Lineage> read_lineage(codec::Reader& reader) {
  Lineage lineage;
  for (std::uint64_t left = reader.varint(); left > 0; --left) {
    const LogIndex previous = lineage.last().index;
    const LogIndex first(previous.value() + reader.varint());
    const LogIndex last(first.value() + reader.varint());
    const Term term(reader.varint());
    const std::uint64_t checksum = reader.varint();
    if (!reader.ok() || first <= previous || last < first) {
      return std::nullopt;
    }
    lineage.runs.push_back(
        {first, last, term, checksum == 0 ? std::nullopt : std::optional(static_cast<std::uint32_t>(checksum - 1))});
  }
  return reader.ok() ? std::optional(std::move(lineage)) : std::nullopt;
}

Buffer encode_log_base(const consensus::Membership& membership, const Lineage& lineage) {
  codec::Writer writer;
  writer.bytes(consensus::encode_membership(membership).view());
  if (!lineage.runs.empty()) {
    codec::Writer field;
    write_lineage(field, lineage);
    codec::write_added_field(writer, kLineageOfBaseField, field.view());
  }
  return writer.take_buffer();
}

Lineage lineage_in_log_base(ByteView base) {
  const std::optional<consensus::Membership> membership = consensus::decode_membership(base);
  if (!membership) {
    return {};
  }
  codec::Reader fields(base);
  (void)fields.bytes(consensus::encode_membership(*membership).size());
  codec::Reader field(codec::AddedFields().find(fields, kLineageOfBaseField).value_or(ByteView()));
  return read_lineage(field).value_or(Lineage());
}

}  // namespace quorate::group
