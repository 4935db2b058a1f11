package v1

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	heartbeat = 15 * time.Second
	// breath is the minimum interval between two reads of the state for one stream. It
	// limits the cost of streams in a busy deployment.
	breath = 20 * time.Millisecond
)

// event is one changed record, or a message that belongs to no record.
type event struct {
	index uint64 // log index of the change; 0 if a client cannot resume from this event
	name  string
	data  any
}

// names are the sorted names of all clusters and services. The state forgets removed
// ones, so a stream finds removals by comparing names.
type names client.NamesEvent

func namesIn(state *fsm.State) names {
	n := names{Clusters: []string{}, Services: []string{}}
	for cl := range state.Clusters() {
		n.Clusters = append(n.Clusters, cl.Name)
	}
	for svc := range state.Services() {
		n.Services = append(n.Services, svc.Host)
	}
	return n
}

// without returns the names that are missing from now.
func (n names) without(now names) names {
	gone := func(old, now []string) []string {
		return slices.DeleteFunc(slices.Clone(old), func(name string) bool {
			_, there := slices.BinarySearch(now, name)
			return there
		})
	}
	return names{Clusters: gone(n.Clusters, now.Clusters), Services: gone(n.Services, now.Services)}
}

func (n names) none() bool { return len(n.Clusters)+len(n.Services) == 0 }

// watched records what a stream has already sent.
type watched struct {
	last  uint64 // index of the last record sent
	there names

	servers map[string][]fsm.RunServer // of open runs, by run
}

// streamEvents answers GET /v1/events with every change of a failover, run, cluster or
// service, from now on or from the client's index on. A client that reconnects gets the
// current records, without the steps in between. It also gets all current names.
// Whatever else it remembers was removed while it was away.
func (h *Handlers) streamEvents(x *web.Exchange) error {
	w, back, err := since(x)
	if err != nil {
		return err
	}

	x.BeginEvents()
	if x.Request.Method == http.MethodHead {
		x.WriteHeader(http.StatusOK)
		return nil
	}

	h.streams.Add(1)
	defer h.streams.Add(-1)

	// Begin with the index. A reconnecting client also gets the current names, to find out what was removed.
	begin := []byte(": events from index " + strconv.FormatUint(w.last, 10) + "\n\n")
	if back {
		begin = append(begin, encodeEvents([]event{{name: "present", data: w.there}})...)
	}
	if err := send(x, begin); err != nil {
		return nil // the client has disconnected or reads too slowly
	}

	beat := time.NewTicker(heartbeat)
	defer beat.Stop()
	for {
		changed, fresh := h.eventsAfter(x, &w)
		if len(fresh) > 0 {
			if err := send(x, encodeEvents(fresh)); err != nil {
				return nil
			}
		}
		if !awaitChange(x, changed, beat.C) {
			return nil
		}
	}
}

// awaitChange waits for a change and returns true, or false if the stream has ended. It
// sends a comment at intervals, so that both ends notice a broken connection.
func awaitChange(x *web.Exchange, changed <-chan struct{}, beat <-chan time.Time) bool {
	ctx := x.Context()
	breathe := time.NewTimer(breath)
	defer breathe.Stop()

	// A nil channel blocks, so changes are ignored until the minimum interval has passed.
	for rested := false; ; {
		ready := changed
		if !rested {
			ready = nil
		}
		select {
		case <-ready:
			return true
		case <-breathe.C:
			rested = true
		case <-beat:
			if send(x, []byte(": still here\n\n")) != nil {
				return false
			}
		case <-ctx.Done():
			return false
		case <-web.Draining(ctx):
			return false
		}
	}
}

// send writes to the stream and flushes. It fails if the client reads too slowly.
func send(x *web.Exchange, text []byte) error {
	x.LimitWrite()
	if _, err := x.Write(text); err != nil {
		return err
	}
	return http.NewResponseController(x.ResponseWriter).Flush()
}

// since returns where the stream starts. If the client names an index, it is
// reconnecting and back is true.
func since(x *web.Exchange) (w watched, back bool, err error) {
	text := x.Request.Header.Get("Last-Event-Id")
	if text == "" { // a browser returns to its first URL, so the header is newer
		text = x.Query.Get("index")
	}

	state := x.Known()
	w = watched{last: state.Index(), there: namesIn(state)}
	if text == "" {
		return w, false, nil
	}

	if w.last, err = strconv.ParseUint(text, 10, 64); err != nil {
		return w, true, web.FieldFault("index", text, fmt.Sprintf("index %q must be a whole number that is not negative.", text))
	}
	if w.last <= state.Index() {
		return w, true, nil
	}

	// This node may be behind. Otherwise the deployment was restored, and its log begins
	// again before the client's index: then every record may have changed.
	if err := x.Refresh(); err != nil {
		return w, true, err
	}
	if w.there = namesIn(x.State); w.last > x.State.Index() {
		w.last = 0
	}
	return w, true, nil
}

