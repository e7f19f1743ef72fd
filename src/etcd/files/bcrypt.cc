#include "etcd/files/bcrypt.h"

#include <array>
#include <memory>

#include <crypt.h>
#include <sys/random.h>

#include "base/assert.h"

namespace quorate::etcd {
namespace {

constexpr std::size_t kHashBytes = 60;
constexpr std::size_t kSaltBytes = 16;
constexpr std::size_t kVersionAt = 2;  // offset of the letter in the prefix "$2a$"

/// Runs bcrypt with the salt and cost of `setting`. Empty if the setting is malformed.
std::string run_bcrypt(const std::string& password, std::string setting) {
  // For hashes marked "2a", libcrypt works around an old, buggy implementation, which changes some results. The
  // algorithm that etcd calls "2a" is "2b" in libcrypt.
  setting[kVersionAt] = 'b';
  const auto data = std::make_unique<crypt_data>();
  const char* hash = ::crypt_r(password.c_str(), setting.c_str(), data.get());
  std::string result = hash == nullptr || hash[0] == '*' ? "" : hash;
  if (result.size() != kHashBytes) {
    return {};
  }
  result[kVersionAt] = 'a';
  return result;
}

}  // namespace

std::string bcrypt_hash(const std::string& password, std::uint32_t cost) {
  std::array<char, kSaltBytes> salt{};
  const ssize_t got = ::getrandom(salt.data(), salt.size(), 0);
  QUORATE_ASSERT(got == static_cast<ssize_t>(salt.size()), "the kernel gives randomness", got);
  return bcrypt_hash(password, cost, {salt.data(), salt.size()});
}

std::string bcrypt_hash(const std::string& password, std::uint32_t cost, ByteView salt) {
  QUORATE_ASSERT(salt.size() == kSaltBytes, "bcrypt's salt is complete", salt.size());
  std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> setting{};
  if (::crypt_gensalt_rn("$2b$", cost, salt.data(), static_cast<int>(salt.size()), setting.data(),
                         static_cast<int>(setting.size())) == nullptr ||
      password.find('\0') != std::string::npos) {
    return {};
  }
  return run_bcrypt(password, setting.data());
}

bool bcrypt_matches(const std::string& password, const std::string& hash) {
  if (hash.size() != kHashBytes || !hash.starts_with("$2") || password.find('\0') != std::string::npos) {
    return false;
  }
  const std::string found = run_bcrypt(password, hash);
  unsigned difference = found.size() == hash.size() ? 0 : 1;
  for (std::size_t i = kVersionAt + 1; i < found.size(); ++i) {  // constant-time comparison
    difference |= static_cast<unsigned char>(found[i] ^ hash[i]);
  }
  return difference == 0;
}

}  // namespace quorate::etcd
