#include "node/copied_disks/cloned_disk_guard.h"

#include <memory>

#include "base/text.h"
#include "net/peer/handshake.h"

namespace quorate::node {
namespace {

constexpr std::string_view kRefusedCopyFile = "refused_copy";
constexpr int kElectionTimeoutsAsNewcomer = 5;

/// The advice for a process that was refused as a duplicate. That process may run on the copied data directory or on
/// the original (if the copy connected first), so the advice covers both cases.
std::string what_to_do(const std::string& advice_for_copy) {
  return "Either this data directory or the other process's is a copy. If this is the original, stop both and replace "
         "the "
         "member. If this is the copy: " +
         advice_for_copy + ". The file `" + std::string(kRefusedCopyFile) +
         "` in this directory blocks further starts as that member; delete it only when the configuration no longer "
         "points to the original members";
}

}  // namespace

/// The contents of the `refused_copy` file. It includes the cluster and data directory IDs, so it no longer blocks
/// startup after --force-new-cluster or a restore.
std::string ClonedDiskGuard::record() const {
  return "cluster " + hex(mesh_.cluster.value()) + "\nbirth " + hex(mesh_.instance.data_dir_id) + "\n";
}

Status ClonedDiskGuard::check_start() const {
  const Result<std::unique_ptr<env::File>> file = files_.open(kRefusedCopyFile, env::OpenMode::existing);
  if (!file && file.error().code == ErrorCode::not_found) {
    return {};
  }
  QUORATE_TRY(file);
  const Result<std::string> stored = (*file)->read(0, record().size());
  QUORATE_TRY(stored);
  if (*stored != record()) {
    return {};
  }
  return fail(ErrorCode::foreign, "an earlier start was refused, because member " + hex(context_.self.value()) +
                                      " ran in another process. " + what_to_do(advice_));
}

void ClonedDiskGuard::on_link_up() { first_link_at_ = first_link_at_.value_or(context_.clock.now()); }

/// Fails if a peer has refused this node as a duplicate of a running member. The original member can be refused too, if
/// the duplicate reached the peer first. So a node whose first link came up a while ago ignores the refusal.
Status ClonedDiskGuard::on_refused(const peer::Refusal& refusal) const {
  const bool is_established = first_link_at_ && context_.clock.now() - *first_link_at_ >=
                                                    kElectionTimeoutsAsNewcomer * context_.election_timeout;
  if (is_established || refusal.code != peer::RefusalCode::duplicate) {
    return {};
  }
  const Status written = write_record();
  return fail(ErrorCode::foreign,
              refusal.text + ". " + what_to_do(advice_) +
                  (written ? "" : ". Do not start it again; the refusal was not stored: " + written.error().text));
}

Status ClonedDiskGuard::write_record() const {
  Result<std::unique_ptr<env::File>> file = files_.open(kRefusedCopyFile, env::OpenMode::existing);
  if (!file) {
    file = files_.open(kRefusedCopyFile, env::OpenMode::create_new);
  }
  QUORATE_TRY(file);
  QUORATE_TRY((*file)->write(0, record()));
  QUORATE_TRY((*file)->sync());
  return files_.sync_directory("");
}

}  // namespace quorate::node
