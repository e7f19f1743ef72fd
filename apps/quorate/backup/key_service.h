#pragma once
// What `diff`, `history` and `undo` share: the service and the keys that their flags select, and its backups.

#include "backup/key_event.h"
#include "backup/services.h"
#include "backup/subcommands.h"

namespace quorate::backup_cli {

struct KeyService {
  Service service;
  backup::TraceCommand trace = nullptr;
  backup::KeyScope scope;
};

[[nodiscard]] inline KeyService key_service_of(const Options& options) {
  if (options.path.empty()) {
    return {etcd::backup_service(), etcd::trace_command, {options.prefix, options.is_one_key}};
  }
  return {zookeeper::backup_service(), zookeeper::trace_command, {options.path, options.is_one_key}};
}

/// The timeline that has --since, with the logs from there on.
[[nodiscard]] inline Result<backup::Catalog> catalog_since(backup::ObjectStore& store,
                                                           const backup::Selection& wanted) {
  const Result<backup::Catalog> all = backup::Catalog::read(store);
  QUORATE_TRY(all);
  Result<backup::Catalog> catalog = backup::select_timeline(store, *all, wanted);
  QUORATE_TRY(catalog);
  catalog->advises_since = true;
  return catalog;
}

}  // namespace quorate::backup_cli
