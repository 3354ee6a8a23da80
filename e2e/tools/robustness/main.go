// Command etcd-robustness runs the clients and the checker of etcd's robustness tests against an empty store.
// It sends requests until SIGTERM, while its caller brings the faults, and then checks what it has recorded.
//
//	etcd-robustness etcd|kubernetes ENDPOINT...
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.etcd.io/etcd/tests/v3/robustness/validate"
	"go.uber.org/zap"
	"golang.org/x/time/rate"
)

var kinds = map[string]traffic.Traffic{"etcd": traffic.EtcdPutDeleteLease, "kubernetes": traffic.Kubernetes}

func main() {
	if len(os.Args) < 3 || kinds[os.Args[1]] == nil {
		log.Fatal("usage: etcd-robustness etcd|kubernetes ENDPOINT...")
	}
	kind, endpoints := kinds[os.Args[1]], os.Args[2:]
	reports, first, last := record(kind, endpoints)
	past := readHistory(endpoints, first, last)
	persisted := past.requests(reports)
	past.renumber(reports)

	config := validate.Config{ExpectRevisionUnique: kind.ExpectUniqueRevision()}
	result := validate.ValidateAndReturnVisualize(zap.NewExample(), config, reports, persisted, 3*time.Minute)
	if err := result.Error(); err != nil {
		log.Fatal(err)
	}
	calls, events := 0, 0
	for _, one := range reports {
		calls += len(one.KeyValue)
		events += one.WatchEventCount()
	}
	fmt.Printf("valid: %d calls, %d revisions, %d watched events\n", calls, len(past.revisions), events)
}

// record returns what the clients were told, the revision of the empty store, and that of the last write.
func record(kind traffic.Traffic, endpoints []string) (reports []report.ClientReport, first, last int64) {
	ctx := context.Background()
	terminated, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
	defer stop()
	clients := client.NewSet(identity.NewIDProvider(), time.Now())
	own := must(clients.NewClient(endpoints))
	first = must(own.Get(ctx, "key")).Header.Revision
	for _, endpoint := range endpoints {
		responses := must(clients.NewClient([]string{endpoint})).Watch(ctx, "", first+1, true, true, true)
		go func() {
			for range responses {
			}
		}()
	}

	// Each call without an answer widens the search, and on a small machine many miss the default of 200 ms.
	traffic.RequestTimeout = 3 * time.Second
	profile := traffic.KeyValueMedium
	var running sync.WaitGroup
	err := traffic.SimulateKeyValueTraffic(ctx, &running, &profile, endpoints, clients, kind, traffic.RunTrafficLoopParam{
		QPSLimiter:                         rate.NewLimiter(rate.Limit(profile.MaximalQPS), profile.MemberClientCount),
		IDs:                                clients.IdentityProvider(),
		LeaseIDStorage:                     identity.NewLeaseIDStorage(),
		NonUniqueRequestConcurrencyLimiter: traffic.NewConcurrencyLimiter(profile.MaxNonUniqueRequestConcurrency),
		KeyStore:                           traffic.NewKeyStore(10, "key"),
		Storage:                            traffic.NewKubernetesStorage(),
		Finish:                             terminated.Done(),
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("recording")
	running.Wait()
	last = must(own.Put(ctx, "last", "write")).Header.Revision
	clients.Close()
	return clients.Reports(), first, last
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
