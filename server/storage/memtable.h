// The memtable implementation of both stores.
#ifndef SERVER_STORAGE_MEMTABLE_H_
#define SERVER_STORAGE_MEMTABLE_H_

#include <string>

namespace rocksdb {
struct Options;
}  // namespace rocksdb

namespace quorate {

// Replaces RocksDB's skip list of all entries by a B-tree of the distinct keys, each with a list of
// its entries (docs/decisions/0021-memtables-are-b-trees.md). The disk format is unaffected.
//
// The store must order keys bytewise and have no prefix extractor.
void UseBTreeMemtables(rocksdb::Options* options);

// Lets a memtable take `buffer` for one record that nearly fills it, in this thread's next writes.
// Null ends the offer.
void OfferMemtableBuffer(std::string* buffer);

}  // namespace quorate

#endif  // SERVER_STORAGE_MEMTABLE_H_
