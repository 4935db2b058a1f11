package agent_test

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
)

// TestStoppedLeaderHandsOverFirst stops the leader during an API request. Another node
// must lead before that request ends, because the other nodes' leases depend on a leader.
func TestStoppedLeaderHandsOverFirst(t *testing.T) {
	t.Parallel()
	nodes := three(t)
	leaderAt := func(name string) string {
		c := must[*client.Client](t)(client.New([]string{nodes[name].api}, client.Options{}))
		s, err := c.Status(t.Context())
		if err != nil || s.Services < len(nodes) { // a heartbeat names the leader before the log names the voters
			return ""
		}
		return s.Leader
	}
	var old string
	until(t, "all nodes to know one leader", func() bool {
		old = leaderAt("vol1")
		return old != "" && leaderAt("vol2") == old && leaderAt("vol3") == old
	})

	conn := must[net.Conn](t)((&net.Dialer{}).DialContext(t.Context(), "tcp", strings.TrimPrefix(nodes[old].api, "http://")))
	defer func() { _ = conn.Close() }()
	answers := bufio.NewReader(conn)
	must[int](t)(io.WriteString(conn, "POST /v1/failovers HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\n"+
		"Expect: 100-continue\r\nContent-Length: 2\r\n\r\n"))
	must[string](t)(answers.ReadString('\n')) // 100 Continue: the server reads the body
	must[string](t)(answers.ReadString('\n'))

	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		nodes[old].stop()
	}()
	other := map[string]string{"vol1": "vol2", "vol2": "vol3", "vol3": "vol1"}[old]
	until(t, "another leader", func() bool { now := leaderAt(other); return now != "" && now != old })
	must[int](t)(io.WriteString(conn, "{}"))
	answer, err := http.ReadResponse(answers, nil)
	if err != nil {
		t.Fatalf("%s kept leading until its API had stopped: the last request ended with %v", old, err)
	}
	_ = answer.Body.Close()
	if answer.StatusCode != http.StatusBadRequest { // the request names no cluster to fail over
		t.Errorf("the request in progress got the answer %s", answer.Status)
	}
	<-stopped
}
