#include "backup/storage/repository.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <mutex>
#include <utility>

#include <openssl/evp.h>
#include <openssl/rand.h>
#include <zstd.h>

#include "backup/catalog.h"
#include "base/size_text.h"
#include "base/text.h"
#include "codec/crc32c.h"
#include "codec/reader.h"
#include "codec/sha256.h"
#include "codec/writer.h"
#include "env/posix/input/text_file.h"
#include "terminal/interruption.h"
#include "terminal/progress.h"

namespace quorate::backup {
namespace {

constexpr std::string_view kObjectMagic = "QBAK";
constexpr std::uint8_t kObjectFormat = 1;
constexpr std::size_t kChecksumBytes = 4;
constexpr std::size_t kMinSecretBytes = 32;
constexpr std::size_t kMaxSecretBytes = 4096;
constexpr std::size_t kKeyIdBytes = 8;
constexpr int kNonceBytes = 12;
constexpr int kTagBytes = 16;
/// A block of zstd takes at least 4 bytes, and gives at most 128 KiB.
constexpr std::size_t kMaxZstdRatio = 32U << 10;

enum class Direction : std::uint8_t { decrypt, encrypt };

unsigned char* octets(std::string& bytes) { return reinterpret_cast<unsigned char*>(bytes.data()); }

/// AES-256-GCM in place. `sealed` is the nonce, the text and the tag. `name` is authenticated too.
bool run_cipher(Direction direction, std::string key, std::string name, std::string& sealed) {
  const std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> context(EVP_CIPHER_CTX_new(),
                                                                                EVP_CIPHER_CTX_free);
  const int size = static_cast<int>(sealed.size()) - kNonceBytes - kTagBytes;
  if (size < 0) {
    return false;
  }
  const bool encrypts = direction == Direction::encrypt;
  unsigned char* const text = octets(sealed) + kNonceBytes;
  int written = 0;
  unsigned char* const nonce = octets(sealed);
  unsigned char* const tag = text + size;
  if (encrypts && RAND_bytes(nonce, kNonceBytes) != 1) {
    return false;
  }
  if (EVP_CipherInit(context.get(), EVP_aes_256_gcm(), octets(key), nonce, encrypts ? 1 : 0) != 1 ||
      EVP_CipherUpdate(context.get(), nullptr, &written, octets(name), static_cast<int>(name.size())) != 1 ||
      EVP_CipherUpdate(context.get(), text, &written, text, size) != 1) {
    return false;
  }
  // The final step computes the tag when it encrypts, and checks the tag when it decrypts.
  if (encrypts) {
    return EVP_CipherFinal_ex(context.get(), tag, &written) == 1 &&
           EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_AEAD_GET_TAG, kTagBytes, tag) == 1;
  }
  return EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_AEAD_SET_TAG, kTagBytes, tag) == 1 &&
         EVP_CipherFinal_ex(context.get(), tag, &written) == 1;
}

class Repository final : public ObjectStore {
 public:
  Repository(StorePointer base, std::string key) : base_(std::move(base)), key_(std::move(key)) {}

  Status put_object(const std::string& name, ByteView bytes) override {
    // The log is uploaded continuously, so its progress would be printed forever.
    const std::size_t progress_bytes = name.starts_with("log/") ? 0 : bytes.size();
    QUORATE_TRY(count(progress_bytes));
    const std::size_t nonce_bytes = key_.empty() ? 0 : kNonceBytes;
    std::string body(nonce_bytes + ZSTD_compressBound(bytes.size()), '\0');
    const std::size_t size =
        ZSTD_compress(body.data() + nonce_bytes, body.size() - nonce_bytes, bytes.data(), bytes.size(), 1);
    if (ZSTD_isError(size) != 0 || body.size() > kMaxObjectBytes) {
      return fail(ErrorCode::io, name + " cannot be compressed, or exceeds " + size_text(kMaxObjectBytes));
    }
    body.resize(nonce_bytes + size + (key_.empty() ? 0 : kTagBytes));
    if (!key_.empty() && !run_cipher(Direction::encrypt, key_, name, body)) {
      return fail(ErrorCode::io, "OpenSSL cannot encrypt " + name);
    }
    codec::Writer object;
    object.bytes(kObjectMagic);
    object.u8(kObjectFormat);
    object.sized_bytes(name);
    object.sized_bytes(key_id_);
    object.reserve(object.size() + body.size() + kChecksumBytes);
    object.bytes(body);
    object.u32(codec::crc32c(object.view()));
    return base_->put(name, object.view());
  }

  Result<std::string> get_object(const std::string& name) override { return content_of(name, base_->get(name)); }
  NextObject read_objects(std::vector<std::string> names) override {
    return [this, names, next = base_->read_in_order(names), at = std::size_t{0}]() mutable {
      return content_of(names[at++], next());
    };
  }
  Result<std::vector<std::string>> list_folder(const std::string& folder) override { return base_->list(folder); }
  Status remove_object(const std::string& name) override { return base_->remove(name); }

 private:
  /// An object counts as damaged only after a second read, because the network may have changed it.
  Result<std::string> content_of(const std::string& name, const Result<std::string>& object) {
    Result<std::string> content = unpack(name, object);
    if (!content && content.error().code == ErrorCode::corrupt) {
      return unpack(name, base_->get(name));
    }
    return content;
  }

