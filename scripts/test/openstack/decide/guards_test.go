//go:build decide

package decide_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/lab"
)

const (
	guestCount = 2
	// longerThanALease is how long a fault must last before it could pause a guest.
	longerThanALease = 50 * time.Second
)

const cloudConfig = `site: %[1]s
openstack: {nova: "http://%[2]s/v2.1", placement: "http://%[2]s/placement"}
auth: {mode: keystone, keystone: {auth_url: "http://%[2]s/v3", password_file: %[3]s}}
`

const backendConfig = `backends:
  - name: aa
    cluster: chaos@aa
    driver: file
    compute_hosts: {default: [old], site-b: [new]}
    options:
      sites: {default: %[1]s-default, site-b: %[1]s-site-b}
      exports: {default: "127.0.0.1:%[1]s-default", site-b: "127.0.0.1:%[1]s-site-b"}
`

// guardedSites has no fence hook. Its first site has a compute host with real guests and an enforcing guard.
type guardedSites struct {
	sites

	cloud *cloud
	hosts map[string]*hypervisor
	guard *exec.Cmd
	disks map[string]*os.File // at the first site, by volume
}

func startGuarded(t *testing.T) *guardedSites {
	t.Setenv("LOCKSTEP_TOKEN", "token")
	t.Setenv("LIBVIRT_AUTOSTART", "0")
	s := &guardedSites{sites: newSites(t), disks: map[string]*os.File{}}
	installHook(t)
	s.hosts = map[string]*hypervisor{oldHost: startHypervisor(t), newHost: startHypervisor(t)}
	s.cloud = &cloud{t: t, cinder: "http://" + s.Network.Address(away, lab.API), boot: s.boot, servers: map[string]instance{}}
	s.cloud.serve()
	writeFile(t, s.path("password"), "secret")
	s.startNodes(func(n *lab.Node, site string) string {
		text := fmt.Sprintf(cloudConfig, site, cloudAddress, s.path("password"))
		if n.ID != witness {
			text += fmt.Sprintf(backendConfig, s.path("%d", n.ID))
		}
		return text
	})

	s.await("volume type create mirrored --replicated", "")
	for range guestCount {
		s.createBootVolume()
	}
	s.await("drill chaos@aa site-b --yes --wait", "")
	s.await("rpo set chaos@aa --rpo 10m", "")

	// The guard is told of one node, and must find the other voters.
	old := s.hosts[oldHost]
	s.await("guard add old --site default --guard-token "+old.dir+"/token", "")
	writeFile(t, old.dir+"/guard.yaml", "{host: old, deployment: chaos, insecure: true, nodes: [%q], libvirt: %q,\n"+
		"token_file: %[3]s/token, state_dir: %[3]s/state, run_dir: %[3]s/run/guard, on_fence: [touch, %[3]s/retired]}",
		s.Network.Address(home, lab.API), old.uri(), old.dir)
	s.startGuard()
	t.Cleanup(func() { t.Log("the guard's log:\n" + s.guardLog()) })
	for id, disk := range s.disks {
		s.must(s.cloud.place(id, oldHost))
		s.awaitWrite(disk)
	}

	const arm = "auto set berlin --clusters chaos@aa --to site-b --mode on --instances --accept-downtime"
	s.await(arm, "would stop the writes of old")
	s.await("guard list", "not enforcing")
	s.await("guard enforce --all", "")
	s.await(arm, "")
	s.await("auto show", "would fail over")
	return s
}

func (s *guardedSites) diskPath(host, volume string) string {
	return filepath.Join(s.SiteDir(map[string]string{oldHost: "default", newHost: "site-b"}[host]), "volumes", "volume-"+volume)
}

func (s *guardedSites) openDisk(host, volume string) *os.File {
	disk, err := os.OpenFile(s.diskPath(host, volume), os.O_RDWR, 0)
	s.must(err)
	s.Cleanup(func() { s.must(disk.Close()) })
	return disk
}

