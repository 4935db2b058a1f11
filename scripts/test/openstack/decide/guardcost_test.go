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
	costWindow      = time.Minute

	// bareServerEnv makes the test binary the baseline, and names the folder with its certificate.
	bareServerEnv     = "LOCKSTEP_TEST_BARE_SERVER"
	bareServerAddress = "127.0.0.1:8443" // the node also listens on the two ports after its API
)

// serveBare grants every request without looking at it. That is the least that HTTPS costs in Go.
func serveBare(dir string) error {
	server := &http.Server{Addr: bareServerAddress, ReadHeaderTimeout: time.Minute}
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // the benchmark counts the grants that arrive
		_, _ = io.WriteString(w, `{"granted": true}`)
	})
	return server.ListenAndServeTLS(dir+"/node1.pem", dir+"/node1-key.pem")
}

type sendFunc func(method, path, body string) (status int, answer []byte)

// connection returns a function that sends requests over a TLS connection of its own.
func (n singleNode) connection(ctx context.Context, address, userToken string) sendFunc {
	ca, err := os.ReadFile(n.dir + "/tls/ca.pem")
	must(n.t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	return func(method, path, body string) (int, []byte) {
		request, err := http.NewRequestWithContext(ctx, method, "https://"+address+path, strings.NewReader(body))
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

// simulateGuard renews a lease until ctx ends, and counts the grants. The host's name is its token.
func simulateGuard(ctx context.Context, send sendFunc, host string, firstPause time.Duration, grants *atomic.Int64) {
	var answer struct {
		Granted bool
		Order   struct{ Version json.RawMessage }
	}
	answer.Order.Version = []byte("{}")
	for pause := firstPause; ctx.Err() == nil; pause = renewInterval {
		<-time.After(pause)
		request := fmt.Sprintf(`{"host": %q, "token": %[1]q, "obeyed": %s}`, host, answer.Order.Version)
		status, body := send(http.MethodPost, "/internal/v1/guard", request)
		if status == http.StatusOK && json.Unmarshal(body, &answer) == nil && answer.Granted {
			grants.Add(1)
		}
	}
}

// procSum adds up the numbers that a pattern captures in a file of /proc.
func procSum(t testing.TB, cmd *exec.Cmd, file, pattern string) (sum float64) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", cmd.Process.Pid, file))
	must(t, err)
	for _, field := range regexp.MustCompile(pattern).FindStringSubmatch(string(text))[1:] {
		number, err := strconv.ParseFloat(field, 64)
		must(t, err)
		sum += number
	}
	return sum
}

// meterCores returns a function that reports how many cores a process has used on average since now.
func meterCores(t testing.TB, cmd *exec.Cmd) func() float64 {
	const ticksPerSecond = 100
	cpuSeconds := func() float64 { return procSum(t, cmd, "stat", `^(?:\S+ ){13}(\d+) (\d+)`) / ticksPerSecond }
	before := cpuSeconds()
	began := time.Now()
	return func() float64 { return (cpuSeconds() - before) / time.Since(began).Seconds() }
}

// startRealGuard runs a guard for a registered host, with libvirt's test driver.
func (n singleNode) startRealGuard(host, tokenFile string) *exec.Cmd {
	writeFile(n.t, n.dir+"/guard.yaml", "{host: %s, token_file: %s, deployment: trial, nodes: [%q], libvirt: 'test:///default',\n"+
		"ca: %[4]s/tls/ca.pem, state_dir: %[4]s/state, run_dir: %[4]s/run}", host, tokenFile, n.address, n.dir)
	guard := exec.CommandContext(n.t.Context(), *binary, "guard", "run", "--config", n.dir+"/guard.yaml")
	must(n.t, guard.Start())
	n.t.Cleanup(func() { kill(guard) })
	return guard
}

// BenchmarkThousandGuards measures the CPU time that 1,000 guards add to an idle voter. The baseline
// is a bare HTTPS server that gets the same requests at the same time.
func BenchmarkThousandGuards(b *testing.B) {
	n := startSingleNode(b)
	n.await("lockstep guard add real --site default --guard-token " + n.dir + "/token")
	idleCores := meterCores(b, n.agent)
	<-time.After(costWindow)
	idle := idleCores()

	guard := n.startRealGuard("real", n.dir+"/token")
	bare := exec.CommandContext(b.Context(), "/proc/self/exe")
	bare.Env = append(os.Environ(), bareServerEnv+"="+n.dir+"/node1")
	must(b, bare.Start())
	defer kill(bare)

	var simulated sync.WaitGroup
	var grants, bareGrants atomic.Int64
	ctx, stop := context.WithCancel(b.Context())
	defer simulated.Wait()
	defer stop()
	operatorToken := strings.TrimSpace(n.await(`echo "${LOCKSTEP_TOKEN:-$(cat "$LOCKSTEP_TOKEN_FILE")}"`))
	asOperator := n.connection(ctx, n.address, operatorToken)
	for i := range simulatedGuards - 1 {
		host := fmt.Sprint("compute", i)
		registration := fmt.Sprintf(`{"site": "default", "token_sha256": "%x"}`, sha256.Sum256([]byte(host)))
		if status, answer := asOperator(http.MethodPut, "/v1/guards/"+host, registration); status != http.StatusNoContent {
			b.Fatalf("%d %s", status, answer)
		}
		toVoter := n.connection(ctx, n.address, "")
		toBare := n.connection(ctx, bareServerAddress, "")
		firstPause := renewInterval * time.Duration(i) / simulatedGuards
		simulated.Go(func() { simulateGuard(ctx, toVoter, host, firstPause, &grants) })
		simulated.Go(func() { simulateGuard(ctx, toBare, host, firstPause, &bareGrants) })
	}
	n.await(`[ "$(lockstep guard list -o json | grep -c '"confirmed": true')" = 1000 ]`)

	voterCores := meterCores(b, n.agent)
	bareCores := meterCores(b, bare)
	grants.Store(0)
	bareGrants.Store(0)
	<-time.After(costWindow)
	added := voterCores() - idle
	memory := procSum(b, guard, "status", `RssAnon:\s+(\d+)`) / 1024
	b.ReportMetric(added, "cores-added")
	b.ReportMetric(idle, "cores-idle")
	b.ReportMetric(bareCores(), "cores-baseline")
	b.ReportMetric(memory, "MiB-guard")

	if min(grants.Load(), bareGrants.Load()) < 11*simulatedGuards {
		b.Errorf("the voter has granted %d leases and the baseline %d, want at least 11,000", grants.Load(), bareGrants.Load())
	}
	if added >= 0.1 {
		b.Errorf("the guards add %.3f cores to an idle voter's %.3f, want less than 0.1; the baseline takes %.3f", added, idle, bareCores())
	}
	if memory >= 30 {
		b.Errorf("a guard has %.1f MiB of private memory, want less than 30", memory)
	}
}

func TestAGuardsTokenIsNoLogin(t *testing.T) {
	n := startSingleNode(t)
	token := n.await("lockstep guard add c1 --site default --guard-token " + n.dir + "/token >/dev/null 2>&1 && cat " + n.dir + "/token")
	send := n.connection(t.Context(), n.address, strings.TrimSpace(token))
	if status, _ := send(http.MethodGet, "/v1/guards", ""); status != http.StatusUnauthorized {
		t.Errorf("a guard's token gets status %d from the API", status)
	}
}
