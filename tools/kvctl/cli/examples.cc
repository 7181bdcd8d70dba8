#include "tools/kvctl/cli/examples.h"

#include <map>

namespace quorate::kvctl {
namespace {

using ExampleTable = std::map<std::string, std::vector<Example>>;

void AddClusterExamples(ExampleTable* table) {
  (*table)["init"] = {{"kvctl --endpoints 10.0.0.1:7400 init",
                       "the node at 10.0.0.1 becomes the first of a new cluster"}};
  (*table)["status"] = {{"kvctl status", "the nodes and keyspaces"},
                        {"kvctl status --watch", "the same every two seconds, with rates"},
                        {"kvctl status --output json | jq .nodes", "the same for a program"}};
  (*table)["health"] = {{"kvctl health", "0: healthy, 11: degraded, 8: some keys are not served"},
                        {"kvctl health --wait 5m", "before the next node is restarted"}};
  (*table)["shell"] = {{"kvctl --context prod shell", "each line goes to prod"}};
  (*table)["node settings"] = {{"kvctl node settings 2", "and the flag or file that set each"},
                               {"kvctl node settings 2 cache", "only cache-bytes"}};
  (*table)["tasks"] = {
      {"kvctl tasks", "moves, drains, policy changes and repairs; what is stuck first"},
      {"kvctl tasks --output json | jq '.tasks[] | select(.stuck)'", "what needs somebody"}};
  (*table)["cluster recover"] = {{"kvctl cluster recover --dry-run",
                                  "which node has the newest cluster state, and who is missing"},
                                 {"kvctl cluster recover --accept-loss",
                                  "goes on from that one; changes that it has not seen are lost"}};
  (*table)["version"] = {{"kvctl version", "which kvctl this is"}};
  (*table)["node list"] = {{"kvctl node list", "one line a node"}};
  (*table)["completion"] = {
      {"source <(kvctl completion bash)", "completes at TAB in this shell"},
      {"kvctl completion zsh > ~/.zfunc/_kvctl", "in every zsh whose fpath has ~/.zfunc"},
      {"kvctl completion fish > ~/.config/fish/completions/kvctl.fish", "in every fish"}};
  (*table)["help"] = {{"kvctl help keyspace create", "what it takes, with examples"},
                      {"kvctl help --output json", "the table of all commands, for programs"}};
  (*table)["demo"] = {{"kvctl demo", "three nodes with a little data, until Ctrl-C"},
                      {"kvctl demo --nodes 1 -- ./my-tests --fast",
                       "runs my-tests against one node, and ends with its exit code"}};
  (*table)["man"] = {{"kvctl man | man -l -", "reads it where it is not installed"}};
  (*table)["context list"] = {{"kvctl context list", "the current one has a star"}};
  (*table)["context use"] = {{"kvctl context use prod", "what commands talk to from now on"}};
  (*table)["context show"] = {{"kvctl context show", "what this shell's commands run with"},
                              {"kvctl --context prod context show", "the same with prod"}};
  (*table)["context set"] = {
      {"kvctl context set prod endpoints=10.0.0.1:7400,10.0.0.2:7400 timeout=10s",
       "makes or changes the context prod"},
      {"kvctl context set prod timeout=", "takes the timeout out of it"}};
  (*table)["context remove"] = {{"kvctl context remove prod", "the cluster is not touched"}};
}

void AddCertExamples(ExampleTable* table) {
  (*table)["cert ca"] = {
      {"kvctl cert ca", "certs/ca.crt for everybody; certs/ca.key for nobody else"}};
  (*table)["cert node"] = {
      {"kvctl cert node db1 --host db1.example.com,10.0.0.1", "certs/db1.crt and certs/db1.key"},
      {"kvctl cert node db1 --host db1.example.com --replace", "new ones, before those expire"}};
  (*table)["cert user"] = {
      {"kvctl cert user anna --valid 90d", "certs/anna.crt and certs/anna.key"}};
  (*table)["cert show"] = {{"kvctl cert show certs/db1.crt", "its name, issuer, hosts and end"}};
}

void AddAccessExamples(ExampleTable* table) {
  (*table)["whoami"] = {
      {"kvctl --token-file shop.token whoami", "its user, and that one's grants"}};
  (*table)["user list"] = {{"kvctl user list", "also names nodes that lack the last change"}};
  (*table)["user create"] = {
      {"kvctl user create shop --save shop.token", "a program's user; it has no grant yet"},
      {"kvctl user create anna --no-token", "for the certificates of `kvctl cert user anna`"}};
  (*table)["user drop"] = {{"kvctl user drop anna", "returns when no live node serves her"}};
  (*table)["token create"] = {{"kvctl token create shop --save shop.token",
                               "programs that follow the file go on with the new one"}};
  (*table)["token drop"] = {{"kvctl token drop shop 1f3a09c4", "the old one, when nobody uses it"}};
  (*table)["grant"] = {{"kvctl grant shop write orders", "one keyspace"},
                       {"kvctl grant anna admin 'team-a-*'", "she makes and drops these herself"},
                       {"kvctl grant ops admin '*'", "the whole cluster"}};
  (*table)["revoke"] = {{"kvctl revoke shop orders", "other patterns that match it still count"}};
  (*table)["names require"] = {{"kvctl names require", "with the certificate of admin"}};
  (*table)["names waive"] = {{"kvctl names waive", "users and grants are kept"}};
  (*table)["quota list"] = {{"kvctl quota list", "with what is stored"}};
  (*table)["quota set"] = {
      {"kvctl quota set 'team-a-*' --operations 5000 --stored 20GiB", "for each of them"},
      {"kvctl quota set 'team-a-*' --stored 0", "takes that quota away"}};
  (*table)["audit"] = {{"kvctl audit orders writes", "who wrote which key; never values"}};
}

void AddKeyspaceExamples(ExampleTable* table) {
  (*table)["node drain"] = {
      {"kvctl node drain 3 --dry-run", "what would go where"},
      {"kvctl node drain 3 --wait", "then node 3 can be stopped for good"},
      {"kvctl node drain 3 --undo", "lets it have replicas again; none come back by themselves"}};
  (*table)["node remove"] = {
      {"kvctl node remove 3 --dry-run", "what would be lost, and what is rebuilt where"},
      {"kvctl node remove 3", "its disk is gone; asks for the number to be typed"}};
  (*table)["keyspace create"] = {
      {"kvctl keyspace create orders --replication raft --replicas 3",
       "three copies of each partition; says what clients may expect"},
      {"kvctl keyspace create orders --partitions 64 --dry-run", "only say it"},
      {"kvctl keyspace create sessions --ttl 12h", "records expire 12 hours after their write"},
      {"kvctl keyspace create config --changes 24h", "watches go on from up to a day ago"}};
  (*table)["keyspace alter"] = {
      {"kvctl keyspace alter carts --write quorum --dry-run", "what clients would gain and lose"},
      {"kvctl keyspace alter carts --write quorum --wait",
       "until all that was written is up to it"},
      {"kvctl keyspace alter carts --on-partition sloppy", "takes writes wherever a node is alive"},
      {"kvctl keyspace alter sessions --ttl never",
       "later writes stay; earlier ones still expire"}};
  (*table)["keyspace describe"] = {{"kvctl keyspace describe orders",
                                    "its policy, and what a partition of the network means to it"}};
  (*table)["keyspace stats"] = {{"kvctl keyspace stats", "large ones are estimated"}};
  (*table)["keyspace list"] = {{"kvctl keyspace list", "one line a keyspace"}};
  (*table)["keyspace drop"] = {{"kvctl keyspace drop orders", "asks for the name to be typed"},
                               {"kvctl keyspace drop orders --yes", "does not ask; for scripts"}};
  (*table)["repair run"] = {
      {"kvctl repair run carts --wait", "after a node was away, so that any one owner may answer"}};
  (*table)["conflicts"] = {
      {"kvctl conflicts carts --output json", "what was lost, or waits to be merged"}};
  (*table)["repair status"] = {
      {"kvctl repair status carts", "which owners differ, and since when"}};
  (*table)["partition list"] = {
      {"kvctl partition list orders", "the leader, and how far each replica is"},
      {"kvctl partition list orders --checksum", "compares the replicas' data"}};
  (*table)["partition describe"] = {
      {"kvctl partition describe orders 3", "its replicas, their votes, and where a move goes"}};
  (*table)["partition explain"] = {
      {"kvctl partition explain orders 3", "why these nodes hold it, and the others do not"}};
  (*table)["partition move"] = {
      {"kvctl partition move orders 3 --from 1 --to 4 --wait", "node 4 holds it instead of node 1"},
      {"kvctl partition move orders 3 --cancel", "goes back to where it was"}};
  (*table)["partition recover"] = {
      {"kvctl partition recover orders 3 --dry-run", "which replica has the most, and who goes"},
      {"kvctl partition recover orders 3 --accept-loss",
       "goes on from that one; writes that it lacks are lost"}};
  (*table)["partition transfer-leader"] = {
      {"kvctl partition transfer-leader orders 3 --to 2", "node 2 leads from now on, at first"}};
  (*table)["locate"] = {{"kvctl locate orders 'cart{anna}'", "the partition of the tag anna"}};
}

void AddDataExamples(ExampleTable* table) {
  (*table)["put"] = {
      {"kvctl put orders 'cart{anna}' '2 apples'", "writes a text"},
      {"kvctl put orders picture @cat.jpg --if-absent", "a file's bytes, unless the key is there"},
      {"kvctl put sessions anna token --ttl 30m", "it goes by itself in half an hour"},
      {"kvctl put orders state paid --if-value open", "or exit code 5, and says what is there"},
      {"date | kvctl put orders now -", "what comes from standard input"},
      {"kvctl put orders ff00 cafe --hex", "key and value in hexadecimal"}};
  (*table)["get"] = {
      {"kvctl get orders 'cart{anna}'", "the value and a line end"},
      {"kvctl get orders a b c", "a line for each that exists; exit code 4 unless all do"},
      {"kvctl get orders picture --output raw > cat.jpg", "the value's bytes and nothing else"},
      {"kvctl get sessions anna --ttl", "the time until it expires, or never"},
      {"kvctl get orders stock --read bounded --staleness-bound 500ms --receipt",
       "any replica's that is at most so old; says how old"},
      {"kvctl get orders stock --session-file mine", "never older than what mine has seen"}};
  (*table)["del"] = {{"kvctl del orders 'cart{anna}'", "done as well when there is no such key"},
                     {"kvctl del orders a b c", "each by itself"},
                     {"kvctl del orders --prefix cart", "counts them, and asks for the number"},
                     {"kvctl del locks report --if-value anna", "only if it is still anna's"}};
  (*table)["touch"] = {
      {"kvctl touch sessions anna --ttl 30m", "it expires half an hour from now"},
      {"kvctl touch sessions anna --ttl never", "it stays"},
      {"kvctl touch locks report --ttl 10s --if-value anna", "only if it is still anna's"}};
  (*table)["incr"] = {
      {"kvctl incr orders 'visits{anna}'", "one more; prints the sum"},
      {"kvctl incr orders stock --by -3", "three less"},
      {"kvctl incr limits anna --ttl 1m", "counts for a minute from the first, then starts again"}};
}

void AddBulkExamples(ExampleTable* table) {
  (*table)["count"] = {{"kvctl count orders --prefix cart", "the number alone"}};
  (*table)["batch"] = {
      {"kvctl batch orders changes.jsonl", "many operations in one request, a line of JSON each"},
      {"kvctl batch orders changes.jsonl --atomic", "all of them or none"}};
  (*table)["scan"] = {
      {"kvctl scan orders --prefix cart --limit 10", "the first ten keys, with their values"},
      {"kvctl scan events --reverse --limit 1", "the last key"},
      {"kvctl scan orders --routing-key anna --keys-only", "all keys in the partition of {anna}"},
      {"kvctl scan sessions --keys-only --ttl", "each key with the time that it has left"}};
  (*table)["import"] = {
      {"kvctl import orders orders.jsonl", "one record a line, checked before anything is written"},
      {"kvctl import users users.csv.gz --key-column id", "each row as an object of JSON"},
      {"kvctl import config settings.json --format map", "each member of one object"},
      {"etcdctl get '' --prefix -w json | kvctl import config -", "all that etcd holds"},
      {"kvctl import orders orders.jsonl --resume", "goes on where it was broken off"}};
  (*table)["export"] = {{"kvctl export orders > orders.jsonl", "what import takes back"},
                        {"kvctl export orders --format csv > orders.csv", "for a spreadsheet too"}};
  (*table)["load"] = {{"kvctl load orders --prefix try/ --seconds 30 --clients 8",
                       "eight writers, for half a minute"}};
}

void AddWatchExamples(ExampleTable* table) {
  (*table)["watch"] = {
      {"kvctl watch config --prefix web/", "what these keys hold, then ready, then each change"},
      {"kvctl watch jobs 'done{17}' --count 1", "waits until the key is there"},
      {"kvctl watch orders --from-now --resume-file orders.resume >> orders.jsonl",
       "goes on where it was, after any end; a line may come twice"},
      {"kvctl watch config nginx.conf -- ./install-and-reload",
       "runs it now and at each change, with the value as its input"}};
  (*table)["lock"] = {
      {"kvctl lock locks migrate -- ./migrate --all", "waits for its turn, however long"},
      {"kvctl lock locks report --no-wait -- ./report", "or exit code 9, when another is at it"},
      {"kvctl lock locks scheduler --ttl 5s --value web-3 -- ./scheduler",
       "one of many runs; when its machine dies the next one does, 5s later"}};
}

}  // namespace

const std::vector<Example>& ExamplesOf(const std::string& command) {
  static const auto* const kTable = [] {
    auto* table = new ExampleTable;
    AddClusterExamples(table);
    AddCertExamples(table);
    AddAccessExamples(table);
    AddKeyspaceExamples(table);
    AddDataExamples(table);
    AddBulkExamples(table);
    AddWatchExamples(table);
    return table;
  }();
  static const auto* const kNone = new std::vector<Example>;
  const auto found = kTable->find(command);
  return found == kTable->end() ? *kNone : found->second;
}

}  // namespace quorate::kvctl
