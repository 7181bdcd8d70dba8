#include "tools/kvctl/redis/reply_reader.h"

#include <hiredis/read.h>

#include <utility>

#include "common/check.h"
#include "common/text_parsing.h"

namespace quorate::kvctl {

// Builds replies as their parts arrive. hiredis's own would allocate whatever a length announces.
struct ReplyReader::Builder {
  static constexpr int kDepthMax = 8;

  static void* Add(const redisReadTask* task, RedisReply reply) {
    int depth = 0;
    for (const redisReadTask* above = task->parent; above != nullptr; above = above->parent) {
      ++depth;
    }
    auto* const self = static_cast<Builder*>(task->privdata);
    self->bytes += sizeof(RedisReply);
    if (depth == 0) {
      return &(self->root = std::move(reply));
    }
    auto& siblings = static_cast<RedisReply*>(task->parent->obj)->elements;
    return depth > kDepthMax ? nullptr : &siblings.emplace_back(std::move(reply));
  }

  Builder() {
    using enum RedisReply::Type;
    functions.createString = [](const redisReadTask* task, char* text, size_t size) {
      return Add(task, {.type = task->type == REDIS_REPLY_ERROR ? kError : kString,
                        .text = std::string(text, size)});
    };
    // The type of the length depends on the version of hiredis.
    functions.createArray = [](const redisReadTask* task, auto /*length*/) {
      return Add(task, {.type = RedisReply::Type::kArray});
    };
    functions.createInteger = [](const redisReadTask* task, auto number) {
      return Add(task, {.type = RedisReply::Type::kInteger, .integer = number});
    };
    functions.createNil = [](const redisReadTask* task) { return Add(task, {}); };
    QUORATE_CHECK(parser != nullptr);
    parser->privdata = this;
  }
  ~Builder() { redisReaderFree(parser); }

  redisReplyObjectFunctions functions{};
  redisReader* const parser = redisReaderCreateWithFunctions(&functions);
  RedisReply root;
  size_t bytes = 0;
};

ReplyReader::ReplyReader(size_t bytes_max)
    : bytes_max_(bytes_max), builder_(std::make_unique<Builder>()) {}
ReplyReader::~ReplyReader() = default;

absl::Status ReplyReader::Feed(std::string_view bytes) {
  builder_->bytes += bytes.size();
  redisReaderFeed(builder_->parser, bytes.data(), bytes.size());
  void* reply = nullptr;
  while (redisReaderGetReply(builder_->parser, &reply) == REDIS_OK && reply == &builder_->root) {
    replies_.push_back(std::exchange(builder_->root, {}));
  }
  if (builder_->parser->err != 0 || reply != nullptr) {
    return absl::FailedPreconditionError("the answer is not in Redis's protocol; check the port");
  }
  return builder_->bytes > bytes_max_
             ? absl::ResourceExhaustedError("the reply exceeds " + SizeText(bytes_max_))
             : absl::OkStatus();
}

std::vector<RedisReply> ReplyReader::Take() {
  if (!replies_.empty()) {
    builder_->bytes = 0;
  }
  return std::exchange(replies_, {});
}

}  // namespace quorate::kvctl
