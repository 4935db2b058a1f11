package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// apiBinary is Cinder's name for the API process.
const apiBinary = "cinder-api"

// loggerName is the name of the root logger. Only its level can change, and every other
// logger follows it.
const loggerName = "lockstep"

// logTimeout bounds how long a node may take to return its log level.
const logTimeout = 3 * time.Second

// codeUnreachable is the refusal code for nodes that did not answer.
const codeUnreachable fsm.Code = "node_unreachable"

// levels maps the names of log levels to the levels that a client can set. They are
// Cinder's, and TRACE.
func levels() map[string]hclog.Level {
	return map[string]hclog.Level{
		"TRACE": hclog.Trace, "DEBUG": hclog.Debug, "INFO": hclog.Info, "WARNING": hclog.Warn, "ERROR": hclog.Error,
	}
}

// getLogLevels answers PUT os-services/get-log. Like Cinder, it omits nodes that do not
// answer.
func getLogLevels(x *kit.Exchange, body web.Object) error {
	selected := selectLogs(x, body)
	known, silent := askLogLevels(x, selected.logs, hclog.NoLevel)
	if silent != nil {
		x.Log.Debug("log levels unavailable", "request", x.ID, "error", silent)
	}
	rows := []any{}
	for _, l := range selected.logs {
		level, ok := known[l.node]
		if !ok {
			continue
		}
		shown := map[string]string{}
		if selected.named {
			shown[loggerName] = levelWord(level)
		}
		rows = append(rows, map[string]any{"host": l.host, "binary": l.binary, "levels": shown})
	}
	return x.JSON(http.StatusOK, map[string]any{"log_levels": rows})
}

// setLogLevels answers PUT os-services/set-log after the nodes have changed their
// levels. Cinder answers first and notifies its services later.
func setLogLevels(x *kit.Exchange, body web.Object) error {
	selected := selectLogs(x, body)
	level, err := logLevel(body.Text("level"))
	if err != nil {
		return err
	}
	if server := body.Text("server"); server != "" && len(selected.logs) == 0 {
		return web.FieldFault("server", server, fmt.Sprintf("%sserver %q is not known for this binary; valid: %s.",
			kit.PrefixInvalid, web.Cut(server), cmp.Or(web.Cut(strings.Join(selected.servers, ", ")), "none")), selected.servers...)
	}
	if selected.named {
		if _, silent := askLogLevels(x, selected.logs, level); silent != nil {
			return silent
		}
	}
	x.Empty(http.StatusAccepted, web.TypeHTML)
	return nil
}

// logged is a service or an API that writes to a node's log.
type logged struct {
	binary, host, node string
	cluster            string // cluster of a service, or empty
}

// at reports whether a request's server field selects the log. Self is the node that
// answers.
func (l logged) at(server, self string) bool {
	if server == "" {
		return l.binary != apiBinary || l.node == self
	}
	return server == l.host || server == l.cluster
}

// logSelection is the set of logs that a request selects.
type logSelection struct {
	logs    []logged
	servers []string // valid values of server for the binary
	named   bool     // the requested prefix matches the logger's name
}

// selectLogs selects the logs from the local state, because logs matter most when there
// is no leader. Without a server it selects all services and this node's API, since in
// Cinder each API knows only itself.
func selectLogs(x *kit.Exchange, body web.Object) logSelection {
	binary, server := body.Text("binary"), body.Text("server")
	selected := logSelection{named: strings.HasPrefix(loggerName, body.Text("prefix"))}
	self := x.NodeStatus().Node
	for _, l := range allLogs(x.Known(), self) {
		if !slices.Contains([]string{"", "*", l.binary}, binary) {
			continue
		}
		for _, name := range []string{l.host, l.cluster} {
			if name != "" && !slices.Contains(selected.servers, name) {
				selected.servers = append(selected.servers, name)
			}
		}
		if l.at(server, self) {
			selected.logs = append(selected.logs, l)
		}
	}
	return selected
}

// allLogs returns everything that writes to a log, with the APIs first.
func allLogs(state *fsm.State, self string) []logged {
	var services []logged
	nodes := []string{self}
	for n := range state.Nodes() {
		nodes = append(nodes, n.ID)
	}
	for svc := range state.Services() {
		nodes = append(nodes, svc.Node) // a node may register its services before itself
		services = append(services, logged{binary: fsm.Binary, host: svc.Host, node: svc.Node, cluster: svc.Cluster})
	}
	slices.Sort(nodes)
	var all []logged
	for _, node := range slices.Compact(nodes) {
		all = append(all, logged{binary: apiBinary, host: node, node: node})
	}
	return append(all, services...)
}

// askLogLevels asks all nodes of the logs in parallel for their log levels. It first
// changes the level to set, unless set is [hclog.NoLevel]. The error names the nodes
// that do not answer.
func askLogLevels(x *kit.Exchange, logs []logged, set hclog.Level) (known map[string]hclog.Level, silent error) {
	ctx, cancel := context.WithTimeout(x.Context(), logTimeout)
	defer cancel()

	known = map[string]hclog.Level{}
	asked, reasons := map[string]bool{}, map[string]error{}
	var wg sync.WaitGroup
	var mu sync.Mutex
	for _, l := range logs {
		if asked[l.node] {
			continue
		}
		asked[l.node] = true
		wg.Go(func() {
			level, err := x.LogLevel(ctx, l.node, set)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				reasons[l.node] = fmt.Errorf("%s: %w", l.node, err)
				return
			}
			known[l.node] = level
		})
	}

	wg.Wait()
	return known, unanswered(reasons)
}

// unanswered returns an error that names the silent nodes. The client sees only the
// names, and the reasons go to the log.
func unanswered(reasons map[string]error) error {
	if len(reasons) == 0 {
		return nil
	}
	names := slices.Sorted(maps.Keys(reasons))
	return errors.Join(&web.Fault{
		Status: http.StatusServiceUnavailable, Code: codeUnreachable, Message: fmt.Sprintf("No answer from %s: whether the log level has changed there is not known. "+
			"All other nodes that were meant have it. Repeat the request, which does no harm; "+
			"a node that is started again has the level of its configuration.", strings.Join(names, ", ")),
	}, errors.Join(slices.Collect(maps.Values(reasons))...))
}

func logLevel(word string) (hclog.Level, error) {
	level, ok := levels()[strings.ToUpper(word)]
	if !ok {
		return level, web.FieldFault("level", word, kit.PrefixInvalid+web.Cut(word)+" is not a valid log level.", slices.Sorted(maps.Keys(levels()))...)
	}
	return level, nil
}

func levelWord(level hclog.Level) string {
	for word, l := range levels() {
		if l == level {
			return word
		}
	}
	return "DEBUG"
}
