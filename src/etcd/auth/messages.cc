#include "etcd/auth/messages.h"

#include <algorithm>

#include "codec/proto_fields.h"
#include "codec/writer.h"

namespace quorate::auth {
namespace {

constexpr std::uint32_t kBytesType = 2;

void write_bytes(codec::Writer& out, std::uint32_t field, ByteView bytes) {
  if (!bytes.empty()) {
    out.varint(field << 3 | kBytesType);
    out.sized_bytes(bytes);
  }
}

/// Written also if it is empty.
void write_message(codec::Writer& out, std::uint32_t field, const codec::Writer& message) {
  out.varint(field << 3 | kBytesType);
  out.sized_bytes(message.view());
}

void write_value(codec::Writer& out, std::uint32_t field, std::uint64_t value) {
  if (value != 0) {
    out.varint(field << 3);
    out.varint(value);
  }
}

codec::Writer permission_fields(const Permission& permission) {
  codec::Writer out;
  write_value(out, 1, static_cast<std::uint64_t>(permission.type));
  write_bytes(out, 2, permission.key);
  write_bytes(out, 3, permission.range_end);
  return out;
}

bool read_permission(ByteView bytes, Permission& out) {
  codec::FieldReader fields(bytes);
  while (fields.next()) {
    if (fields.is_varint(1)) {
      out.type = static_cast<std::int32_t>(fields.int64());
    } else if (fields.is_bytes(2)) {
      out.key = fields.bytes();
    } else if (fields.is_bytes(3)) {
      out.range_end = fields.bytes();
    }
  }
  return fields.ok();
}

}  // namespace

bool User::has_role(ByteView role) const { return std::ranges::find(roles, role) != roles.end(); }

Buffer encode_user(ByteView name, const User& user) {
  codec::Writer options;
  write_value(options, 1, user.no_password ? 1 : 0);
  codec::Writer out;
  write_bytes(out, 1, name);
  write_bytes(out, 2, user.password);
  for (const std::string& role : user.roles) {
    write_bytes(out, 3, role);
  }
  write_message(out, 4, options);
  return out.take_buffer();
}

Buffer encode_role(ByteView name, const Role& role) {
  codec::Writer out;
  write_bytes(out, 1, name);
  for (const Permission& permission : role.permissions) {
    write_message(out, 2, permission_fields(permission));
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
    } else if (fields.is_bytes(4)) {
      codec::FieldReader options(fields.bytes());
      while (options.next()) {
        user.no_password = options.is_varint(1) ? options.boolean() : user.no_password;
      }
      if (!options.ok()) {
        return std::nullopt;
      }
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
  codec::Writer out;
  write_bytes(out, 1, request.name);
  write_bytes(out, 2, request.role);
  write_value(out, 3, request.no_password ? 1 : 0);
  write_bytes(out, 4, request.password);
  if (request.has_permission) {
    write_message(out, 5, permission_fields(request.permission));
  }
  write_bytes(out, 6, request.token);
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
  codec::Writer out;
  write_value(out, 2, is_enabled ? 1 : 0);
  write_value(out, 3, revision);
  return out.take_buffer();
}

Buffer names_reply(const std::vector<std::string>& names) {
  codec::Writer out;
  for (const std::string& name : names) {
    write_bytes(out, 2, name);
  }
  return out.take_buffer();
}

Buffer permissions_reply(const std::vector<Permission>& permissions) {
  codec::Writer out;
  for (const Permission& permission : permissions) {
    write_message(out, 2, permission_fields(permission));
  }
  return out.take_buffer();
}

Buffer token_reply(ByteView token) {
  codec::Writer out;
  write_bytes(out, 2, token);
  return out.take_buffer();
}

}  // namespace quorate::auth
