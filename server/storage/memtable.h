// How both stores keep what RocksDB has not yet written to a sorted file.
#ifndef SERVER_STORAGE_MEMTABLE_H_
#define SERVER_STORAGE_MEMTABLE_H_

namespace rocksdb {
struct Options;
}  // namespace rocksdb

namespace quorate {

// Replaces RocksDB's skip list of all entries by a B-tree of the distinct keys, each with a list of
// its entries (docs/decisions/0021-memtables-are-b-trees.md). Nothing on the disk changes.
//
// The store must order keys by their bytes, and have no prefix extractor. Its writers take turns
// at the memtable, which this sets; readers run beside them.
void UseBTreeMemtables(rocksdb::Options* options);

}  // namespace quorate

#endif  // SERVER_STORAGE_MEMTABLE_H_
