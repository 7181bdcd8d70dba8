// A leaderboard. Each player has a key with the score, and one whose name sorts by the score, so
// the best are the first of a scan. One atomic batch changes both.
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

#include "quorate/client.h"

namespace {

namespace qc = quorate::client;
using namespace std::chrono_literals;

constexpr int kTriesMax = 100;
constexpr int kRepeatsMax = 3;

// Always 19 digits, which fall as the score rises from 0 to 10^18.
std::string RankKey(const std::string& board, int64_t score, const std::string& player) {
  return "{" + board + "}rank/" + std::to_string(2'000'000'000'000'000'000 - score) + player;
}

// `points` is above 0. Not done: call again. Still unknown: to call again may count them twice.
qc::Result AddPoints(const qc::Keyspace& scores, const std::string& board,
                     const std::string& player, int64_t points) {
  const std::string key = "{" + board + "}score/" + player;
  qc::BatchResult added;
  for (int tries = 0; tries < kTriesMax; ++tries) {
    const qc::GetResult old = scores.Get(key);
    if (!old && !old.absent()) {
      return old;
    }
    const int64_t score = std::stoll(old.value_or("0")) + points;
    qc::BatchOperations move;
    move.Put(key, std::to_string(score),
             old ? qc::Condition::IfVersion(old.version) : qc::Condition::IfAbsent());
    move.Delete(RankKey(board, score - points, player));
    move.Put(RankKey(board, score, player), player + " " + std::to_string(score));
    added = scores.Batch(move, {.atomic = true});
    for (int i = 0; added.outcome == qc::Outcome::kUnknown && i < kRepeatsMax; ++i) {
      added = scores.Batch(move, {.atomic = true, .request_id = added.request_id});
    }
    if (added.reason != qc::Reason::kConditionFalse) {
      break;  // else another was quicker: add to what is there now
    }
  }
  return added;
}

// The lines of the best `count` players; `count` is above 0.
absl::StatusOr<std::string> Best(const qc::Keyspace& scores, const std::string& board,
                                 uint64_t count) {
  std::string lines;
  for (const auto& entry :
       scores.ScanAll({.prefix = "{" + board + "}rank/", .routing_key = board}, {.limit = count})) {
    if (!entry.ok()) {
      return entry.status();
    }
    lines += entry->value + "\n";
    if (--count == 0) {
      break;
    }
  }
  return lines;
}

// The demonstration ends at what is not done, or unknown, and says which.
void Must(const qc::Result& result) {
  if (!result) {
    std::cerr << result << "\n";
    std::_Exit(1);
  }
}

}  // namespace

int main(int argc, char** argv) {
  const auto client =
      qc::Client::Connect({.endpoints = {argc == 2 ? argv[1] : ""}, .default_timeout = 1min});
  if (!client.ok()) {
    std::cerr << "usage: leaderboard HOST:PORT\n";
    return 2;
  }
  Must((*client)->CreateKeyspace("cookbook-scores", {}));
  const qc::Keyspace scores = (*client)->keyspace("cookbook-scores");

  const qc::IncrementResult game = scores.Increment("games");
  Must(game);
  const std::string board = "game-" + std::to_string(game.value);
  Must(AddPoints(scores, board, "ben", 9));
  Must(AddPoints(scores, board, "cleo", 200));
  Must(AddPoints(scores, board, "dan", 30));
  std::vector<std::jthread> servers(12);
  for (std::jthread& server : servers) {  // all at once, and none is lost
    server = std::jthread([&] { Must(AddPoints(scores, board, "anna", 10)); });
  }
  servers.clear();  // waits for them
  const absl::StatusOr<std::string> best = Best(scores, board, 3);
  std::cout << (best.ok() ? *best : best.status().ToString());
  return best.ok() ? 0 : 1;
}
