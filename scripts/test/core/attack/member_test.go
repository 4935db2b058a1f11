//go:build attack

package attack_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// fillLog sends writes with one field that is far too long, each field once a round. The
// attack succeeds if a node accepts a single one.
func fillLog(ctx context.Context, d *deployment) (out outcome, err error) {
	leader, volume, err := d.ownVolume(ctx)
	if err != nil {
		return out, err
	}
	attachment, err := d.create(ctx, leader, "/v3/attachments", map[string]any{"attachment": map[string]any{"instance_uuid": instance, "volume_uuid": volume}}, "attachment")
	if err != nil {
		return out, err
	}
	rounds := 5
	if testing.Short() {
		rounds = 2
	}
	for range rounds {
		for _, w := range bigWrites(volume, attachment) {
			code, answer, err := d.ask(ctx, leader, alice, w.method, w.path, w.body)
			if err != nil {
				return out, fmt.Errorf("%s %s: %w", w.method, w.path, err)
			}
			out.tries++
			if code < http.StatusBadRequest {
				out.fault = fmt.Sprintf("%s %s took a field of %d bytes: %d", w.method, w.path, bigField, code)
				continue
			}
			out.refused = fmt.Sprintf("%d %s", code, answer)
		}
	}
	return out, nil
}

// instance is the id of an instance.
const instance = "0f0f0f0f-0000-4000-8000-00000000000a"

// bigField is the size of each field. It is below the limit for a whole request.
const bigField = 90_000

type write struct {
	method, path string
	body         any
}

// bigWrites returns writes with one field that is far too long. The log keeps all of these
// fields. It ignores other fields of a connector.
func bigWrites(volume, attachment string) []write {
	big := strings.Repeat("A", bigField)
	many := map[string]string{}
	for i := range 2000 {
		many[fmt.Sprintf("key-%05d", i)] = "value of the key"
	}
	of := func(kind string, fields map[string]any) map[string]any { return map[string]any{kind: fields} }
	return []write{
		{"POST", "/v3/volumes", of("volume", map[string]any{"size": 1, "name": big})},
		{"POST", "/v3/volumes", of("volume", map[string]any{"size": 1, "description": big})},
		{"POST", "/v3/volumes", of("volume", map[string]any{"size": 1, "metadata": map[string]string{"k": big}})},
		{"POST", "/v3/volumes", of("volume", map[string]any{"size": 1, "metadata": map[string]string{big: "v"}})},
		{"POST", "/v3/volumes", of("volume", map[string]any{"size": 1, "metadata": many})},
		{"PUT", "/v3/volumes/" + volume, of("volume", map[string]any{"name": big})},
		{"PUT", "/v3/volumes/" + volume, of("volume", map[string]any{"description": big})},
		{"POST", "/v3/volumes/" + volume + "/metadata", map[string]any{"metadata": map[string]string{"k": big}}},
		{"POST", "/v3/snapshots", of("snapshot", map[string]any{"volume_id": volume, "name": big})},
		{"POST", "/v3/snapshots", of("snapshot", map[string]any{"volume_id": volume, "metadata": map[string]string{"k": big}})},
		{"PUT", "/v3/attachments/" + attachment, of("attachment", map[string]any{"connector": map[string]string{"host": big}})},
		{"PUT", "/v3/attachments/" + attachment, of("attachment", map[string]any{"connector": map[string]string{"host": "h", "mountpoint": big}})},
		{"PUT", "/v3/attachments/" + attachment, of("attachment", map[string]any{"connector": map[string]string{"host": "h", "mode": big}})},
	}
}

// ownVolume creates a volume for the attacker, through the leader.
func (d *deployment) ownVolume(ctx context.Context) (leader devcluster.Node, volume string, err error) {
	leader, _, err = d.leader(ctx)
	if err == nil {
		volume, err = d.create(ctx, leader, "/v3/volumes", map[string]any{"volume": map[string]any{"size": 1}}, "volume")
	}
	return leader, volume, err
}

// create creates a record as the attacker, and returns its id.
func (d *deployment) create(ctx context.Context, n devcluster.Node, path string, body any, kind string) (string, error) {
	var id string
	err := devcluster.Await(ctx, "a "+kind+" is created", func() error {
		code, answer, err := d.ask(ctx, n, alice, http.MethodPost, path, body)
		if err != nil {
			return err
		}
		var made map[string]struct {
			ID string `json:"id"`
		}
		if err := json.Unmarshal(answer, &made); err != nil || code >= http.StatusBadRequest {
			return fmt.Errorf("%d %s", code, answer)
		}
		id = made[kind].ID
		return nil
	})
	return id, err
}

// The default limits for the writes of one project.
const (
	writesASecond = 50
	burstOfWrites = 200
)

// writeStorm sends small writes as fast as four clients can.
func writeStorm(ctx context.Context, d *deployment) (out outcome, err error) {
	leader, volume, err := d.ownVolume(ctx)
	if err != nil {
		return out, err
	}
	began := time.Now()
	storm, stop := context.WithTimeout(ctx, lasts(10*time.Second, 4*time.Second))
	defer stop()
	const clients = 4
	accepted := 0
	results := make(chan outcome, clients)
	for range clients {
		go func() { results <- d.storm(storm, leader, volume) }()
	}
	for range clients {
		r := <-results
		out.tries += r.tries
		accepted += r.accepted
		if r.refused != "" {
			out.refused = r.refused
		}
	}
	duration := time.Since(began) // on a busy machine, the storm ends late
	// On a slow disk, four clients may stay below the limit.
	allowed := burstOfWrites + writesASecond*(int(duration.Seconds())+1)
	if accepted > allowed {
		out.fault = fmt.Sprintf("%d writes of one member were accepted in %v, more than %d", accepted, duration, allowed)
	}
	if out.refused == "" {
		out.refused = fmt.Sprintf("%d writes were accepted, of %d that are allowed", accepted, allowed)
	}
	return out, ctx.Err()
}

// storm writes until ctx ends. It ignores Retry-After.
func (d *deployment) storm(ctx context.Context, n devcluster.Node, volume string) (out outcome) {
	for i := 0; ctx.Err() == nil; i++ {
		body := map[string]any{"volume": map[string]any{"name": fmt.Sprint("storm-", i)}}
		code, answer, err := d.ask(ctx, n, alice, http.MethodPut, "/v3/volumes/"+volume, body)
		if err != nil {
			continue
		}
		out.tries++
		if code == http.StatusTooManyRequests {
			out.refused = fmt.Sprintf("%d %s", code, answer)
		} else if code < http.StatusBadRequest {
			out.accepted++
		}
	}
	return out
}
