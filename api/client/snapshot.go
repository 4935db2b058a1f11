package client

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/google/uuid"
)

// SaveSnapshot writes a backup of the deployment's state to w. The client of
// [Client.Stale] needs no leader for it. The caller must check the backup, because a
// broken connection can tear it.
func (c *Client) SaveSnapshot(ctx context.Context, w io.Writer) error {
	var refused, network error
	for _, base := range c.addrs {
		body, err := c.open(ctx, base, nil, request{method: http.MethodGet, path: "/v1/snapshot"})
		if _, ok := errors.AsType[*Error](err); ok {
			refused = errors.Join(refused, err)
			continue
		}
		if err != nil {
			network = errors.Join(network, err)
			continue
		}

		_, err = io.Copy(w, body)
		if err := errors.Join(err, body.Close()); err != nil {
			return fmt.Errorf("the snapshot broke off: %w", asked(base, err))
		}
		return nil
	}

	if refused != nil {
		return refused
	}
	return &UnreachableError{Err: network}
}

// partSize is how many bytes of a backup one request carries. It is the most that a log
// entry takes.
const partSize = 512 << 10

// restoreTime is how long a node may take to restore a backup: some ten seconds for a
// million volumes.
const restoreTime = 2 * time.Minute

// RestorePart is a part of a backup of the state.
//
//openapi:request restore_part
type RestorePart struct {
	Offset uint64 `json:"offset" request:"required"`                            // in bytes
	Part   string `json:"part" request:"required,minLength=4,maxLength=699052"` // at most 512 KiB, in Base64
}

// StateRestore replaces the state by the backup whose parts were sent.
//
//openapi:request restore
type StateRestore struct {
	Confirm string `json:"confirm" request:"required"`        // the name of the deployment
	Size    uint64 `json:"size" request:"required,minimum=1"` // of all parts, in bytes
	Reason  string `json:"reason"`
}

// RestoreSnapshot replaces the state of the running deployment by a backup. Deployment is
// its name, as a confirmation. If the call fails before its end, the old state stays, and
// the call can be repeated.
func (c *Client) RestoreSnapshot(ctx context.Context, backup io.Reader, deployment, reason string) error {
	path := "/v1/restores/" + uuid.NewString()
	part := make([]byte, partSize)
	var size uint64
	for {
		n, err := io.ReadFull(backup, part)
		if n > 0 {
			body := RestorePart{Offset: size, Part: base64.StdEncoding.EncodeToString(part[:n])}
			if err := c.do(ctx, request{method: http.MethodPost, path: path + "/parts", body: body}, nil); err != nil {
				return err
			}
			size += uint64(n)
		}

		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			break
		}
		if err != nil {
			return fmt.Errorf("read the snapshot: %w", err)
		}
	}

	body := StateRestore{Confirm: deployment, Size: size, Reason: reason}
	return c.do(ctx, request{method: http.MethodPost, path: path, body: body, wait: restoreTime}, nil)
}
