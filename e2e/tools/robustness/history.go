package main

import (
	"context"
	"log"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
)

// history is what the store shows after the faults. It stands in for the two things that the checker expects
// of etcd alone: a write-ahead log that it can read, and revisions that count by 1.
type history struct {
	// The revision of the empty store, and then each that has events.
	revisions []int64
	events    map[int64][]*clientv3.Event
}

func readHistory(endpoints []string, first, last int64) history {
	store := must(clientv3.NewFromURLs(endpoints))
	defer store.Close()
	past := history{[]int64{first}, map[int64][]*clientv3.Event{}}
	watch := store.Watch(context.Background(), "", clientv3.WithPrefix(), clientv3.WithRev(first+1), clientv3.WithPrevKV())
	for past.events[last] == nil {
		response, open := <-watch
		if !open || response.Err() != nil {
			log.Fatalf("the history after revision %d cannot be read: %v", first, response.Err())
		}
		for _, event := range response.Events {
			revision := event.Kv.ModRevision
			if past.events[revision] == nil {
				past.revisions = append(past.revisions, revision)
			}
			past.events[revision] = append(past.events[revision], event)
		}
	}
	return past
}

// requests returns a log whose replay gives this history.
func (past history) requests(reports []report.ClientReport) (requests []model.EtcdRequest) {
	revoked, deletedAt := causesOfDeletions(reports)
	granted := map[int64]bool{0: true}
	for _, revision := range past.revisions[1:] {
		events := past.events[revision]
		lease := events[0].PrevKv.GetLease()
		isRevocation := revoked[lease] && !deletedAt[revision]
		txn := &model.TxnRequest{}
		for _, event := range events {
			isRevocation = isRevocation && event.Type == clientv3.EventTypeDelete && event.PrevKv.GetLease() == lease
			txn.OperationsOnSuccess = append(txn.OperationsOnSuccess, operationOf(event))
			if id := event.Kv.Lease; !granted[id] {
				granted[id] = true
				requests = append(requests, model.EtcdRequest{Type: model.LeaseGrant, LeaseGrant: &model.LeaseGrantRequest{LeaseID: id}})
			}
		}
		if isRevocation {
			requests = append(requests, model.EtcdRequest{Type: model.LeaseRevoke, LeaseRevoke: &model.LeaseRevokeRequest{LeaseID: lease}})
		} else {
			requests = append(requests, model.EtcdRequest{Type: model.Txn, Txn: txn})
		}
	}
	return requests
}

func operationOf(event *clientv3.Event) model.EtcdOperation {
	key := string(event.Kv.Key)
	if event.Type == clientv3.EventTypeDelete {
		return model.EtcdOperation{Type: model.DeleteOperation, Delete: model.DeleteOptions{Key: key}}
	}
	put := model.PutOptions{Key: key, Value: model.ToValueOrHash(string(event.Kv.Value)), LeaseID: event.Kv.Lease}
	return model.EtcdOperation{Type: model.PutOperation, Put: put}
}

// causesOfDeletions returns the leases that clients have tried to revoke, and the revisions at which they have
// deleted keys themselves. Events do not tell the two apart.
func causesOfDeletions(reports []report.ClientReport) (revoked, deletedAt map[int64]bool) {
	revoked, deletedAt = map[int64]bool{}, map[int64]bool{}
	hasDeleted := func(result model.EtcdOperationResult) bool { return result.Deleted > 0 }
	for _, one := range reports {
		for _, call := range one.KeyValue {
			request, response := call.Input.(model.EtcdRequest), call.Output.(model.MaybeEtcdResponse)
			if request.LeaseRevoke != nil {
				revoked[request.LeaseRevoke.LeaseID] = true
			}
			if response.Txn != nil && slices.ContainsFunc(response.Txn.Results, hasDeleted) {
				deletedAt[response.Revision] = true
			}
		}
	}
	return revoked, deletedAt
}

// renumber replaces each revision in the reports by its place in the history. For etcd that changes nothing.
func (past history) renumber(reports []report.ClientReport) {
	for _, one := range reports {
		for i, call := range one.KeyValue {
			one.KeyValue[i].Output = past.renumberCall(call.Input.(model.EtcdRequest), call.Output.(model.MaybeEtcdResponse))
		}
		for i := range one.Watch {
			past.renumberWatch(&one.Watch[i])
		}
	}
}

func (past history) renumberCall(request model.EtcdRequest, response model.MaybeEtcdResponse) model.MaybeEtcdResponse {
	renumberKeys := func(keys []model.KeyValue) {
		for i := range keys {
			keys[i].ModRevision = past.placeOfWrite(keys[i].ModRevision)
		}
	}
	if request.Range != nil {
		request.Range.Revision = past.place(request.Range.Revision)
	}
	if request.Txn != nil {
		for i, condition := range request.Txn.Conditions {
			request.Txn.Conditions[i].ExpectedRevision = past.placeOfWrite(condition.ExpectedRevision)
		}
	}
	if response.Range != nil {
		renumberKeys(response.Range.KVs)
	}
	if response.Txn != nil {
		for _, result := range response.Txn.Results {
			renumberKeys(result.KVs)
		}
	}
	response.Revision = past.place(response.Revision)
	return response
}

func (past history) renumberWatch(watch *model.WatchOperation) {
	watch.Request.Revision = past.place(watch.Request.Revision-1) + 1
	for i, response := range watch.Responses {
		watch.Responses[i].Revision = past.place(response.Revision)
		for j, event := range response.Events {
			response.Events[j].Revision = past.placeOfWrite(event.Revision)
			if event.PrevValue != nil {
				event.PrevValue.ModRevision = past.placeOfWrite(event.PrevValue.ModRevision)
			}
		}
	}
}

// place is the number of the last revision of the history that is not above this one.
func (past history) place(revision int64) int64 {
	if revision <= 0 {
		return revision
	}
	count, _ := slices.BinarySearch(past.revisions, revision+1)
	return int64(count)
}

func (past history) placeOfWrite(revision int64) int64 {
	if revision != 0 && past.events[revision] == nil {
		log.Fatalf("a client has seen a write with the revision %d, which is not in the history", revision)
	}
	return past.place(revision)
}
