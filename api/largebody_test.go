package api_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

// The server refuses a body as soon as it knows that the body is too large, and does not wait
// for the rest. The test runs in simulated time. In real time, a machine that stands still
// makes the deadline of the body expire, and the answer is then 400.
func TestLargeBody(t *testing.T) {
	t.Parallel()
	const announced = 10 << 20
	length := fmt.Sprintf("Content-Length: %d\r\n\r\n", announced)
	chunk := fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n", announced)
	for name, tt := range map[string]struct {
		path, framing string
		sent, most    int // bytes of the body
	}{
		"announced to Cinder": {"/v3/volumes", length, 0, 114688},
		"sent to Cinder":      {"/v3/volumes", length, announced, 114688},
		"chunks to Cinder":    {"/v3/volumes", chunk, 114688 + 1, 114688},
		"announced":           {"/v1/failovers", length, 0, 1 << 20},
		"chunks":              {"/v1/failovers", chunk, 1<<20 + 1, 1 << 20},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := apitest.NewNode(t)
				before, began := n.Count(), time.Now()
				status, text := askThroughPipe(t, apitest.NewServer(t, n).Serve,
					"POST "+tt.path+" HTTP/1.1\r\nHost: a\r\nX-Auth-Token: admin:"+apitest.Project+"\r\n"+tt.framing+strings.Repeat("x", tt.sent))
				if status != http.StatusRequestEntityTooLarge || !strings.Contains(text, fmt.Sprintf("at most %d bytes", tt.most)) {
					t.Errorf("got %d %s", status, text)
				}
				if waited := time.Since(began); waited != 0 {
					t.Errorf("the server waited %v before it answered", waited)
				}
				if n.Count() != before {
					t.Error("something changed")
				}
			})
		})
	}
}

// askThroughPipe runs a server with one connection in memory, so that simulated time can pass.
// It sends raw bytes, and leaves the connection open until the test ends.
func askThroughPipe(t *testing.T, serve func(context.Context, net.Listener) error, request string) (status int, body string) {
	t.Helper()
	near, far := net.Pipe()
	l := &pipeListener{conns: make(chan net.Conn, 1), addr: far.LocalAddr()}
	l.conns <- far
	var running sync.WaitGroup
	running.Go(func() {
		if err := serve(t.Context(), l); err != nil {
			t.Error(err)
		}
	})
	running.Go(func() { _, _ = io.WriteString(near, request) }) // the server need not read all of it
	t.Cleanup(func() {
		_ = near.Close()
		running.Wait()
	})
	answer, err := http.ReadResponse(bufio.NewReader(near), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return answer.StatusCode, string(text)
}

// pipeListener accepts the connections in a channel. Only the server closes it, and only once.
type pipeListener struct {
	conns chan net.Conn
	addr  net.Addr
}

func (l *pipeListener) Accept() (net.Conn, error) {
	if conn, ok := <-l.conns; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (l *pipeListener) Close() error {
	close(l.conns)
	return nil
}

func (l *pipeListener) Addr() net.Addr { return l.addr }