  Result<std::string> unpack(const std::string& name, const Result<std::string>& object) {
    QUORATE_TRY(object);
    Result<ByteView> body = body_of(name, *object);
    QUORATE_TRY(body);
    std::string decrypted;
    if (!key_.empty()) {
      decrypted = *body;
      if (!run_cipher(Direction::decrypt, key_, name, decrypted)) {
        return fail(ErrorCode::corrupt, name + " was changed after it was encrypted");
      }
      body = ByteView(decrypted).substr(kNonceBytes, decrypted.size() - kNonceBytes - kTagBytes);
    }
    const auto size = ZSTD_getFrameContentSize(body->data(), body->size());
    if (const std::size_t limit = std::min(kMaxObjectBytes, body->size() * kMaxZstdRatio); size > limit) {
      return fail(ErrorCode::corrupt,
                  name + " has no size in its zstd frame, or one above " + std::to_string(limit) + " bytes");
    }
    std::string bytes(size, '\0');
    if (ZSTD_decompress(bytes.data(), bytes.size(), body->data(), body->size()) != bytes.size()) {
      return fail(ErrorCode::corrupt, name + " cannot be decompressed");
    }
    QUORATE_TRY(count(bytes.size()));
    return bytes;
  }

  Result<ByteView> body_of(const std::string& name, ByteView object) const {
    const ByteView content = object.substr(0, std::max(object.size(), kChecksumBytes) - kChecksumBytes);
    if (!content.starts_with(kObjectMagic) ||
        codec::Reader(object.substr(content.size())).u32() != codec::crc32c(content)) {
      return fail(ErrorCode::corrupt, name + " is damaged or truncated");
    }
    codec::Reader in(content.substr(kObjectMagic.size()));
    if (in.u8() != kObjectFormat) {
      return fail(ErrorCode::newer_format, name + " was written by a newer version of Quorate");
    }
    if (in.sized_bytes() != name) {
      return fail(ErrorCode::foreign, name + " is a copy of another object");
    }
    if (const ByteView key_id = in.sized_bytes(); key_id != key_id_) {
      if (key_id.empty()) {
        return fail(ErrorCode::invalid, name + " is not encrypted",
                    "omit --encryption-key-file, or use a new repository");
      }
      if (key_.empty()) {
        return fail(ErrorCode::invalid, name + " is encrypted", "add --encryption-key-file");
      }
      return fail(ErrorCode::invalid, name + " is encrypted with another key; nothing can be restored without it");
    }
    return in.rest();
  }

  Status count(std::size_t bytes) {
    if (const std::scoped_lock lock(mutex_); bytes > 0) {
      progress_.report("transferred " + size_text(transferred_ += bytes));
    }
    return is_interrupted() ? fail(ErrorCode::io, "interrupted") : Status();
  }

  const StorePointer base_;
  const std::string key_;  ///< empty: no encryption
  const std::string key_id_ = key_.empty() ? "" : codec::sha256("id" + key_).substr(0, kKeyIdBytes);
  std::mutex mutex_;
  Progress progress_;
  std::uint64_t transferred_ = 0;
};

/// The key of a file is the hash of its first bytes, without the white space around them. The second key is that of the
/// same text as another editor would have saved it.
struct FileKeys {
  std::string exact;
  std::string normalized;
};

Result<FileKeys> read_keys(const std::string& path) {
  std::string content(kMaxSecretBytes, '\0');  // the file may be binary, and of any size
  std::ifstream file(path, std::ios::binary);
  content.resize(static_cast<std::size_t>(file.read(content.data(), std::ssize(content)).gcount()));
  const std::string_view secret = trim(content, " \r\n");
  if (secret.size() < kMinSecretBytes) {
    return fail(ErrorCode::invalid,
                "--encryption-key-file: '" + path +
                    "' must be a readable file with at least 32 random characters, as from `openssl rand -hex 32`");
  }
  const Result<std::string> text = posix::normalize_text(content);
  return FileKeys{codec::sha256(secret), codec::sha256(text ? trim(*text, " \t\n") : secret)};
}

/// False if the repository's backups have another key. Other errors show when the command reads them itself.
bool fits_backups(ObjectStore& repository) {
  const Result<Catalog> catalog = Catalog::read(repository);
  return catalog || catalog.error().code != ErrorCode::invalid;
}

}  // namespace

StorePointer seal_objects(StorePointer base, std::string key) {
  return std::make_unique<Repository>(std::move(base), std::move(key));
}

std::string repository_identity(const std::string& location) {
  std::string host;
  std::filesystem::path path = location;
  if (!names_directory(location)) {
    for (const char* variable : {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}) {
      if (const char* const url = std::getenv(variable); url != nullptr && host.empty()) {
        host = trim(url, "/");
      }
    }
  } else {
    std::ifstream("/etc/machine-id") >> host;  // not the host name, which each new pod changes
    std::error_code error;
    path = std::filesystem::absolute(path, error);
    if (const std::filesystem::path resolved = std::filesystem::weakly_canonical(path, error); !error) {
      path = resolved;
    }
  }
  return host + " " + (path / "").string();
}

Result<StorePointer> open_repository(const std::string& location, const std::string& key_file,
                                     std::chrono::seconds retry_timeout) {
  constexpr std::string_view kS3 = "s3://";
  if (location.empty() || (!names_directory(location) && !location.starts_with(kS3))) {
    return fail(ErrorCode::invalid, "the repository '" + location + "' is neither a directory nor s3://BUCKET/PREFIX");
  }
  const Result<FileKeys> keys = key_file.empty() ? FileKeys() : read_keys(key_file);
  QUORATE_TRY(keys);
  const auto open_with = [&](const std::string& key) -> Result<StorePointer> {
    Result<StorePointer> base =
        location.starts_with(kS3) ? open_bucket(location.substr(kS3.size()), retry_timeout) : open_directory(location);
    QUORATE_TRY(base);
    return seal_objects(std::move(*base), key);
  };
  Result<StorePointer> repository = open_with(keys->exact);
  if (repository && keys->normalized != keys->exact && !fits_backups(**repository)) {
    return open_with(keys->normalized);
  }
  return repository;
}

}  // namespace quorate::backup
