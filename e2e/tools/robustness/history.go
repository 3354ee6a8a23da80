package main

import (
	"context"
	"log"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

// history stands in for etcd's write-ahead log, from which the checker learns the order of the writes, and
// which of those without an answer have taken effect.
type history struct {
	mutex sync.Mutex
	// By revision, from the member that showed them first.
	events map[int64][]*clientv3.Event
}

// followHistory watches every member from now on, because compactions leave nothing to read afterwards.
func followHistory(endpoints []string) *history {
	past := &history{events: map[int64][]*clientv3.Event{}}
	// After an outage of all members, these watches must be back before the client that compacts.
	delay := 50 * time.Millisecond
	soon := grpc.WithConnectParams(grpc.ConnectParams{
		Backoff:           backoff.Config{BaseDelay: delay, MaxDelay: delay},
		MinConnectTimeout: 20 * time.Second,
	})
	for _, endpoint := range endpoints {
		config := clientv3.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop(), DialOptions: []grpc.DialOption{soon}}
		go past.follow(must(clientv3.New(config)))
	}
	return past
}

func (past *history) follow(member *clientv3.Client) {
	for next := int64(2); ; {
		for response := range member.Watch(context.Background(), "", clientv3.WithPrefix(), clientv3.WithRev(next)) {
			next = max(next, response.CompactRevision)
			byRevision := map[int64][]*clientv3.Event{}
			for _, event := range response.Events {
				byRevision[event.Kv.ModRevision] = append(byRevision[event.Kv.ModRevision], event)
				next = event.Kv.ModRevision + 1
			}
			past.mutex.Lock()
			for revision, events := range byRevision {
				if past.events[revision] == nil {
					past.events[revision] = events
				}
			}
			past.mutex.Unlock()
		}
	}
}

// requests returns the log up to the revision `last`. A transaction that was answered is there as its client
// has sent it, so that the checker compares the watches with something else than a watch.
func (past *history) requests(reports []report.ClientReport, last int64) (requests []model.EtcdRequest) {
	answered := map[int64]model.EtcdRequest{}
	tried := deletions{map[int64]int64{}, map[string]bool{}}
	var openCompactions []model.EtcdRequest
	eachCall(reports, func(request model.EtcdRequest, response model.MaybeEtcdResponse) {
		switch {
		case request.LeaseRevoke != nil:
			id := request.LeaseRevoke.LeaseID
			tried.revoked[id] = max(tried.revoked[id], response.Revision)
		case request.Compact != nil && response.Error != "":
			openCompactions = append(openCompactions, request)
		case request.Txn != nil && response.Error != "":
			if operations := request.Txn.OperationsOnSuccess; len(operations) == 1 && operations[0].Type == model.DeleteOperation {
				tried.unanswered[operations[0].Delete.Key] = true
			}
		case response.Txn != nil && hasWritten(request.Txn, response.Txn):
			answered[response.Revision] = request
		}
	})

	granted, leaseOf := map[int64]bool{0: true}, map[string]int64{}
	for revision := int64(2); revision <= last; revision++ {
		request, isAnswered := answered[revision]
		if !isAnswered {
			request = past.requestAt(revision, leaseOf, tried)
		}
		if request.Txn != nil {
			for _, operation := range request.Txn.OperationsOnSuccess {
				if operation.Type != model.PutOperation {
					continue
				}
				id := operation.Put.LeaseID
				leaseOf[operation.Put.Key] = id
				if !granted[id] {
					granted[id] = true
					requests = append(requests, model.EtcdRequest{Type: model.LeaseGrant, LeaseGrant: &model.LeaseGrantRequest{LeaseID: id}})
				}
			}
		}
		requests = append(requests, request)
	}
	// No event shows whether these have taken effect. At the end of the log, the checker allows both.
	return append(requests, openCompactions...)
}

// hasWritten relies on etcd's clients, which write only if the condition holds.
func hasWritten(request *model.TxnRequest, response *model.TxnResponse) bool {
	if response.Failure {
		return false
	}
	for i, operation := range request.OperationsOnSuccess {
		if operation.Type == model.PutOperation || response.Results[i].Deleted > 0 {
			return true
		}
	}
	return false
}

// deletions is what clients have done to delete keys. Events do not tell a revocation from a deletion.
type deletions struct {
	// By lease, the revision in the answer to its revocation, or 0 if that has got none.
	revoked map[int64]int64
	// The keys whose deletion has got no answer.
	unanswered map[string]bool
}

// requestAt returns the request that explains the events of a revision: the revocation of a lease, if they
// delete only keys of one that a client has tried to revoke, or else a transaction.
func (past *history) requestAt(revision int64, leaseOf map[string]int64, tried deletions) model.EtcdRequest {
	past.mutex.Lock()
	defer past.mutex.Unlock()
	events := past.events[revision]
	if events == nil {
		log.Fatalf("neither an answer nor a watch shows what the revision %d is", revision)
	}
	lease := leaseOf[string(events[0].Kv.Key)]
	revokedAt, wasTried := tried.revoked[lease]
	mayBeDeletion := len(events) == 1 && tried.unanswered[string(events[0].Kv.Key)]
	isRevocation := revokedAt == revision || wasTried && revokedAt == 0 && !mayBeDeletion
	txn := &model.TxnRequest{}
	for _, event := range events {
		isRevocation = isRevocation && event.Type == clientv3.EventTypeDelete && leaseOf[string(event.Kv.Key)] == lease
		txn.OperationsOnSuccess = append(txn.OperationsOnSuccess, operationOf(event))
	}
	if isRevocation {
		return model.EtcdRequest{Type: model.LeaseRevoke, LeaseRevoke: &model.LeaseRevokeRequest{LeaseID: lease}}
	}
	return model.EtcdRequest{Type: model.Txn, Txn: txn}
}

func operationOf(event *clientv3.Event) model.EtcdOperation {
	key := string(event.Kv.Key)
	if event.Type == clientv3.EventTypeDelete {
		return model.EtcdOperation{Type: model.DeleteOperation, Delete: model.DeleteOptions{Key: key}}
	}
	put := model.PutOptions{Key: key, Value: model.ToValueOrHash(string(event.Kv.Value)), LeaseID: event.Kv.Lease}
	return model.EtcdOperation{Type: model.PutOperation, Put: put}
}
