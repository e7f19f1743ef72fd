#include "group/conditions/resource_table.h"

#include <optional>

#include "base/assert.h"

namespace quorate::group {
namespace {

/// The pressures at which a kind of write begins to be rationed, and to be refused.
struct TableRow {
  std::optional<Pressure> rationed_from{};
  std::optional<Pressure> refused_from{};
};

/// Members accept data at a higher pressure than leaders propose it. Otherwise an admitted write could block the log,
/// and with it the deletions that follow.
TableRow disk_row(WriteKind kind) {
  using enum Pressure;
  switch (kind) {
    case WriteKind::growth: return {.rationed_from = almost_full, .refused_from = full};
    case WriteKind::admitted_growth: return {.refused_from = full};
    case WriteKind::rewrite: return {.rationed_from = full, .refused_from = exhausted};
    case WriteKind::essential_rewrite: return {.rationed_from = full, .refused_from = critical};
    case WriteKind::replication: return {.rationed_from = exhausted, .refused_from = depleted};
    case WriteKind::needed_replication: return {.refused_from = depleted};
    case WriteKind::snapshot: return {.refused_from = full};
    case WriteKind::needed_snapshot: return {.refused_from = critical};
  }
  QUORATE_UNREACHABLE("an unknown kind of write");
}

/// A rewrite or a second copy takes neither inodes nor memory for long.
TableRow inode_or_memory_row(WriteKind kind) {
  using enum Pressure;
  switch (kind) {
    case WriteKind::growth: return {.rationed_from = almost_full, .refused_from = full};
    case WriteKind::admitted_growth: return {.refused_from = full};
    case WriteKind::rewrite: return {.refused_from = exhausted};
    case WriteKind::essential_rewrite:
    case WriteKind::replication: return {.rationed_from = exhausted};
    case WriteKind::needed_replication:
    case WriteKind::snapshot:
    case WriteKind::needed_snapshot: return {};
  }
  QUORATE_UNREACHABLE("an unknown kind of write");
}

}  // namespace

Decision decide(Shortage shortage, WriteKind kind) {
  const TableRow row = shortage.resource == Resource::disk ? disk_row(kind) : inode_or_memory_row(kind);
  if (row.refused_from && shortage.pressure >= *row.refused_from) {
    return {Verdict::refuse, shortage};
  }
  if (row.rationed_from && shortage.pressure >= *row.rationed_from) {
    return {Verdict::ration, shortage};
  }
  return {};
}

std::string_view shortage_text(Resource resource) {
  switch (resource) {
    case Resource::disk: return "disk is full";
    case Resource::inodes: return "disk is out of inodes";
    case Resource::memory: return "memory is full";
  }
  QUORATE_UNREACHABLE("an unknown resource");
}

}  // namespace quorate::group
