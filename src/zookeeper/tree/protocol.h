#pragma once
// The constants of ZooKeeper's client protocol, and the records that more than one folder needs.
//
// Source: ZooKeeper 3.9's KeeperException, ZooDefs and WatcherEvent. Value types.

#include <cstdint>
#include <string>
#include <string_view>

namespace quorate::zookeeper::tree {

/// The type of a request. Any other value fails with `unimplemented`.
enum class Operation : std::int32_t {
  close_session = -11,
  error = -1,  ///< only in the response to a multi
  create = 1,
  erase = 2,  ///< ZooKeeper's delete
  exists = 3,
  get_data = 4,
  set_data = 5,
  get_acl = 6,
  set_acl = 7,
  get_children = 8,
  sync = 9,
  ping = 11,
  get_children2 = 12,
  check = 13,  ///< only inside a multi
  multi = 14,
  create2 = 15,
  reconfigure = 16,
  check_watches = 17,
  remove_watches = 18,
  create_container = 19,
  delete_container = 20,
  create_ttl = 21,
  multi_read = 22,
  auth = 100,
  set_watches = 101,
  sasl = 102,
  get_ephemerals = 103,
  get_all_children_number = 104,
  set_watches2 = 105,
  add_watch = 106,
  who_am_i = 107,
  // Operations of ClickHouse Keeper.
  list_filtered = 500,
  check_not_exists = 501,  ///< only inside a multi, like check_stat
  create_if_not_exists = 502,
  erase_recursive = 503,
  check_stat = 504,
  try_erase = 505,  ///< succeeds even if nothing can be deleted
  list_with_data = 506,
  list_recursive = 507,
};

enum class ErrorCode : std::int32_t {
  ok = 0,
  runtime_inconsistency = -2,  ///< the result of each operation in a multi after the failed one
  marshalling_error = -5,
  unimplemented = -6,
  bad_arguments = -8,
  new_config_no_quorum = -13,  ///< too few servers of the new configuration are reachable
  no_node = -101,
  no_auth = -102,
  bad_version = -103,
  no_children_for_ephemerals = -108,
  node_exists = -110,
  not_empty = -111,
  session_expired = -112,
  invalid_acl = -114,
  auth_failed = -115,
  session_moved = -118,
  not_read_only = -119,  ///< the server has no leader, and serves only reads
  no_watcher = -121,
  reconfiguration_disabled = -123,
  authentication_required = -124,  ///< ZooKeeper's SESSIONCLOSEDREQUIRESASLAUTH
  quota_exceeded = -125,
  throttled = -127,  ///< the request has waited too long, and was not executed
};

enum class EventType : std::int32_t {
  created = 1,
  deleted = 2,
  data_changed = 3,
  children_changed = 4,
};

/// A client identity, such as ("ip", "10.0.0.7") or ("digest", "user:hash"). ("super", "") has all permissions.
struct Identity {
  std::string scheme;
  std::string id;
  friend bool operator==(const Identity&, const Identity&) = default;
};

/// ("world", "anyone") matches every client. In a request's ACL, ("auth", "") stands for all identities of the
/// requesting client.
inline constexpr std::string_view kWorld = "world";
inline constexpr std::string_view kAnyone = "anyone";

}  // namespace quorate::zookeeper::tree
