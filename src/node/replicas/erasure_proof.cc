#include "node/replicas/erasure_proof.h"

#include <algorithm>
#include <optional>

#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::node {
namespace {

/// The last index that both logs have from the same leadership. After a rollback, two leaders may use one term. So the
/// checksum of the run's first entry must be known, and equal.
LogIndex end_of_shared_runs(const group::Lineage& one, const group::Lineage& other) {
  LogIndex end;
  for (const group::Lineage::Run& left : one.runs) {
    for (const group::Lineage::Run& right : other.runs) {
      if (left.checksum && left.checksum == right.checksum && left.first == right.first) {
        end = std::min(left.last, right.last);
      }
    }
  }
  return end;
}

}  // namespace

std::string encode_held_history(const HeldHistory& held) {
  codec::Writer out;
  out.u8(held.is_sealed ? 1 : 0);
  group::write_lineage(out, held.lineage);
  return std::string(out.view());
}

HeldHistory decode_held_history(ByteView bytes) {
  codec::Reader in(bytes);
  const bool is_sealed = in.u8() != 0;
  return {group::read_lineage(in).value_or(group::Lineage()), is_sealed};
}

group::Lineage committed_part_of(const group::LogHistory& history) {
  return history.lineage.up_to({history.committed, history.lineage.term_at(history.committed).value_or(Term())});
}

bool knows_all_commits(const consensus::CoreStatus& status, const group::LogHistory& history) {
  return status.role == consensus::Role::leader && history.lineage.term_at(history.committed) == status.term;
}

std::string testimony_of(group::Replica& replica) {
  const group::LogHistory history = group::LogReader::of(replica).history();
  return knows_all_commits(replica.status(), history) ? encode_held_history({committed_part_of(history)}) : "";
}

/// A replica learns of a commit late, so any entry of its log may be committed. The held history must not have another
/// entry in its place. After a rollback it does: a leader testifies only after it has committed in its own term.
/// In Multi-Paxos, a shared run does not imply that the earlier slots are equal. So those are compared too.
bool has_all(const HeldHistory& held, const group::LogHistory& own) {
  const LogIndex end = held.lineage.last().index;
  const LogIndex committed = held.is_sealed && !end.is_none() ? std::min(own.committed, end) : own.committed;
  const LogIndex needed = std::max(committed, std::min(own.lineage.last().index, end));
  return end_of_shared_runs(held.lineage, own.lineage) >= needed &&
         group::find_fork(held.lineage, own.lineage, needed, /*terms_rise=*/false).is_none();
}

Proof judge(std::span<const std::string> held, const group::LogHistory& own) {
  const auto agrees = [&own](const std::string& one) { return has_all(decode_held_history(one), own); };
  return !held.empty() && std::ranges::all_of(held, agrees) ? Proof::given : Proof::lacking;
}

}  // namespace quorate::node
