#include "etcd/auth/messages.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "codec/field_list.h"

namespace quorate::etcd::auth {
namespace {

/// The name of a user or a role, beside its record.
template <class Record>
struct Named {
  ByteView name;
  Record& record;
};

/// Like a repeated field, but empty names are omitted.
template <class Names>
void describe_names(auto& field, std::uint32_t number, Names& names) {
  if constexpr (std::is_const_v<Names>) {
    for (const std::string& name : names) {
      field.if_set(number, name);
    }
  } else {
    field(number, names);
  }
}

constexpr auto kPermissionFields = [](auto& field, auto& permission) {
  field.if_set(1, permission.type);
  field.if_set(2, permission.key);
  field.if_set(3, permission.range_end);
};
constexpr auto kUserOptionsFields = [](auto& field, auto& no_password) { field.if_set(1, no_password); };
constexpr auto kUserFields = [](auto& field, auto& user) {
  field.if_set(1, user.name);
  field.if_set(2, user.record.password);
  describe_names(field, 3, user.record.roles);
  field(4, user.record.no_password, kUserOptionsFields);
};
constexpr auto kRoleFields = [](auto& field, auto& role) {
  field.if_set(1, role.name);
  field(2, role.record.permissions, kPermissionFields);
};
constexpr auto kAuthRequestFields = [](auto& field, auto& request) {
  field.if_set(1, request.name);
  field.if_set(2, request.role);
  field.if_set(3, request.no_password);
  field.if_set(4, request.password);
  if (field.has(5, request.has_permission)) {
    field(5, request.permission, kPermissionFields);
  }
  field.if_set(6, request.token);
};

}  // namespace

bool User::has_role(ByteView role) const { return std::ranges::find(roles, role) != roles.end(); }

Buffer encode_user(ByteView name, const User& user) {
  return codec::encode_to_buffer(Named<const User>{name, user}, kUserFields);
}

Buffer encode_role(ByteView name, const Role& role) {
  return codec::encode_to_buffer(Named<const Role>{name, role}, kRoleFields);
}

std::optional<User> read_user(ByteView value) {
  User user;
  if (Named<User> named{{}, user}; !codec::decode_into(value, named, kUserFields)) {
    return std::nullopt;
  }
  std::ranges::sort(user.roles);
  return user;
}

std::optional<Role> read_role(ByteView value) {
  Role role;
  Named<Role> named{{}, role};
  return codec::decode_into(value, named, kRoleFields) ? std::optional(std::move(role)) : std::nullopt;
}

Buffer encode_request(const Request& request) { return codec::encode_to_buffer(request, kAuthRequestFields); }

std::optional<Request> read_request(ByteView bytes) {
  return codec::decode_message<Request>(bytes, kAuthRequestFields);
}

// Field 1 of each response is its header.

Buffer status_reply(bool is_enabled, std::uint64_t revision) {
  return codec::encode_to_buffer(std::pair(is_enabled, revision), [](auto& field, const auto& status) {
    field.if_set(2, status.first);
    field.if_set(3, status.second);
  });
}

Buffer names_reply(const std::vector<std::string>& names) {
  return codec::encode_to_buffer(names, [](auto& field, const auto& all) { describe_names(field, 2, all); });
}

Buffer permissions_reply(const std::vector<Permission>& permissions) {
  return codec::encode_to_buffer(permissions, [](auto& field, const auto& all) { field(2, all, kPermissionFields); });
}

Buffer token_reply(ByteView token) {
  return codec::encode_to_buffer(token, [](auto& field, ByteView text) { field.if_set(2, text); });
}

}  // namespace quorate::etcd::auth
