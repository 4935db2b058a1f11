package main

import (
	"bytes"
	"context"
	"crypto/rand"
	_ "embed"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"text/template"

	"github.com/google/uuid"
)

// pool is the pool of the volumes.
const pool = "volumes"

//go:embed ceph.conf
var configuration string

// site is a Ceph cluster with one daemon of each kind.
type site struct {
	name    string
	dir     string
	fsid    string
	monitor netip.AddrPort
	host    *host
	daemons []*daemon // running ones, in the order of their start

	defaultTimings bool
}

// newSite writes the files of a site.
func newSite(h *host, dir, name string, port int, opts options) (*site, error) {
	monitor := netip.AddrPortFrom(opts.address, uint16(port))
	s := &site{name: name, dir: filepath.Join(dir, name), monitor: monitor, defaultTimings: opts.defaultTimings, host: h}
	return s, s.writeFiles()
}

// writeFiles gives the site a new identity, with its configuration and keys.
func (s *site) writeFiles() error {
	s.fsid = uuid.NewString()
	for _, sub := range []string{"mon", "mgr", "osd", "run", "log"} {
		if err := os.MkdirAll(s.path(sub), 0o750); err != nil {
			return err
		}
	}
	t, err := template.New("ceph.conf").Parse(configuration)
	if err != nil {
		return err
	}
	var conf bytes.Buffer
	values := map[string]any{
		"FSID":           s.fsid,
		"Monitor":        s.monitor,
		"Network":        netip.PrefixFrom(s.monitor.Addr(), 8).Masked(),
		"Dir":            s.dir,
		"Classes":        classes(),
		"DefaultTimings": s.defaultTimings,
	}
	if err := t.Execute(&conf, values); err != nil {
		return err
	}
	if err := os.WriteFile(s.path("ceph.conf"), conf.Bytes(), 0o600); err != nil {
		return err
	}
	return s.writeKeys()
}

// replace starts a new and empty cluster at the site's address. It has no peer.
func (s *site) replace(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, longestStart)
	defer cancel()

	s.kill()
	if err := os.RemoveAll(s.dir); err != nil {
		return err
	}
	if err := s.writeFiles(); err != nil {
		return err
	}
	if err := s.create(ctx); err != nil {
		return err
	}
	return s.start("mirror")
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }

// writeKeys makes a key for each daemon and user. The monitor starts with the file
// keyring, so that no key has to be added later.
func (s *site) writeKeys() error {
	var all bytes.Buffer
	for _, user := range []struct{ name, mon, mgr, osd string }{
		{"mon.", "allow *", "", ""},
		{"mgr.x", "allow profile mgr", "", "allow *"},
		{"osd.0", "allow profile osd", "allow profile osd", "allow *"},
		{"client.admin", "allow *", "allow *", "allow *"},
		{"client.mirror", "profile rbd-mirror", "", "profile rbd"},
		{"client.lockstep", "profile rbd", "profile rbd", "profile rbd pool=" + pool},
	} {
		key := newKey()
		fmt.Fprintf(&all, "[%s]\n\tkey = %s\n", user.name, key)
		for service, caps := range map[string]string{"mon": user.mon, "mgr": user.mgr, "osd": user.osd} {
			if caps != "" {
				fmt.Fprintf(&all, "\tcaps %s = %q\n", service, caps)
			}
		}
		if name, ok := bytes.CutPrefix([]byte(user.name), []byte("client.")); ok {
			own := fmt.Sprintf("[%s]\n\tkey = %s\n", user.name, key)
			if err := os.WriteFile(s.path(string(name)+".keyring"), []byte(own), 0o600); err != nil {
				return err
			}
		}
	}
	return os.WriteFile(s.path("keyring"), all.Bytes(), 0o600)
}

// newKey returns a key as Ceph writes it: a type, a time, a length and 16 random bytes.
func newKey() string {
	key := make([]byte, 12, 28)
	binary.LittleEndian.PutUint16(key, 1)
	binary.LittleEndian.PutUint16(key[10:], 16)
	random := make([]byte, 16)
	_, _ = rand.Read(random)
	return base64.StdEncoding.EncodeToString(append(key, random...))
}

// create makes the stores of the daemons, starts them, and makes the pool.
func (s *site) create(ctx context.Context) error {
	monitors := fmt.Sprintf("[v2:%s]", s.monitor)
	osd := uuid.NewString()
	return s.each(ctx,
		slices.Concat([]string{"monmaptool", "--create", "--fsid", s.fsid, "--addv", "m", monitors}, ciphers(ctx), []string{s.path("monmap")}),
		[]string{"ceph-mon", "-i", "m", "--mkfs", "--monmap", s.path("monmap"), "--keyring", s.path("keyring")},
		[]string{"start", "mon"},
		[]string{"ceph", "osd", "new", osd},
		[]string{"ceph-osd", "-i", "0", "--mkfs", "--osd-uuid", osd},
		[]string{"start", "mgr"},
		[]string{"start", "osd"},
		[]string{"ceph", "osd", "pool", "create", pool, "8", "8"},
		[]string{"rbd", "pool", "init", pool},
		[]string{"rbd", "mirror", "pool", "enable", pool, "image", "--site-name", s.name},
	)
}

// ciphers returns the options of monmaptool that let a cluster accept the keys of [newKey].
// A Ceph that has the option allows only aes256k without it, which older ones cannot read.
func ciphers(ctx context.Context) []string {
	const option = "--auth-allowed-ciphers"
	usage, _ := exec.CommandContext(ctx, "monmaptool", "--help").CombinedOutput() // its next call tells what is wrong
	if !bytes.Contains(usage, []byte(option)) {
		return nil
	}
	return []string{option, "aes,aes256k"}
}

// classes returns the folder of the OSD's object classes, or nothing if it is not where Debian
// puts it.
func classes() string {
	found, _ := filepath.Glob("/usr/lib/*/rados-classes") // the pattern is valid
	if len(found) == 0 {
		return ""
	}
	return found[0]
}

// each runs one step after the other, until one fails. "start" starts a daemon.
func (s *site) each(ctx context.Context, steps ...[]string) error {
	for _, step := range steps {
		var err error
		if step[0] == "start" {
			err = s.start(step[1])
		} else {
			err = s.watch(ctx, func(ctx context.Context) error {
				_, err := s.run(ctx, step[0], step[1:]...)
				return err
			})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// run runs one of Ceph's commands at the site, and returns its output.
func (s *site) run(ctx context.Context, command string, args ...string) ([]byte, error) {
	if command != "monmaptool" {
		args = append([]string{"--conf", s.path("ceph.conf")}, args...)
	}
	cmd := exec.CommandContext(ctx, command, args...)
	var problems bytes.Buffer
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("site %s: %s %q: %w\n%s", s.name, command, args, err, bytes.TrimSpace(append(out, problems.Bytes()...)))
	}
	return out, nil
}
