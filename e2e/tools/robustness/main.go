// Command etcd-robustness runs the clients and the checker of etcd's robustness tests against an empty store.
// It sends requests until SIGTERM, while its caller brings the faults, and then checks what it has recorded.
// It writes the calls and watches of each client to DIRECTORY, and history.html if they are not valid.
//
//	etcd-robustness TRAFFIC DIRECTORY ENDPOINT...
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/anishathalye/porcupine"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.etcd.io/etcd/tests/v3/robustness/validate"
	"go.uber.org/zap"
	"golang.org/x/time/rate"
)

var kinds = map[string]traffic.Traffic{"etcd": traffic.EtcdPutDeleteLease, "kubernetes": traffic.Kubernetes}

var logger = zap.NewExample()

func main() {
	if len(os.Args) < 4 || kinds[os.Args[1]] == nil {
		log.Fatal("usage: etcd-robustness etcd|kubernetes DIRECTORY ENDPOINT...")
	}
	kind, directory, endpoints := kinds[os.Args[1]], os.Args[2], os.Args[3:]
	past := followHistory(endpoints)
	reports, last := record(kind, endpoints)
	saved := must(report.NewTestReport(logger, directory, nil, nil))
	saved.SetClientReports(reports)
	check(saved.SaveEtcdData())

	config := validate.Config{ExpectRevisionUnique: kind.ExpectUniqueRevision()}
	result := validate.ValidateAndReturnVisualize(logger, config, reports, past.requests(reports, last), 3*time.Minute)
	if err := result.Error(); err != nil {
		if result.Assumptions.Error() == nil {
			page := filepath.Join(directory, "history.html")
			check(porcupine.VisualizePath(result.Linearization.Model, result.Linearization.Info, page))
		}
		log.Fatal(err)
	}
	compareHashes(endpoints, last)
	summarize(reports, last)
}

// record returns what the clients were told, and the revision of the last write.
func record(kind traffic.Traffic, endpoints []string) (reports []report.ClientReport, last int64) {
	ctx := context.Background()
	terminated, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
	defer stop()
	// Each call without an answer widens the search, and on a small machine many miss the default of 200 ms.
	traffic.RequestTimeout = 3 * time.Second
	clients := client.NewSet(identity.NewIDProvider(), time.Now())
	check(traffic.CheckEmptyDatabaseAtStart(ctx, logger, endpoints, clients))

	lastRevision := make(chan int64, 1)
	var watching sync.WaitGroup
	watching.Go(func() {
		check(client.CollectClusterWatchEvents(ctx, client.CollectClusterWatchEventsParam{
			Lg: logger, Endpoints: endpoints, MaxRevisionChan: lastRevision, ClientSet: clients,
		}))
	})
	running := startTraffic(kind, endpoints, clients, terminated.Done())
	fmt.Println("recording")
	running.Wait()
	last = must(must(clients.NewClient(endpoints)).Put(ctx, "last", "write")).Header.Revision
	lastRevision <- last
	watching.Wait()
	return clients.Reports(), last
}

// startTraffic starts the clients that read and write, those that watch, and the one that compacts.
func startTraffic(kind traffic.Traffic, endpoints []string, clients *client.ClientSet, finish <-chan struct{}) *sync.WaitGroup {
	ctx, running := context.Background(), &sync.WaitGroup{}
	calls, watches, compactions := traffic.KeyValueMedium, traffic.WatchDefault, traffic.CompactionDefault
	// Each of these clients also reads, and on a busy machine the search doubles with every call that overlaps.
	watches.MemberClientCount, watches.ClusterClientCount = len(endpoints), 1
	limiter := rate.NewLimiter(rate.Limit(calls.MaximalQPS), calls.MemberClientCount)
	keys, storage := traffic.NewKeyStore(10, "key"), traffic.NewKubernetesStorage()
	check(traffic.SimulateKeyValueTraffic(ctx, running, &calls, endpoints, clients, kind, traffic.RunTrafficLoopParam{
		QPSLimiter:                         limiter,
		IDs:                                clients.IdentityProvider(),
		LeaseIDStorage:                     identity.NewLeaseIDStorage(),
		NonUniqueRequestConcurrencyLimiter: traffic.NewConcurrencyLimiter(calls.MaxNonUniqueRequestConcurrency),
		KeyStore:                           keys,
		Storage:                            storage,
		Finish:                             finish,
	}))
	check(traffic.SimulateWatchTraffic(ctx, running, &watches, endpoints, clients, kind, traffic.RunWatchLoopParam{
		Config: watches, QPSLimiter: limiter, KeyStore: keys, Storage: storage, Finish: finish, Logger: logger,
	}))
	check(traffic.SimulateCompactionTraffic(ctx, running, &compactions, endpoints, clients, kind, traffic.RunCompactLoopParam{
		Period: compactions.Period, Finish: finish,
	}))
	return running
}

// compareHashes is the last check of etcd's tests, whose own function needs members that it has started.
func compareHashes(endpoints []string, revision int64) {
	store := must(clientv3.NewFromURLs(endpoints))
	defer store.Close()
	first := must(store.HashKV(context.Background(), endpoints[0], revision))
	for _, endpoint := range endpoints[1:] {
		other := must(store.HashKV(context.Background(), endpoint, revision))
		if other.Hash != first.Hash || other.CompactRevision != first.CompactRevision {
			log.Fatalf("the members differ at revision %d: %v, but %v", revision, first, other)
		}
	}
}

func summarize(reports []report.ClientReport, last int64) {
	calls, failedWrites, compactions, events := 0, 0, 0, 0
	eachCall(reports, func(request model.EtcdRequest, response model.MaybeEtcdResponse) {
		calls++
		if response.Error != "" && !request.IsRead() {
			failedWrites++
		}
		if response.Compact != nil {
			compactions++
		}
	})
	for _, one := range reports {
		events += one.WatchEventCount()
	}
	if compactions == 0 {
		log.Fatal("no compaction has succeeded")
	}
	fmt.Printf("valid: %d calls, %d failed writes, %d revisions, %d compactions, %d watched events\n",
		calls, failedWrites, last, compactions, events)
}

func eachCall(reports []report.ClientReport, visit func(model.EtcdRequest, model.MaybeEtcdResponse)) {
	for _, one := range reports {
		for _, call := range one.KeyValue {
			visit(call.Input.(model.EtcdRequest), call.Output.(model.MaybeEtcdResponse))
		}
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
