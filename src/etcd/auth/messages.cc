#include "etcd/auth/messages.h"

#include <algorithm>

#include "codec/field_writer.h"
#include "codec/proto_fields.h"

namespace quorate::etcd::auth {
namespace {

std::string permission_fields(const Permission& permission) {
  return codec::FieldWriter()
      .number_if_set(1, permission.type)
      .bytes_if_set(2, permission.key)
      .bytes_if_set(3, permission.range_end)
      .take();
}

bool read_permission(ByteView bytes, Permission& out) {
  return codec::read_fields<1, 2, 3>(bytes, out.type, out.key, out.range_end);
}

}  // namespace

bool User::has_role(ByteView role) const { return std::ranges::find(roles, role) != roles.end(); }

Buffer encode_user(ByteView name, const User& user) {
  codec::FieldWriter out;
  out.bytes_if_set(1, name);
  out.bytes_if_set(2, user.password);
  for (const std::string& role : user.roles) {
    out.bytes_if_set(3, role);
  }
  return out.bytes(4, codec::FieldWriter().number_if_set(1, user.no_password).take()).take_buffer();
}

Buffer encode_role(ByteView name, const Role& role) {
  codec::FieldWriter out;
  out.bytes_if_set(1, name);
  for (const Permission& permission : role.permissions) {
    out.bytes(2, permission_fields(permission));
  }
  return out.take_buffer();
}

std::optional<User> read_user(ByteView value) {
  User user;
  codec::FieldReader fields(value);
  while (fields.next()) {
    if (fields.is_bytes(2)) {
      user.password = fields.bytes();
    } else if (fields.is_bytes(3)) {
      user.roles.emplace_back(fields.bytes());
    } else if (fields.is_bytes(4) && !codec::read_fields<1>(fields.bytes(), user.no_password)) {
      return std::nullopt;
    }
  }
  std::ranges::sort(user.roles);
  return fields.ok() ? std::optional(std::move(user)) : std::nullopt;
}

std::optional<Role> read_role(ByteView value) {
  Role role;
  codec::FieldReader fields(value);
  while (fields.next()) {
    if (fields.is_bytes(2) && !read_permission(fields.bytes(), role.permissions.emplace_back())) {
      return std::nullopt;
    }
  }
  return fields.ok() ? std::optional(std::move(role)) : std::nullopt;
}

Buffer encode_request(const Request& request) {
  codec::FieldWriter out;
  out.bytes_if_set(1, request.name);
  out.bytes_if_set(2, request.role);
  out.number_if_set(3, request.no_password);
  out.bytes_if_set(4, request.password);
  if (request.has_permission) {
    out.bytes(5, permission_fields(request.permission));
  }
  out.bytes_if_set(6, request.token);
  return out.take_buffer();
}

std::optional<Request> read_request(ByteView bytes) {
  Request request;
  codec::FieldReader fields(bytes);
  while (fields.next()) {
    if (fields.is_bytes(1)) {
      request.name = fields.bytes();
    } else if (fields.is_bytes(2)) {
      request.role = fields.bytes();
    } else if (fields.is_varint(3)) {
      request.no_password = fields.boolean();
    } else if (fields.is_bytes(4)) {
      request.password = fields.bytes();
    } else if (fields.is_bytes(5)) {
      request.has_permission = true;
      if (!read_permission(fields.bytes(), request.permission)) {
        return std::nullopt;
      }
    } else if (fields.is_bytes(6)) {
      request.token = fields.bytes();
    }
  }
  return fields.ok() ? std::optional(std::move(request)) : std::nullopt;
}

Buffer status_reply(bool is_enabled, std::uint64_t revision) {
  return codec::FieldWriter().number_if_set(2, is_enabled).number_if_set(3, revision).take_buffer();
}

Buffer names_reply(const std::vector<std::string>& names) {
  codec::FieldWriter out;
  for (const std::string& name : names) {
    out.bytes_if_set(2, name);
  }
  return out.take_buffer();
}

Buffer permissions_reply(const std::vector<Permission>& permissions) {
  codec::FieldWriter out;
  for (const Permission& permission : permissions) {
    out.bytes(2, permission_fields(permission));
  }
  return out.take_buffer();
}

Buffer token_reply(ByteView token) { return codec::FieldWriter().bytes_if_set(2, token).take_buffer(); }

}  // namespace quorate::etcd::auth
