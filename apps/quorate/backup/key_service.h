#pragma once
// What `diff`, `history` and `undo` share: the service and the keys that their flags select, and its backups.

#include <algorithm>
#include <string>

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

/// The timeline that has --since, with the logs from there on. It has at least one backup of `service`.
[[nodiscard]] inline Result<backup::Catalog> catalog_since(backup::ObjectStore& store, const std::string& service,
                                                           const backup::Selection& wanted) {
  const Result<backup::Catalog> all = backup::Catalog::read(store);
  QUORATE_TRY(all);
  Result<backup::Catalog> catalog = backup::select_timeline(store, *all, wanted);
  QUORATE_TRY(catalog);
  if (std::ranges::none_of(catalog->windows, [&](const backup::Window& one) { return one.part.service == service; })) {
    return fail(ErrorCode::not_found, "no backup has " + service,
                "`quorate backup list` shows the services of each backup. A KEY and --prefix select etcd's keys; "
                "--znode and --path select znodes");
  }
  catalog->advises_since = true;
  return catalog;
}

}  // namespace quorate::backup_cli