func (s *guardedSites) createBootVolume() {
	id := regexp.MustCompile(`[0-9a-f-]{36}`).FindString(s.await("volume create --size 1 --type mirrored --wait", ""))
	s.disks[id] = s.openDisk(oldHost, id)
	_, err := s.disks[id].WriteString(bootable(bootSector))
	s.must(err)
}

func (s *guardedSites) boot(host, volume string) error {
	return s.hosts[host].startGuest(volume, s.diskPath(host, volume))
}

// startGuard runs the guard in the PID namespace of its host, where it sees no guest of the other one.
func (s *guardedSites) startGuard() {
	log, err := os.OpenFile(s.path("guard.log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	s.must(err)
	defer log.Close()
	old := s.hosts[oldHost]
	namespace := fmt.Sprintf("--pid=/proc/%d/ns/pid_for_children", old.daemon.Process.Pid)
	s.guard = exec.CommandContext(s.Context(), "nsenter", namespace, "unshare", "--mount-proc", standin(), old.dir+"/guard.yaml")
	s.guard.Stderr = log
	s.must(s.Network.Start(home, s.guard))
	s.Cleanup(func() { kill(s.guard) })
}

// killGuard ends the child of nsenter, and nsenter then ends by itself.
func (s *guardedSites) killGuard() {
	for _, pid := range processesNamed(s.T, "guard-standin") {
		s.must(syscall.Kill(pid, syscall.SIGKILL))
	}
	_ = s.guard.Wait() // it reports the signal
}

func (s *guardedSites) guardLog() string {
	log, err := os.ReadFile(s.path("guard.log"))
	s.must(err)
	if bytes.Contains(log, []byte("would reset")) {
		s.Error("the watchdog has fired")
	}
	return string(log)
}

func (s *guardedSites) lastWrite(disk *os.File) time.Time {
	info, err := disk.Stat()
	s.must(err)
	return info.ModTime()
}

func (s *guardedSites) awaitWrite(disk *os.File) {
	since := time.Now()
	until(s.T, "a guest writes to "+disk.Name(), func() bool { return s.lastWrite(disk).After(since) })
}

// awaitStoppedGuests looks at processes, because a slow libvirt may not get to pause their guests.
func (s *guardedSites) awaitStoppedGuests() {
	until(s.T, "the guests of the first site are stopped", func() bool {
		stopped := 0
		for _, pid := range processesNamed(s.T, "qemu-system-x86") {
			if isStopped(s.T, pid) {
				stopped++
			}
		}
		return stopped == guestCount
	})
}

// isolate cuts the first site off, and returns when that began and how to end it.
func (s *guardedSites) isolate() (at time.Time, mend func()) {
	at = time.Now()
	mendOut := s.Network.Break(lab.Rule{From: []int{home}, To: []int{away, witness}, Cut: true})
	mendIn := s.Network.Break(lab.Rule{From: []int{away, witness}, To: []int{home}, Cut: true})
	s.lose(home, "site-b")
	s.lose(away, "default")
	s.cloud.mu.Lock()
	defer s.cloud.mu.Unlock()
	s.cloud.oldHostEnd = at
	return at, func() {
		mendOut()
		mendIn()
	}
}

// awaitRecovery waits until every server writes at the second site, and returns when the failover began.
func (s *guardedSites) awaitRecovery(lostAt time.Time) time.Time {
	s.hosts[newHost].awaitGuests("--state-running", guestCount)
	for id := range s.disks {
		s.awaitWrite(s.openDisk(newHost, id))
	}
	var failover struct {
		ID          string    `json:"id"`
		RequestedAt time.Time `json:"requested_at"`
		PromotingAt time.Time `json:"promoting_at"`
	}
	s.must(json.Unmarshal([]byte(s.await("history failovers show latest -o json", "")), &failover))
	s.await("history runs watch "+failover.ID, "")
	took := failover.PromotingAt.Sub(lostAt)
	s.Logf("the promotion began %v after the loss", took)
	if took < 0 || took > 3*time.Minute {
		s.Error("want at most three minutes")
	}
	return failover.RequestedAt
}

// checkLastWrites compares with the start of the failover, before which no server can write at the second site.
func (s *guardedSites) checkLastWrites(notBefore, failoverAt time.Time) {
	for id, disk := range s.disks {
		last := s.lastWrite(disk)
		s.Logf("server %s last wrote at the first site %v before the failover", id, failoverAt.Sub(last))
		if last.Before(notBefore) || !last.Before(failoverAt) {
			s.Errorf("its last write at %v is not between %v and %v", last, notBefore, failoverAt)
		}
	}
}

func (s *guardedSites) awaitRefusedStarts(reason string) {
	for id := range s.disks {
		until(s.T, "libvirt refuses a guest: "+reason, func() bool {
			err := s.boot(oldHost, id)
			if err == nil {
				s.Fatal("a guest has started at the first site")
			}
			return strings.Contains(err.Error(), reason)
		})
	}
}

func TestG24_ASiteThatLosesPowerRecovers(t *testing.T) {
	s := startGuarded(t)
	s.await("node transfer node1", "")
	lostAt, mend := s.isolate()
	s.Nodes[home-1].Kill()
	s.killGuard()
	kill(s.hosts[oldHost].daemon)
	failoverAt := s.awaitRecovery(lostAt)

	s.await("guard list", "not responding")
	s.await("status", "lockstep guard readmit --all")
	s.hosts[oldHost].powerOn()
	s.awaitRefusedStarts("has not armed its watchdog")
	s.startGuard()
	s.awaitRefusedStarts("has no lease")
	s.await("guard readmit old --queues-emptied", "has not confirmed")
	mend()
	s.awaitRefusedStarts("is fenced")
	s.checkLastWrites(lostAt.Add(-10*time.Second), failoverAt)
}

func TestG24_AnIsolatedSiteStopsWritingBeforeItRecovers(t *testing.T) {
	s := startGuarded(t)
	old := s.hosts[oldHost]
	lostAt, mend := s.isolate()
	failoverAt := s.awaitRecovery(lostAt)
	s.awaitStoppedGuests()

	mend()
	old.awaitGuests("--all", 0)
	s.await("guard list", "fenced")
	s.await("guard readmit --all --queues-emptied", "")
	s.must(os.Remove(old.dir + "/retired"))
	s.checkLastWrites(lostAt.Add(20*time.Second), failoverAt)
}

func TestG24_OnlyTheLossOfTheMajorityPausesGuests(t *testing.T) {
	s := startGuarded(t)
	restart := func(nodes ...int) {
		for _, node := range nodes {
			s.must(s.Nodes[node-1].Start(t.Context()))
		}
	}

	// The guard restarts while the witness is lost. Then the other two voters stall in turn.
	s.Nodes[witness-1].Kill()
	s.killGuard()
	s.startGuard()
	for _, node := range []int{home, away, home, away, home} {
		s.Nodes[node-1].Signal(syscall.SIGSTOP, lab.Agent)
		<-time.After(10 * time.Second)
		s.Nodes[node-1].Signal(syscall.SIGCONT, lab.Agent)
	}

	// The target is lost, and the other two voters restart.
	s.Nodes[away-1].Kill()
	s.Nodes[home-1].Kill()
	restart(home, witness)
	<-time.After(longerThanALease)

	// The guard reaches two restarted voters that cannot elect a leader.
	s.Nodes[home-1].Kill()
	s.Nodes[witness-1].Kill()
	mend := s.Network.Break(lab.Rule{From: []int{away, witness}, To: []int{away, witness}, Cut: true})
	restart(away, witness)
	<-time.After(longerThanALease)
	mend()
	if strings.Contains(s.guardLog(), "guest paused") {
		t.Fatal("a guest was paused")
	}

	s.Nodes[witness-1].Kill()
	s.awaitStoppedGuests()
	s.await("status", "guards pause instances on 1 compute host")
	restart(home, witness)
	for _, disk := range s.disks {
		s.awaitWrite(disk)
	}

	// An operator's failover uses the same fence.
	s.await("auto remove berlin", "")
	s.await("failover chaos@aa site-b --mode forced --dry-run", "guards power off every instance")
	s.await("failover chaos@aa site-b --mode forced --allow-working-site --yes", "")
	s.hosts[oldHost].awaitGuests("--all", 0)
}
