#include "server/replication/applying/command_chunks.h"

#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <algorithm>
#include <string_view>
#include <utility>

namespace quorate {
namespace {

using internal::v1::Command;
using internal::v1::CommandChunk;

// This is part of the format, since all releases recognize a chunk by its first bytes (IsChunk).
constexpr uint32_t kChunkLevel = 22;
constexpr size_t kLastChunkBytesMax = 128;
constexpr size_t kJoinReadBytes = size_t{1} << 20;
constexpr size_t kJoinReservedBytesMax = size_t{64} << 20;
// What a batch adds to a value: its key and metadata, and the replica's meta record.
constexpr size_t kJoinSpareBytes = size_t{64} << 10;

std::shared_ptr<const std::string> EncodeChunk(CommandChunk chunk) {
  Command command;
  command.set_format(kCommandFormat);
  command.set_feature_level(kChunkLevel);
  *command.mutable_chunk() = std::move(chunk);
  return std::make_shared<const std::string>(command.SerializeAsString());
}

// Makes a chunk of each block that is written to it.
class ChunkSink final : public google::protobuf::io::CopyingOutputStream {
 public:
  explicit ChunkSink(Payloads* chunks) : chunks_(chunks) {}

  bool Write(const void* data, int size) override {
    CommandChunk chunk;
    chunk.set_data(data, static_cast<size_t>(size));
    chunks_->push_back(EncodeChunk(std::move(chunk)));
    return true;
  }

 private:
  Payloads* const chunks_;
};

}  // namespace

Payloads SplitIntoChunks(const Command& command, size_t chunk_bytes) {
  CommandChunk first;
  first.set_command_bytes(command.ByteSizeLong());
  Payloads chunks = {EncodeChunk(std::move(first))};
  ChunkSink sink(&chunks);
  google::protobuf::io::CopyingOutputStreamAdaptor blocks(&sink, static_cast<int>(chunk_bytes));
  command.SerializeToZeroCopyStream(&blocks);
  blocks.Flush();
  return chunks;
}

void AddLastChunk(std::string rest, Payloads* chunks) {
  CommandChunk last;
  last.set_data(std::move(rest));
  last.set_chunks_before(chunks->size());
  for (const auto& chunk : *chunks) {
    last.set_command_bytes(last.command_bytes() + chunk->size());
  }
  chunks->push_back(EncodeChunk(std::move(last)));
}

bool IsChunk(const raft::Entry& entry) {
  // Format 1, level 22 and the tag of field 24, as EncodeChunk writes them.
  constexpr std::string_view kPrefix = "\x08\x01\x10\x16\xc2\x01";
  return entry.kind == raft::EntryKind::kCommand && entry.payload->starts_with(kPrefix);
}

CommandChunk FirstOrLastChunk(const raft::Entry& entry) {
  Command command;
  const bool is_read = IsChunk(entry) && entry.payload->size() <= kLastChunkBytesMax &&
                       command.ParseFromString(*entry.payload);
  return is_read ? command.chunk() : CommandChunk();
}

JoinedCommand JoinChunks(const raft::LogStorage& log, const raft::Entry& last) {
  const CommandChunk end = FirstOrLastChunk(last);
  std::string encoded;
  encoded.reserve(std::min<size_t>(end.command_bytes(), kJoinReservedBytesMax) + kJoinSpareBytes);
  Command command;
  for (raft::LogIndex next(last.index.value() - std::min(last.index.value(), end.chunks_before()));
       next <= last.index;) {
    const auto entries = log.Entries(next, last.index, kJoinReadBytes);
    if (!entries.ok()) {
      return {.status = entries.status()};
    }
    for (const raft::Entry& entry : *entries) {
      if (!IsChunk(entry) || !command.ParseFromString(*entry.payload)) {
        return {.status = absl::InternalError("a chunk of the command is missing")};
      }
      encoded += command.chunk().data();
    }
    next = entries->back().index.Next();
  }
  if (!command.ParseFromString(encoded) || command.has_chunk()) {
    return {.status = absl::InternalError("the chunks of the command cannot be decoded")};
  }
  return {.command = std::move(command), .batch = ApplyBatch(std::move(encoded))};
}

}  // namespace quorate
