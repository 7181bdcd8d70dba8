#include "server/redis/script_digest.h"

#include "common/encoding.h"
#include "openssl/sha.h"

namespace quorate::redis {

std::string Sha1Hex(std::string_view bytes) {
  unsigned char sum[SHA_DIGEST_LENGTH];
  SHA1(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), sum);
  return ToHex({reinterpret_cast<const char*>(sum), sizeof(sum)});
}

}  // namespace quorate::redis
