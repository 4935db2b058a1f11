//go:build decide

package decide_test

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const (
	simulatedGuards = 1000
	renewInterval   = 5 * time.Second
)

// connection returns a function that sends requests over a TLS connection of its own.
func (n singleNode) connection(ctx context.Context, userToken string) func(method, path, body string) (int, []byte) {
	ca, err := os.ReadFile(n.dir + "/tls/ca.pem")
	must(n.t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	return func(method, path, body string) (int, []byte) {
		request, err := http.NewRequestWithContext(ctx, method, "https://"+n.address+path, strings.NewReader(body))
		if err != nil {
			return 0, nil
		}
		request.Header = http.Header{"Content-Type": {"application/json"}, "X-Auth-Token": {userToken}}
		response, err := transport.RoundTrip(request)
		if err != nil {
			return 0, nil
		}
		defer response.Body.Close()
		answer, _ := io.ReadAll(response.Body) // a short answer does not parse
		return response.StatusCode, answer
	}
}

// procSum adds up the numbers that a pattern captures in a file of /proc.
func procSum(t *testing.T, cmd *exec.Cmd, file, pattern string) (sum float64) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", cmd.Process.Pid, file))
	must(t, err)
	for _, field := range regexp.MustCompile(pattern).FindStringSubmatch(string(text))[1:] {
		number, err := strconv.ParseFloat(field, 64)
		must(t, err)
		sum += number
	}
	return sum
}

func TestAThousandGuardsAreCheap(t *testing.T) {
	n := startSingleNode(t)
	n.await("lockstep guard add real --site default --guard-token " + n.dir + "/token")
	writeFile(t, n.dir+"/guard.yaml", "{host: real, deployment: trial, nodes: [%q], libvirt: 'test:///default',\n"+
		"ca: %[2]s/tls/ca.pem, token_file: %[2]s/token, state_dir: %[2]s/state, run_dir: %[2]s/run}", n.address, n.dir)
	guard := exec.CommandContext(t.Context(), *binary, "guard", "run", "--config", n.dir+"/guard.yaml")
	must(t, guard.Start())
	defer kill(guard)

	var others sync.WaitGroup
	var grants atomic.Int64
	ctx, stop := context.WithCancel(t.Context())
	defer others.Wait()
	defer stop()
	asOperator := n.connection(ctx, strings.TrimSpace(n.await(`echo "${LOCKSTEP_TOKEN:-$(cat "$LOCKSTEP_TOKEN_FILE")}"`)))
	for i := range simulatedGuards - 1 {
		host := fmt.Sprint("compute", i)
		registration := fmt.Sprintf(`{"site": "default", "token_sha256": "%x"}`, sha256.Sum256([]byte(host)))
		if status, answer := asOperator(http.MethodPut, "/v1/guards/"+host, registration); status != http.StatusNoContent {
			t.Fatalf("%d %s", status, answer)
		}
		send := n.connection(ctx, "")
		others.Go(func() {
			var answer struct {
				Granted bool
				Order   struct{ Version json.RawMessage }
			}
			answer.Order.Version = []byte("{}")
			for pause := renewInterval * time.Duration(i) / simulatedGuards; ctx.Err() == nil; pause = renewInterval {
				<-time.After(pause)
				status, body := send(http.MethodPost, "/internal/v1/guard",
					fmt.Sprintf(`{"host": %q, "token": %[1]q, "obeyed": %s}`, host, answer.Order.Version))
				if status == http.StatusOK && json.Unmarshal(body, &answer) == nil && answer.Granted {
					grants.Add(1)
				}
			}
		})
	}
	if status, _ := n.connection(ctx, "compute0")(http.MethodGet, "/v1/guards", ""); status != http.StatusUnauthorized {
		t.Errorf("a guard's token gets status %d from the API", status)
	}
	n.await(`[ "$(lockstep guard list -o json | grep -c '"confirmed": true')" = 1000 ]`)

	cpuSeconds := func() float64 { return procSum(t, n.agent, "stat", `^(?:\S+ ){13}(\d+) (\d+)`) / 100 }
	before := cpuSeconds()
	grants.Store(0)
	<-time.After(time.Minute)
	cores := (cpuSeconds() - before) / time.Minute.Seconds()
	memory := procSum(t, guard, "status", `RssAnon:\s+(\d+)`) / 1024
	t.Logf("%d grants in a minute take %.3f cores; a guard has %.1f MiB of private memory", grants.Load(), cores, memory)
	if cores >= 0.1 || memory >= 30 || grants.Load() < 11*simulatedGuards {
		t.Error("want at least 11,000 grants, less than 0.1 cores and less than 30 MiB")
	}
}
