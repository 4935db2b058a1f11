package bench_test

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
	"github.com/lockstep-storage/lockstep/scripts/internal/freeport"
)

// BenchmarkCloudRules compares a deployment that has a policy file of 200 rules and sends
// notifications with one that has neither. They take turns: a member creates files, and lists
// them. RabbitMQ shares the processors. See make bench-rules.
func BenchmarkCloudRules(b *testing.B) {
	const atMost, volumes = 1.2, 1000 // times the baseline; in each turn
	if _, err := os.Stat("/usr/lib/rabbitmq/bin"); err != nil {
		b.Skip("needs rabbitmq-server")
	}
	const common = "limits: {writes_per_second: 0}\nauth:\n  admins: [admin]\n"
	dir := b.TempDir()
	ruled := start(b, setup{files: true, settings: common + "  policies: " + writePolicy(b, dir) + "\n" + startBroker(b, dir)})
	all := []*deployment{ruled, start(b, setup{files: true, settings: common})}
	for _, d := range all {
		d.fill(b, 0)
	}
	var create, list [2][]time.Duration
	for turn := 0; b.Loop(); turn++ {
		for _, i := range []int{turn % 2, 1 - turn%2} {
			created, listed := all[i].createAndList(b, fmt.Sprintf("%032x", turn+1), volumes)
			create[i], list[i] = append(create[i], created), append(list[i], listed)
			ruled.awaitOutbox()
		}
	}
	for what, took := range map[string][2][]time.Duration{"create": create, "list": list} {
		ratio := float64(median(took[0])) / float64(median(took[1]))
		report(b, "ms-"+what, median(took[0]))
		report(b, "ms-"+what+"-baseline", median(took[1]))
		b.Logf("%s: %.2f times the baseline: %v, baseline %v", what, ratio, took[0], took[1]) // a failed benchmark reports no metric
		if ratio > atMost {
			b.Errorf("%s: want at most %.1f times the baseline", what, atMost)
		}
	}
}

// createAndList returns how long a member of a new project waits until its volumes are available,
// and then for 20 lists of them all.
func (d *deployment) createAndList(b *testing.B, project string, volumes int) (create, list time.Duration) {
	b.Helper()
	keep := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 16}}
	defer keep.CloseIdleConnections()
	member := d.Client(client.Options{User: "member", Project: project, HTTP: keep}, d.Nodes...)
	count := func(status string) (n int) {
		for _, err := range member.VolumesWith(b.Context(), client.VolumeFilter{Status: status}) {
			must(b, err)
			n++
		}
		return n
	}
	began := time.Now()
	d.each(b, volumes, 16, func(i int) error {
		_, err := member.CreateVolume(b.Context(), client.VolumeRequest{Name: fmt.Sprint("v", i), Size: 1, VolumeType: "__DEFAULT__"})
		return err
	})
	d.Await("all volumes are created", func() error {
		if n := count("creating"); n > 0 {
			return fmt.Errorf("%d are not", n)
		}
		return nil
	})
	create, began = time.Since(began), time.Now()
	for range 20 {
		if n := count("available"); n != volumes {
			b.Fatalf("%d of %d volumes are available", n, volumes)
		}
	}
	return create, time.Since(began)
}

func (d *deployment) awaitOutbox() {
	d.Helper()
	d.Await("the broker has all notifications", func() error {
		status, err := d.client.Status(d.Context())
		if n := status.Notifications; err != nil || n == nil || n.Waiting > 0 || n.Lost > 0 {
			return errors.Join(err, fmt.Errorf("the outbox is %+v", n))
		}
		return nil
	})
}

// writePolicy writes 200 rules in oslo's form, and returns their file. It overrides each of Cinder's
// rules but the basic ones, and a member passes only the last alternative.
func writePolicy(b *testing.B, dir string) string {
	b.Helper()
	known, err := os.ReadFile("../../api/auth/cinder.txt")
	must(b, err)
	var rules []string
	for line := range strings.Lines(string(known)) {
		if name, rest, _ := strings.Cut(line, " | "); name[0] != '#' && strings.Contains(name, ":") {
			who := "role:admin or rule:team_0 or (role:member and not role:suspended and project_id:%(project_id)s)"
			if strings.Contains(rest, "| admin") {
				who = "role:admin"
			}
			rules = append(rules, fmt.Sprintf("%q: %q", name, who))
		}
	}
	const total = 200
	teams := total - len(rules)
	for i := range teams { // a tree, all of which a member's request visits
		rule := fmt.Sprintf("(role:team_%d and project_id:%%(project_id)s)", i)
		for child := 4*i + 1; child <= 4*i+4 && child < teams; child++ {
			rule += fmt.Sprint(" or rule:team_", child)
		}
		rules = append(rules, fmt.Sprintf("team_%d: %q", i, rule))
	}
	path := filepath.Join(dir, "policy.yaml")
	must(b, os.WriteFile(path, []byte(strings.Join(rules, "\n")), 0o600))
	return path
}

// startBroker runs RabbitMQ until the benchmark ends, and returns the section that sends to it.
func startBroker(b *testing.B, dir string) (settings string) {
	b.Helper()
	port, err := freeport.Find(b.Context(), 4)
	must(b, errors.Join(err, os.WriteFile(filepath.Join(dir, "password"), []byte("bench"), 0o600)))
	broker, err := devcluster.StartProcess(b.Context(), []string{"../test/cinder/notifications/rabbitmq", dir, strconv.Itoa(port)}, filepath.Join(dir, "broker.log"))
	must(b, err)
	b.Cleanup(func() {
		must(b, syscall.Kill(-broker.PID(), syscall.SIGKILL)) // with its children
		broker.Kill()
	})
	address := fmt.Sprint("127.0.0.1:", port)
	must(b, devcluster.Pace{Every: time.Second, For: 5 * time.Minute}.Await(b.Context(), "RabbitMQ listens", func() error {
		conn, err := new(net.Dialer).DialContext(b.Context(), "tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	}))
	return fmt.Sprintf("notifications: {brokers: [%q], username: lab, password_file: %s/password}\n", address, dir)
}
