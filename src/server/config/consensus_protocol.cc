#include "server/config/consensus_protocol.h"

#include <optional>

#include "consensus/protocols/protocols.h"
#include "env/posix/data_directory.h"
#include "server/data/unused_directory.h"

namespace quorate::server {

Result<const consensus::Protocol*> choose_protocol(const MemberOptions& options) {
  const Result<std::optional<posix::StoredIdentity>> stored = posix::DataDirectory::look(options.data_dir);
  QUORATE_TRY(stored);
  if (!stored->has_value()) {
    return options.consensus.empty() ? &protocols::default_protocol() : protocols::find(options.consensus);
  }
  const std::string& kept = (*stored)->who.protocol;
  const std::string whose = "data directory '" + options.data_dir + "' belongs to a cluster that runs " + kept;
  if (!options.consensus.empty() && options.consensus != kept) {
    if (is_unused(options.data_dir)) {
      return protocols::find(options.consensus);
    }
    return fail(ErrorCode::foreign, whose + ", but --consensus=" + options.consensus +
                                        " specifies a different protocol; a cluster's protocol is fixed at bootstrap: "
                                        "omit --consensus, or create a new cluster with an empty --data-dir");
  }
  const consensus::Protocol* protocol = protocols::find(kept);
  if (protocol == nullptr) {
    return fail(ErrorCode::foreign,
                whose + ", which this binary does not support (it supports " + protocols::names() + ")",
                "use the binary that created the directory");
  }
  return protocol;
}

}  // namespace quorate::server
