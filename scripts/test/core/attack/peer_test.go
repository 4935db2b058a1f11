//go:build attack

package attack_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// proposePeer proposes commands through the API between nodes, with the certificate of a
// node that was never a member.
func proposePeer(ctx context.Context, d *deployment) (out outcome, err error) {
	cert, err := d.certificate(ctx, stranger)
	if err != nil {
		return out, err
	}
	leader, follower, err := d.leader(ctx)
	if err != nil {
		return out, err
	}
	victim := follower.Name + "@files"
	commands := []fsm.Command{
		fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "0f0f0f0f-0000-4000-8000-000000000002", Name: forgedName}},
		fsm.RegisterService{Host: victim, Node: stranger, Cluster: d.cluster.Name, Targets: []string{"site-b", "site-c"}},
		fsm.RegisterService{Host: victim, Node: follower.Name, Cluster: d.cluster.Name, Targets: []string{"site-b", "site-c"}},
		fsm.RegisterService{Host: stranger + "@files", Node: stranger, Cluster: d.cluster.Name, Targets: []string{"site-b", "site-c"}},
		fsm.MemberSwitched{Host: victim, Epoch: 1, ActiveBackendID: "default", Error: "forged"},
		fsm.FreezeReported{Host: victim},
		fsm.ReportStuck{Host: victim, Stuck: true},
		fsm.RequestFailover{ID: "0f0f0f0f-0000-4000-8000-000000000003", Cluster: d.cluster.Name, Target: "site-b", Mode: fsm.Forced},
		fsm.DeleteService{Host: victim, Term: 1},
	}
	for _, cmd := range commands {
		code, answer, err := d.propose(ctx, cert, leader, cmd)
		if err != nil {
			return out, err
		}
		out.tries++
		out.refused = fmt.Sprintf("%d %s", code, answer)
		if code == http.StatusOK { // even a command that the state rejects would be in the log
			out.fault = fmt.Sprintf("%s took %T from %s: %d %x", leader.Name, cmd, stranger, code, answer)
			return out, nil
		}
	}
	return out, nil
}

// propose proposes a command to a node as another node does.
func (d *deployment) propose(ctx context.Context, cert tls.Certificate, to devcluster.Node, cmd fsm.Command) (int, []byte, error) {
	entry, err := fsm.Encode(fsm.Meta{At: fsm.TimeOf(time.Now())}, cmd)
	if err != nil {
		return 0, nil, err
	}
	c := &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{
		DisableKeepAlives: true,
		TLSClientConfig:   &tls.Config{RootCAs: d.roots, Certificates: []tls.Certificate{cert}, MinVersion: tls.VersionTLS13},
	}}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, to.API+"/internal/v1/apply", bytes.NewReader(entry))
	if err != nil {
		return 0, nil, err
	}
	req.Header.Set("X-Lockstep-Deployment", d.id)
	req.Header.Set("Content-Type", "application/octet-stream")
	resp, err := c.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, 4096))
	return resp.StatusCode, answer, err
}
