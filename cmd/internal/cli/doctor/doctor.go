// Package doctor examines the machine of a node: its configuration, files, ports, disk and clock, and its
// connectivity to the other nodes. It needs no agent.
package doctor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-yaml"
	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/text/yamlfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/writable"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/agent"
)

// Result says how bad a finding is.
type Result string

// Values of Result.
const (
	Sound   Result = "ok"
	Warning Result = "warning" // it works, but not for long, or not well
	Broken  Result = "failed"
)

// Finding is the result of one check.
type Finding struct {
	Check   string `json:"check"`
	Result  Result `json:"result"`
	Message string `json:"message"` // what was found, and what to do about it
}

// Found returns a finding with the result bad for a problem. Without one, the result is [Sound] and the message is
// text.
func Found(check string, problem error, bad Result, text string) Finding {
	if problem != nil {
		return Finding{check, bad, problem.Error()}
	}
	return Finding{check, Sound, text}
}

// enoughSpace is the free space in bytes below which a disk is worth a warning.
const enoughSpace = 1 << 30

// Files checks the files that a configuration names.
func Files(cfg config.Config) []Finding {
	all := []Finding{
		Found("files", agent.CheckFiles(cfg), Broken, "certificates, keys, tokens and passwords are readable"),
		disk(cfg.DataDir),
	}
	if cfg.TLS.On() {
		all = append(all, certificates(cfg)...)
	}
	return all
}

// certificates checks the node's certificates, and warns of those that expire soon.
func certificates(cfg config.Config) []Finding {
	open, err := agent.OpenCertificates(cfg)
	if err != nil {
		return nil // the check of all files has reported it
	}
	var all []Finding
	for _, e := range open.Expiries() {
		f := Finding{"certificate", Sound, fmt.Sprintf("%s is valid until %s", e.Path, e.Until.Format(time.DateOnly))}
		own := client.Peer{ID: cfg.Node, Upkeep: &client.Upkeep{Certificates: []client.Certificate{e.Reported()}}}
		for _, s := range advice.Certificates([]client.Peer{own}) {
			f.Result, f.Message = Warning, f.Message+": "+s.String()
		}
		all = append(all, f)
	}
	return all
}

// Directories checks that the agent of the configuration in a file can write where it must.
func Directories(ctx context.Context, file string, cfg config.Config) (all []Finding) {
	unit := writable.Installed(file)
	for _, problem := range writable.Problems(ctx, cfg, unit) {
		all = append(all, Finding{"directories", Broken, problem.Error()})
	}
	switch {
	case all != nil:
		return all
	case unit == nil:
		return []Finding{{"directories", Sound, "this user can write to them; no systemd unit was checked"}}
	}
	return []Finding{{"directories", Sound, "this user can write to them, and lockstep.service allows it"}}
}

// Backups checks the backups of the state. peers is nil if the agent has not answered.
func Backups(cfg config.Config, peers []client.Peer) (all []Finding) {
	for _, s := range advice.Backups(peers) {
		all = append(all, Finding{"backups", Warning, strings.TrimSuffix(s.Problem()+": "+s.String(), ": ")})
	}
	own := slices.IndexFunc(peers, func(p client.Peer) bool {
		return p.ID == cfg.Node && p.Upkeep != nil && p.Upkeep.Backups.Directory != ""
	})
	switch {
	case all != nil:
		return all
	case own >= 0:
		return []Finding{{"backups", Sound, "this node saves state backups in " + peers[own].Upkeep.Backups.Directory}}
	case cfg.Snapshots.Directory == "":
		return []Finding{{"backups", Warning, "this node saves none: set state_backups.directory"}}
	}
	return []Finding{{"backups", Warning, "no agent says that it saves state backups in " + cfg.Snapshots.Directory + ": start or restart it"}}
}

// disk checks the disk of the data directory, or of its nearest parent that exists.
func disk(dir string) Finding {
	at := dir
	for {
		if _, err := os.Stat(at); !errors.Is(err, os.ErrNotExist) || at == filepath.Dir(at) {
			break
		}
		at = filepath.Dir(at)
	}
	var fs unix.Statfs_t
	if err := unix.Statfs(at, &fs); err != nil {
		return Finding{"disk", Broken, fmt.Sprintf("%s: %v", at, err)}
	}
	free := fs.Bavail * uint64(fs.Bsize) //nolint:gosec // a block size is positive
	f := Finding{"disk", Sound, fmt.Sprintf("%d MiB are free for %s", free>>20, dir)}
	if free < enoughSpace {
		f.Result, f.Message = Warning, f.Message+": free some space before the node rejects new data"
	}
	return f
}

// Clock checks whether the machine synchronises its clock. Lockstep is safe with any time,
// but people compare the times of several nodes.
func Clock() Finding {
	state, err := unix.Adjtimex(&unix.Timex{})
	switch {
	case err != nil:
		return Finding{"clock", Warning, fmt.Sprintf("the kernel does not say whether the clock is synchronised: %v", err)}
	case state == unix.TIME_ERROR:
		return Finding{"clock", Warning, "the clock is not synchronised: start an NTP service, or the times in logs and records cannot be compared"}
	}
	return Finding{"clock", Sound, "it is synchronised"}
}

// Ports checks that a stopped agent could listen on its ports.
func Ports(ctx context.Context, cfg config.Config) []Finding {
	var all []Finding
	for _, port := range []struct{ name, address string }{
		{"api.listen", cfg.API.Listen}, {"raft.listen", cfg.Raft.Listen}, {"gossip.listen", cfg.Gossip.Listen},
	} {
		listener, err := new(net.ListenConfig).Listen(ctx, "tcp", port.address)
		if err == nil {
			err = listener.Close()
		}
		all = append(all, Found("port", err, Broken, fmt.Sprintf("%s %s is free", port.name, port.address)))
	}
	return all
}

// Redacted returns the text of a configuration without the values of driver options and the
// URLs of webhooks and of the collector of traces, since some of them may hold secrets.
func Redacted(text []byte) ([]byte, error) {
	root, err := yamlfile.Parse(text)
	if err != nil { // the error may quote the file
		return nil, errors.New("the configuration is not valid: see 'lockstep config validate'")
	}

	all, _ := yamlfile.Value(root).(map[string]any)
	backends, _ := all["backends"].([]any)
	for _, backend := range backends {
		if fields, ok := backend.(map[string]any); ok && fields["options"] != nil {
			fields["options"] = "removed"
		}
	}

	receivers := []any{all["traces"]}
	if webhooks, ok := all["webhooks"].(map[string]any); ok {
		receivers = slices.AppendSeq(receivers, maps.Values(webhooks))
	}
	for _, receiver := range receivers {
		if fields, ok := receiver.(map[string]any); ok && fields["url"] != nil {
			fields["url"] = "removed"
		}
	}

	out, err := yaml.MarshalWithOptions(all, yaml.CustomMarshaler(func(n json.Number) ([]byte, error) { return []byte(n), nil }))
	if err != nil {
		return nil, fmt.Errorf("configuration: %w", err)
	}
	return out, nil
}

// Failed names the checks that failed.
func Failed(all []Finding) string {
	var names []string
	for _, f := range all {
		if f.Result == Broken {
			names = append(names, f.Check)
		}
	}
	return strings.Join(names, ", ")
}
