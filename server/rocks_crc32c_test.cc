#if defined(__x86_64__)

#include <dlfcn.h>
#include <gtest/gtest.h>
#include <rocksdb/file_checksum.h>

#include <cstdint>
#include <string>

namespace quorate {
namespace {

using Crc32cExtend = uint32_t (*)(uint32_t, const char*, size_t);

// RTLD_DEFAULT: the one that RocksDB calls. RTLD_NEXT: its own.
Crc32cExtend FindExtend(void* where) {
  return reinterpret_cast<Crc32cExtend>(dlsym(where, "_ZN7rocksdb6crc32c6ExtendEjPKcm"));
}

// Files that one has summed are read by the other, at an upgrade and at a downgrade.
TEST(RocksCrc32cTest, IsTheLibrarysAtEveryLengthAndAlignment) {
  const Crc32cExtend ours = FindExtend(RTLD_DEFAULT);
  const Crc32cExtend theirs = FindExtend(RTLD_NEXT);
  ASSERT_NE(theirs, nullptr);
  ASSERT_NE(ours, theirs);
  std::string bytes;
  for (int i = 0; i < 300; ++i) {
    bytes.push_back(static_cast<char>(i * 151));
  }
  uint32_t crc = 0;
  for (size_t begin = 0; begin < 9; ++begin) {
    for (size_t size = 0; begin + size < bytes.size(); ++size) {
      const uint32_t next = theirs(crc, &bytes[begin], size);
      ASSERT_EQ(ours(crc, &bytes[begin], size), next) << begin << " " << size;
      crc = next;
    }
  }
}

// RFC 3720, B.4.
TEST(RocksCrc32cTest, RocksDbComesToTheStandardsSum) {
  const auto sum = rocksdb::GetFileChecksumGenCrc32cFactory()->CreateFileChecksumGenerator({});
  const std::string ones(32, '\xff');
  sum->Update(ones.data(), ones.size());
  sum->Finalize();
  EXPECT_EQ(sum->GetChecksum(), "\x62\xa8\xab\x43");
}

}  // namespace
}  // namespace quorate

#endif