// eventsAfter returns the changes and removals that the stream has not sent yet, in log
// order, and marks them as sent.
func (h *Handlers) eventsAfter(x *web.Exchange, w *watched) (changed <-chan struct{}, fresh []event) {
	due := false
	changed = h.Node.View(func(state *fsm.State) { due = anyAfter(state, w.last) || !w.there.without(namesIn(state)).none() })
	if !due {
		return changed, nil
	}
	x.State = x.Known()
	t := h.applied(x) // may be newer than what changed watches; the next call then returns at once
	fresh = append(t.eventsAfter(w.last), w.runEvents(t)...)
	slices.SortStableFunc(fresh, func(a, b event) int { return cmp.Compare(a.index, b.index) })
	if len(fresh) > 0 {
		w.last = fresh[len(fresh)-1].index
	}
	now := namesIn(t.State)
	if gone := w.there.without(now); !gone.none() {
		fresh = append([]event{{name: "removed", data: gone}}, fresh...)
	}
	w.there = now

	visible := scopeOf(x)
	for i := range fresh {
		fresh[i].data = visible.restrict(fresh[i].data)
	}
	return changed, fresh
}

// anyAfter reports whether any record has changed after index last.
func anyAfter(state *fsm.State, last uint64) bool {
	for cl := range state.Clusters() {
		if cl.Index > last {
			return true
		}
	}
	for svc := range state.Services() {
		if svc.Index > last {
			return true
		}
	}
	for f := range state.Failovers(0) {
		if f.Index > last {
			return true
		}
	}
	for r := range state.Runs(0) {
		if r.Index > last {
			return true
		}
	}
	return false
}

func (t viewContext) eventsAfter(last uint64) []event {
	var fresh []event
	for f := range t.Failovers(0) {
		if f.Index > last {
			fresh = append(fresh, event{index: f.Index, name: "failover", data: t.failover(&f)})
		}
	}
	for cl := range t.Clusters() {
		if cl.Index > last {
			fresh = append(fresh, event{index: cl.Index, name: "cluster", data: t.cluster(&cl)})
		}
	}
	for svc := range t.Services() {
		cl, ok := t.Cluster(svc.ClusterName())
		if ok && svc.Index > last {
			fresh = append(fresh, event{index: svc.Index, name: "service", data: client.ServiceEvent{
				ClusterMember: t.member(&cl, &svc), Cluster: svc.Cluster, Index: svc.Index,
			}})
		}
	}
	return fresh
}

// runEvents returns the runs that have changed, each after its servers. A run may have too many
// servers for one event.
func (w *watched) runEvents(t viewContext) (fresh []event) {
	sent := w.servers
	w.servers = map[string][]fsm.RunServer{}
	for r := range t.Runs(0) {
		if !r.State.Terminal() {
			w.servers[r.ID] = r.Servers
		}
		if r.Index > w.last {
			fresh = append(fresh, serverEvents(&r, sent[r.ID])...)
			fresh = append(fresh, event{index: r.Index, name: "run", data: t.audience().view(&r)})
		}
	}
	return fresh
}

// serverEvents returns the servers of a run that differ from those that a stream has sent.
func serverEvents(r *fsm.Run, sent []fsm.RunServer) (fresh []event) {
	for i := range r.Servers {
		s := &r.Servers[i]
		for len(sent) > 0 && sent[0].ID < s.ID { // both lists are sorted
			sent = sent[1:]
		}
		known := len(sent) > 0 && sent[0].ID == s.ID
		if known && sent[0] == *s {
			continue
		}
		if v := serverView(s); !known || v != serverView(&sent[0]) {
			fresh = append(fresh, event{index: r.Index, name: "server", data: client.ServerEvent{RunServer: v, Run: r.ID, Cluster: r.Cluster}})
		}
	}
	return fresh
}

// encodeEvents formats events as server-sent events. One command can change several
// records, so only the last event of an index carries it as its ID. A client that loses
// its connection in between then gets all of them again.
func encodeEvents(events []event) []byte {
	var buf bytes.Buffer
	for i, e := range events {
		data, err := json.Marshal(wholeAnswer{e.data}) //nolint:staticcheck // it does not know json.MarshalerTo
		if err != nil {
			panic(err) // serve recovers: a view that does not encode is a bug
		}
		if e.index != 0 && (i == len(events)-1 || events[i+1].index != e.index) {
			fmt.Fprintf(&buf, "id: %d\n", e.index)
		}
		fmt.Fprintf(&buf, "event: %s\ndata: %s\n\n", e.name, data)
	}
	return buf.Bytes()
}
