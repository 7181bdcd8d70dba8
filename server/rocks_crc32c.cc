// Replaces RocksDB's CRC-32C with the SSE 4.2 instruction.
//
// Debian builds RocksDB for baseline x86-64, so it checksums the log with lookup tables. It calls
// the function through the dynamic linker, which prefers the executable's own definition. This file
// is therefore linked into kvd only, and into no library. If RocksDB does not call it, only speed
// is lost.
#if defined(__x86_64__)

#include <dlfcn.h>
#include <nmmintrin.h>

#include <cstddef>
#include <cstdint>
#include <cstring>

namespace quorate {
namespace {

[[gnu::target("sse4.2")]] uint32_t Crc32cByInstruction(uint32_t crc, const char* bytes,
                                                       size_t size) {
  uint64_t wide = ~crc;
  for (; size >= sizeof(wide); size -= sizeof(wide), bytes += sizeof(wide)) {
    uint64_t word = 0;
    std::memcpy(&word, bytes, sizeof(word));
    wide = _mm_crc32_u64(wide, word);
  }
  crc = static_cast<uint32_t>(wide);
  for (; size > 0; --size) {
    crc = _mm_crc32_u8(crc, static_cast<uint8_t>(*bytes++));
  }
  return ~crc;
}

}  // namespace
}  // namespace quorate

namespace rocksdb::crc32c {

// As in RocksDB's util/crc32c.h, which is not installed.
uint32_t Extend(uint32_t crc, const char* bytes, size_t size);

uint32_t Extend(uint32_t crc, const char* bytes, size_t size) {
  static const auto extend = __builtin_cpu_supports("sse4.2")
                                 ? &quorate::Crc32cByInstruction
                                 : reinterpret_cast<decltype(&Extend)>(
                                       dlsym(RTLD_NEXT, "_ZN7rocksdb6crc32c6ExtendEjPKcm"));
  return extend(crc, bytes, size);
}

}  // namespace rocksdb::crc32c

#endif
