// Adds 1 to the counter that each line of the input names, exactly once, and prints the sum.
//
//	count HOST:PORT,HOST:PORT,HOST:PORT KEYSPACE
//
// Like kvctl, it reads KVCTL_CACERT, KVCTL_TOKEN_FILE and KVCTL_REGION.
package main

import (
	"bufio"
	"context"
	"crypto/rand"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"
	kv "quorate.dev/quorate/kv/v1"
)

// Add Put, Delete and Batch only for raft keyspaces: a quorum keyspace would apply a repeat again.
const serviceConfig = `{
  "loadBalancingConfig": [{"round_robin": {}}],
  "methodConfig": [{
    "name": [{"service": "kv.v1.KeyValue", "method": "Get"}, {"service": "kv.v1.KeyValue", "method": "Increment"},
             {"service": "kv.v1.Admin", "method": "GetClusterState"}],
    "timeout": "60s",
    "waitForReady": true,
    "retryPolicy": {"maxAttempts": 5, "initialBackoff": "0.5s", "maxBackoff": "15s", "backoffMultiplier": 4,
                    "retryableStatusCodes": ["UNAVAILABLE", "RESOURCE_EXHAUSTED", "DEADLINE_EXCEEDED"]}
  }]
}`

func must(err error, what string) {
	if err != nil {
		log.Fatalf("%s: %v", what, err)
	}
}

// Returns how to secure the channel, and a context with the metadata for every call.
func settings() (grpc.DialOption, context.Context) {
	ctx := context.Background()
	if region := os.Getenv("KVCTL_REGION"); region != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "quorate-region", region)
	}
	caFile := os.Getenv("KVCTL_CACERT")
	if caFile == "" || caFile == "none" {
		return grpc.WithInsecure(), ctx
	}
	if tokenFile := os.Getenv("KVCTL_TOKEN_FILE"); tokenFile != "" && tokenFile != "none" {
		token, err := os.ReadFile(tokenFile)
		must(err, "no token")
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+strings.TrimSpace(string(token)))
	}
	// Every node's certificate has this name, whatever its address.
	tls, err := credentials.NewClientTLSFromFile(caFile, "node")
	must(err, "no CA")
	return grpc.WithTransportCredentials(tls), ctx
}

func main() {
	addresses, keyspace := os.Args[1], os.Args[2]
	var list resolver.State
	for _, address := range strings.Split(addresses, ",") {
		list.Addresses = append(list.Addresses, resolver.Address{Addr: address})
	}
	nodes := manual.NewBuilderWithScheme("quorate")
	nodes.InitialState(list)
	security, ctx := settings()
	channel, err := grpc.Dial("quorate:///cluster", grpc.WithResolvers(nodes), security,
		grpc.WithDefaultServiceConfig(serviceConfig),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}))
	must(err, "no channel")
	data := kv.NewKeyValueClient(channel)

	state, err := kv.NewAdminClient(channel).GetClusterState(ctx, &kv.GetClusterStateRequest{NamedOnly: true})
	must(err, "no cluster")
	toldUs, toldAt := state.ClusterTimeUs, time.Now()
	clientID := make([]byte, 16)
	_, err = rand.Read(clientID)
	must(err, "no client id")

	lines := bufio.NewScanner(os.Stdin)
	for sequence := uint64(1); lines.Scan(); sequence++ {
		key := lines.Text()
		// gRPC repeats the request as it is, and by this id the cluster knows a repeat.
		id := &kv.RequestId{ClientId: clientID, Sequence: sequence,
			ClusterTimeUs: toldUs + uint64(time.Since(toldAt).Microseconds())}
		answer, err := data.Increment(ctx, &kv.IncrementRequest{
			Header: &kv.RequestHeader{Keyspace: keyspace, RequestId: id, TimeoutMs: 5000}, Key: []byte(key), Delta: 1})
		must(err, key+" may or may not be counted")
		toldUs, toldAt = answer.Header.ClusterTimeUs, time.Now()
		fmt.Println(key, answer.Value)
	}
	must(lines.Err(), "input")
}
